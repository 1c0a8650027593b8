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

// Ending is what the last bytes from a server show about its session, if the server is PostgreSQL or MySQL.
type Ending uint8

// The endings.
const (
	Unrecognized Ending = iota // a part of a response, or another protocol
	Encrypted                  // TLS records
	Complete                   // a whole response, outside a transaction
	Unfinished                 // a transaction or a cursor is open, or more results follow
)

// watch records the ending of a chunk, which is nil if it has bypassed user space.
func (f *Copier) watch(p []byte) {
	if !f.watches {
		return
	}
	if e := endingOf(p); e != Unrecognized || f.ending != Encrypted { // a chunk can begin inside a TLS record
		f.ending = e
	}
}

func endingOf(p []byte) Ending {
	n := len(p)
	switch {
	case n >= 3 && string(p[:3]) == "\x17\x03\x03":
		return Encrypted
	case n >= 6 && string(p[n-6:n-1]) == "Z\x00\x00\x00\x05": // PostgreSQL's ReadyForQuery
		if p[n-1] == 'I' {
			return Complete
		}
		return Unfinished
	case n >= 9 && string(p[n-9:n-6]) == "\x05\x00\x00" && p[n-5] == 0xfe: // MySQL's EOF
		return mysqlEnding(p[n-2])
	case n >= 11 && string(p[n-11:n-8]) == "\x07\x00\x00" && p[n-7] == 0xfe: // the OK that replaces EOF
		return mysqlEnding(p[n-4])
	case n >= 11 && int(p[0]) == n-4 && p[1]|p[2]|p[4] == 0 && max(p[5], p[6]) < 0xfb: // a lone OK with short counts
		return mysqlEnding(p[7])
	}
	return Unrecognized
}

// mysqlEnding interprets the low byte of MySQL's status flags.
func mysqlEnding(status byte) Ending {
	const inTransaction, moreResults, cursorExists = 0x01, 0x08, 0x40
	if status&(inTransaction|moreResults|cursorExists) != 0 {
		return Unfinished
	}
	return Complete
}

// Activity is what a relay shows of a protocol with requests and responses.
type Activity struct {
	Response uint32        // bytes since the last request; 0 = the response is outstanding
	Largest  uint32        // the largest response that has had bytes since the previous call
	Silence  time.Duration // since the last byte from the second connection; 0 if the kernel does not report it
	Ending   Ending
}

// Activity returns the recent activity of the relay.
func (r *Relay) Activity() Activity {
	a := Activity{Response: r.responses.latest, Largest: r.responses.largest, Ending: r.ba.ending}
	r.responses.largest = 0
	if info, ok := tcpInfo(int(r.b.fd)); ok {
		a.Silence = time.Duration(info.Last_data_recv) * time.Millisecond
	}
	return a
}
