package l4

import (
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/upstream"
)

// forwarder forwards an entrypoint's datagrams on one loop, by flows or over shared sockets. All methods are called on
// the loop.
type forwarder interface {
	// forward handles a datagram from a client. It may change p.
	forward(key flow.Key, p []byte, now time.Time)
	// applySettings replaces the settings, which have a route. rerouted means that the service has changed.
	applySettings(set *udpSettings, rerouted bool)
	// nextExpiry returns when expire should be called, or false if that is not needed.
	nextExpiry() (time.Time, bool)
	expire(now time.Time)
	// stop accepts no new flows.
	stop()
	// endAll ends flows and pending queries, endBackends only for some backends. If there are many, only some are ended
	// and more is true.
	endAll(why flow.EndReason, now time.Time) (more bool)
	endBackends(all map[*upstream.Backend]bool, now time.Time) (more bool)
}

// udpListener is a UDP entrypoint on one loop.
type udpListener struct {
	entrypoint *UDPEntrypoint
	worker     *worker
	counters   *flow.Counters
	sockets    []udpListenSocket // sorted by port
	settings   *udpSettings
	current    forwarder      // nil = no route
	retired    []forwarder    // forwarders whose flows are being ended
	endReason  flow.EndReason // reason for ending them
	payloadKey uint64         // of the datagram that is being forwarded
	datagram   []byte         // that a flowForwarder is forwarding, or nil
	timer      eventloop.Timer
	timerDue   time.Time // when the timer expires
	closed     bool      // the sockets are closed
}

// udpListenSocket is a socket that receives datagrams from clients.
type udpListenSocket struct {
	eventloop.UDPConn
	listener *udpListener
	overflow uint32 // datagrams dropped by the kernel that are already counted
}

// Received forwards datagrams from clients.
func (i *udpListenSocket) Received(_ *eventloop.UDPConn, batch []eventloop.Datagram) {
	d, now, port := i.listener, time.Now(), i.Addr().Port()
	if n := i.Overflowed() - i.overflow; n > 0 {
		d.counters.DroppedMany(flow.Overflow, uint64(n))
		i.overflow += n
	}
	for k := range batch {
		g := &batch[k]
		key := flow.Key{Client: g.From, Local: netip.AddrPortFrom(g.Local, port)}
		if why := d.check(g, now); why != flow.NotDropped {
			d.counters.Dropped(why)
			if why == flow.RateLimited {
				d.sampleRateLimit(key, nil, now)
			}
			continue
		}
		d.payloadKey = 0
		if d.settings.route.Payload.Length > 0 {
			d.payloadKey = d.settings.route.Payload.KeyOf(g.Bytes)
		}
		d.current.forward(key, g.Bytes, now)
	}
	d.arm(now)
}

// Lost counts responses that could not be sent to clients.
func (i *udpListenSocket) Lost(_ *eventloop.UDPConn, _ netip.AddrPort, n int, _ error) {
	i.listener.counters.DroppedMany(flow.Unsent, uint64(n))
}

// check drops datagrams that are truncated, have no route or exceed a rate limit.
func (d *udpListener) check(g *eventloop.Datagram, now time.Time) flow.DropReason {
	switch {
	case g.Truncated:
		return flow.Truncated
	case d.current == nil:
		return flow.Unrouted
	}
	return admitRate(d.settings.rateLimits, g.From.Addr(), now)
}

// reply sends a datagram to a client, from the address the client sent to.
func (d *udpListener) reply(key flow.Key, p []byte) {
	first := d.sockets[0].Addr().Port()
	if at := int(key.Local.Port()) - int(first); at >= 0 && at < len(d.sockets) { // if not, the sockets are closed
		d.sockets[at].SendTo(p, key.Client, key.Local.Addr())
	}
}

// applySettings replaces the settings.
func (d *udpListener) applySettings(set *udpSettings) {
	if d.closed {
		return
	}
	old := d.settings
	d.settings = set
	switch {
	case set.route == nil:
		d.retire(flow.Removed)
		return
	case d.current != nil && old.route.sameMode(set.route):
		d.current.applySettings(set, old.route.Service != set.route.Service)
	default:
		d.retire(flow.Removed)
		d.current = d.newForwarder(set)
	}
	for i := range d.sockets {
		s := &d.sockets[i]
		s.AllowFragments(set.route.respondsWithDNS(s.Addr().Port()))
	}
	d.arm(time.Now())
}

