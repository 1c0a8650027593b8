package eventloop

import (
	"math"
	"time"
)

// responseSizes measures a relay's responses: the bytes from the second connection between two chunks from the first.
type responseSizes struct {
	latest  uint32
	largest uint32 // since the last call of Activity
}

// count records n bytes from one side.
func (s *responseSizes) count(from Side, n int) {
	if from == SideA {
		s.latest = 0
		return
	}
	s.latest = uint32(min(uint64(s.latest)+uint64(n), math.MaxUint32))
	s.largest = max(s.largest, s.latest)
}

// Activity is what a relay shows of a protocol with requests and responses, without reading it.
type Activity struct {
	Response uint32        // bytes since the last request; 0 = the response is outstanding
	Largest  uint32        // the largest response that has had bytes since the previous call
	Silence  time.Duration // since the last byte from the second connection; 0 if the kernel does not report it
}

// Activity returns the recent activity of the relay.
func (r *Relay) Activity() Activity {
	a := Activity{Response: r.responses.latest, Largest: r.responses.largest}
	r.responses.largest = 0
	if info, ok := tcpInfo(int(r.b.fd)); ok {
		a.Silence = time.Duration(info.Last_data_recv) * time.Millisecond
	}
	return a
}
