package l4

import (
	"net/netip"
	"sync/atomic"
	"time"
)

// The kernel may give the port of a closed socket to the next flow, whose client would then receive a late response to
// the previous flow. So a port that may still receive a response is in quarantine for some time.

const (
	quarantineTime = 30 * time.Second
	// maxPortDraws is how many ports a new flow tries. It tries fewer if the previous flow has found none.
	maxPortDraws, scarcePortDraws = 32, 3
)

// portQuarantine is safe for concurrent use.
type portQuarantine struct {
	epoch time.Time
	until [1 << 16]atomic.Uint32 // by port, in seconds since epoch
}

func (q *portQuarantine) add(port uint16, now time.Time) {
	q.until[port].Store(uint32((now.Sub(q.epoch)+quarantineTime)/time.Second) + 1)
}

func (q *portQuarantine) has(port uint16, now time.Time) bool {
	until := q.until[port].Load()
	return until != 0 && now.Sub(q.epoch) < time.Duration(until)*time.Second
}

// dialUnused opens the socket, if possible on a port that is not in quarantine. Otherwise the flow can send, but its
// responses are dropped until the quarantine ends.
func (w *flowSocket) dialUnused(to, client netip.AddrPort, now time.Time) error {
	f, k := w.forwarder, w.forwarder.listener.worker
	draws := maxPortDraws
	if f.portsScarce {
		draws = scarcePortDraws
	}
	for n := 1; ; n++ {
		if err := w.dial(k, to, client, w.flow.Pool().Options().TFTP, w, w); err != nil {
			return err
		}
		f.portsScarce = w.inQuarantine(now)
		if !f.portsScarce || n == draws {
			w.quarantined = f.portsScarce
			return nil
		}
		w.closeSocket(k)
	}
}

func (w *flowSocket) inQuarantine(now time.Time) bool {
	return w.forwarder.listener.worker.server.localSockets.quarantine.has(w.local.Port(), now)
}