func (d *udpListener) newForwarder(set *udpSettings) forwarder {
	if set.route.Shared != nil {
		return newSharedForwarder(d, set)
	}
	return newFlowForwarder(d, set)
}

// flowOptions returns the options for package flow.
func (d *udpListener) flowOptions(set *udpSettings) flow.Options {
	o := flow.Options{
		Pick: d.pick, IdleTimeout: set.IdleTimeout, Flows: d.entrypoint.flows, Sockets: d.worker.server.flows,
		Own: d.worker.server.localSockets.has, Amplification: set.Amplification, Counters: d.counters,
		OnFailure: d.sampleFailure, OnDenied: d.sampleDenial, SessionTimeout: set.SessionTimeout,
	}
	if a := set.admissions[set.route.Name]; a != nil {
		o.Gate = a
	}
	return o
}

func (d *udpListener) pick(key flow.Key, tried []*upstream.Backend, now time.Time) (flow.Assignment, error) {
	return d.settings.route.Service.pick(d, key, tried, now)
}

// arm sets the timer for the next expiry.
func (d *udpListener) arm(now time.Time) {
	if d.current == nil {
		return
	}
	next, any := d.current.nextExpiry()
	if !any || (d.timer.Armed() && !next.Before(d.timerDue)) {
		return
	}
	d.timerDue = next
	d.worker.loop.Arm(&d.timer, max(next.Sub(now), 0), d)
}

// Expired ends flows that have been idle for too long.
func (d *udpListener) Expired(*eventloop.Timer) { d.expire() }

// expire ends a limited number of flows. If more have expired, it continues in the next loop iteration instead of
// waiting for the timer, which would be too slow in a flood.
func (d *udpListener) expire() {
	if d.current == nil {
		return
	}
	now := time.Now()
	d.current.expire(now)
	if next, any := d.current.nextExpiry(); any && !next.After(now) && d.worker.loop.Post(d.expire) == nil {
		return
	}
	d.arm(now)
}

// stop accepts no new flows.
func (d *udpListener) stop() {
	if d.current != nil {
		d.current.stop()
	}
}

// retire removes the current forwarder and ends its flows.
func (d *udpListener) retire(why flow.EndReason) {
	d.worker.loop.Disarm(&d.timer)
	if d.current != nil {
		d.retired, d.endReason, d.current = append(d.retired, d.current), why, nil
		d.endRetired()
	}
}

// endRetired ends flows of retired forwarders, a limited number in each loop iteration.
func (d *udpListener) endRetired() {
	now := time.Now()
	d.retired = slices.DeleteFunc(d.retired, func(f forwarder) bool { return !f.endAll(d.endReason, now) })
	if len(d.retired) > 0 && d.worker.loop.Post(d.endRetired) == nil {
		return
	}
	d.removeIfDone()
}

// close closes the sockets and ends all flows.
func (d *udpListener) close(why flow.EndReason) {
	if d.closed {
		return
	}
	d.closed = true
	d.retire(why)
	for i := range d.sockets {
		d.sockets[i].Close()
	}
	d.removeIfDone()
}

// removeIfDone removes the listener from the worker if it is closed and has no flows left.
func (d *udpListener) removeIfDone() {
	if d.closed && len(d.retired) == 0 {
		d.worker.udpListeners = slices.DeleteFunc(d.worker.udpListeners, func(other *udpListener) bool { return other == d })
	}
}

// closeBackends ends the flows and queries of backends, a limited number in each loop iteration.
func (d *udpListener) closeBackends(all map[*upstream.Backend]bool) {
	if d.current != nil && d.current.endBackends(all, time.Now()) {
		_ = d.worker.loop.Post(func() { d.closeBackends(all) }) // fails only if the loop has ended, which ended all flows
	}
}

// syncShared updates the counters of the backends that shared sockets lead to.
func (w *worker) syncShared() {
	for _, d := range w.udpListeners {
		if s, ok := d.current.(*sharedForwarder); ok {
			s.shared.Sync()
		}
	}
}

// closeListeners closes all UDP listeners and ends their flows before it returns, so that their records are written.
func (w *worker) closeListeners() {
	for len(w.udpListeners) > 0 {
		d := w.udpListeners[0]
		d.close(flow.Stopped)
		for len(d.retired) > 0 {
			d.endRetired()
		}
	}
	if w.batcher != nil {
		w.batcher.Close()
	}
}
