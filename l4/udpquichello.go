package l4

import (
	"time"

	"github.com/weirlb/weir/internal/quic"
	"github.com/weirlb/weir/l4/flow"
)

// Where rules depend on the ClientHello, an Initial packet reaches a server only as part of a complete ClientHello that
// selects the flow's router. That also applies to a client with a flow, because its socket can open more connections.

// forwardHandshake forwards a datagram for which quic.IsHandshake is true, or keeps it until its ClientHello is complete.
func (f *flowForwarder) forwardHandshake(key flow.Key, p []byte, now time.Time) {
	r := &f.routes
	flight, ok := quic.ReadFlight(p)
	switch {
	case !ok:
		f.dropMalformed(1)
		return
	case flight.Initials == 0 && !flight.Early:
		f.forwardByID(key, p, now)
		return
	}
	// The client's own ID stays during the handshake. The other ID changes with the server's first response.
	byOwnID, byFirstID := handshakeKey{Key: key}, handshakeKey{Key: key, version: flight.Version}
	byOwnID.id.set(flight.From)
	byFirstID.id.set(flight.To)
	w := r.waiting.find(byFirstID)
	if routed := r.routed.find(byOwnID); routed != nil && w == nil {
		switch hello, err := routed.hello.Continue(p, &r.plain); err {
		case nil:
			f.forwardTo(choice{route: r.of(r.table.find(&hello, key.Client.Addr()))}, key, p, now)
			return
		case quic.ErrNoHello: // another connection, or the same after a Retry
		default:
			f.dropMalformed(1)
			return
		}
	}
	if w == nil {
		w = r.waiting.new(byFirstID)
	}
	switch hello, err := w.hello.Add(p, &r.plain); {
	case err == nil:
		c := choice{route: r.of(r.table.find(&hello, key.Client.Addr()))}
		for held := range w.datagrams() {
			f.forwardTo(c, key, held, now)
		}
		f.forwardTo(c, key, p, now)
		r.routed.takeHello(byOwnID, w, now)
	case err == quic.ErrShort:
		f.dropMalformed(r.waiting.hold(w, p, now))
		return
	case err == quic.ErrNoHello && quic.IsHandshake(p[flight.Initials:]):
		// The keys are unknown, as after an upgrade. The handshake can finish with the other packets.
		f.dropMalformed(len(w.ends))
		f.forwardByID(key, p[flight.Initials:], now)
	default:
		f.dropMalformed(1 + len(w.ends))
	}
	r.waiting.free(w)
}

// dropMalformed counts datagrams that are invalid, or were kept in vain.
func (f *flowForwarder) dropMalformed(n int) {
	if n > 0 {
		f.listener.counters.DroppedMany(flow.Malformed, uint64(n))
	}
}
