package l4

import (
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
)

// The kernel may give the port of a closed socket to the next flow, whose client would then receive a late response to
// the previous flow. So a port that may still receive a response is in quarantine for some time.

const (
	quarantineTime = 30 * time.Second
	// maxPortDraws is how many ports a new flow tries. It tries fewer if the previous flow has found none.
	maxPortDraws, scarcePortDraws = 32, 3
)

// anyServerPort stands for an unknown server port, or for several.
const anyServerPort = 0

// portQuarantine is safe for concurrent use. A quarantine applies only to flows to the same server port, so that a
// protocol without responses, such as syslog, does not use up the ports of other protocols.
type portQuarantine struct {
	epoch   time.Time
	entries [1 << 16]atomic.Uint64 // by local port: the end in seconds since epoch, above 16 bits of server port
}

// add must be called while the caller's socket still has the port.
func (q *portQuarantine) add(port, serverPort uint16, now time.Time) {
	if earlier, active := q.lookUp(port, now); active && earlier != serverPort {
		serverPort = anyServerPort
	}
	until := (now.Sub(q.epoch)+quarantineTime)/time.Second + 1
	q.entries[port].Store(uint64(until)<<16 | uint64(serverPort))
}

func (q *portQuarantine) lookUp(port uint16, now time.Time) (serverPort uint16, active bool) {
	entry := q.entries[port].Load()
	return uint16(entry), entry != 0 && now.Sub(q.epoch) < time.Duration(entry>>16)*time.Second
}

func (q *portQuarantine) has(port, serverPort uint16, now time.Time) bool {
	earlier, active := q.lookUp(port, now)
	return active && (earlier == serverPort || earlier == anyServerPort || serverPort == anyServerPort)
}

// dialUnused opens the socket, if possible on a port that is not in quarantine. Otherwise the flow can send, but its
// responses are dropped until the quarantine ends.
func (w *flowSocket) dialUnused(to, client netip.AddrPort, now time.Time) error {
	f, k := w.forwarder, w.forwarder.listener.worker
	draws := maxPortDraws
	if f.portsScarce {
		draws = scarcePortDraws
	}
	tftp := w.flow.Pool().Options().TFTP
	if !tftp {
		w.serverPort = to.Port()
	}
	from := eventloop.Origin{Client: client, Own: w.flow.Pool().Source(w.flow.Backend())}
	for n := 1; ; n++ {
		if err := w.dial(k, to, from, tftp, w, w); err != nil {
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
	return w.forwarder.listener.worker.server.localSockets.quarantine.has(w.local.Port(), w.serverPort, now)
}
