package l4

import (
	"slices"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/quic"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/upstream"
)

// PassedFlow is a UDP flow on its way to the process that replaces this one.
type PassedFlow struct {
	flow.Snapshot
	Loop   int
	FD     int    `json:"-"` // socket to the backend
	Router string `json:",omitempty"`
	ID     []byte `json:",omitempty"` // the client's connection ID, see quicID
}

// Share returns the listening sockets for another process. The entrypoint still owns them.
func (e *UDPEntrypoint) Share() []PassedSocket {
	var sockets []PassedSocket
	for i, d := range e.listeners {
		for k := range d.sockets {
			if s := d.sockets[k].Socket(); s != nil && !s.Copied() {
				sockets = append(sockets, PassedSocket{FD: s.FD(), UDP: true, Loop: i})
			}
		}
	}
	return sockets
}

// Hold stops receiving from clients and, for flows, from backends, until Resume: datagrams wait in the kernel. It returns
// the flows for another process.
func (e *UDPEntrypoint) Hold() (flows []PassedFlow) {
	e.eachListener(func(d *udpListener) {
		d.hold()
		f, ok := d.current.(*flowForwarder)
		if !ok {
			return
		}
		d.worker.loop.Disarm(&d.timer) // the flows are not idle, only served elsewhere
		f.table.Each(func(fl *flow.Flow, s flow.Snapshot) {
			if w, ok := fl.Socket.(*flowSocket); ok {
				w.Hold()
				flows = append(flows, w.pass(s))
			}
		})
	})
	return flows
}

// hold stops receiving from clients.
func (d *udpListener) hold() {
	for i := range d.sockets {
		d.sockets[i].Hold()
	}
}

// pass describes the socket's flow for its next owner.
func (w *flowSocket) pass(s flow.Snapshot) PassedFlow {
	return PassedFlow{
		Snapshot: s, Loop: w.forwarder.listener.worker.loop.ID(), FD: w.Share(), Router: udpRouteOf(w.flow).Name,
		ID: slices.Clone(w.id.bytes[:w.id.size]),
	}
}

// Lend stops counting the flows that Hold has returned, because another process does.
func (e *UDPEntrypoint) Lend() {
	e.eachListener(func(d *udpListener) {
		if f, ok := d.current.(*flowForwarder); ok {
			f.table.Lend(true)
		}
	})
}

// Resume receives again after Hold. It first forwards the datagrams from PassDatagrams and SteerFlows.
func (e *UDPEntrypoint) Resume() {
	e.eachListener(func(d *udpListener) {
		if f, ok := d.current.(*flowForwarder); ok {
			f.table.Lend(false)
			f.table.Each(func(fl *flow.Flow, _ flow.Snapshot) {
				if w, ok := fl.Socket.(*flowSocket); ok {
					_ = w.Resume() // an error closes the socket, and the flow ends when it is idle
				}
			})
		}
		for i := range d.sockets {
			if err := d.sockets[i].Resume(); err != nil {
				e.server.options.Log.Error("cannot receive datagrams again", "entrypoint", e.Name(), "error", err)
			}
		}
		e.backlog.forward(d)
		d.arm(time.Now())
	})
	e.backlog = udpBacklog{}
}

// Release leaves flows and sockets to the process that continues them. With shared sockets, the answers to pending queries
// are still forwarded.
func (e *UDPEntrypoint) Release() {
	e.stopped = true
	e.eachListener(func(d *udpListener) {
		if f, ok := d.current.(*flowForwarder); ok {
			f.table.Forget(f.close)
			d.close(flow.Stopped)
			return
		}
		d.stop()
	})
}

// Continue takes over flows of another process on the loops that have their clients' sockets. find returns a backend and its
// pool, or nil. The entrypoint owns the descriptors. It returns how many flows go on; the others begin anew with the next
// datagram.
func (e *UDPEntrypoint) Continue(flows []PassedFlow, find func(upstream.Key) (*upstream.Pool, *upstream.Backend)) (continued int) {
	byLoop := make([][]PassedFlow, len(e.server.workers))
	for _, p := range flows {
		i := max(p.Loop, 0) % len(byLoop)
		byLoop[i] = append(byLoop[i], p)
	}
	e.eachListener(func(d *udpListener) {
		now := time.Now()
		for _, p := range byLoop[d.worker.loop.ID()] {
			if d.resume(p, find, now) {
				continued++
			}
		}
		d.arm(now)
	})
	return continued
}

// resume takes over one flow.
func (d *udpListener) resume(p PassedFlow, find func(upstream.Key) (*upstream.Pool, *upstream.Backend), now time.Time) bool {
	f, ok := d.current.(*flowForwarder)
	pool, backend := find(p.Backend)
	if !ok || backend == nil {
		eventloop.CloseDescriptor(p.FD)
		return false
	}
	route := f.routes.passed(p)
	if route == nil {
		eventloop.CloseDescriptor(p.FD)
		return false
	}
	pool.Occupy(backend)
	service := route.Owner.(*UDPRoute).Service
	fl := f.table.RestoreOn(route, p.Snapshot, service.assignment(d, p.Key, pool, backend), now)
	if fl == nil {
		pool.Release(backend)
		eventloop.CloseDescriptor(p.FD)
		return false
	}
	f.shared.add(fl)
	w := d.worker.newUDPSocket()
	w.forwarder, w.flow, w.id = f, fl, quicID{}
	if f.routes.ids.known != nil && len(p.ID) <= quic.MaxID {
		f.routes.ids.learn(w, p.ID)
	}
	if err := w.Inherit(d.worker.batcher, p.FD, w, w); err != nil {
		d.worker.recycleUDPSocket(w)
		f.execute(f.table.NoSocket(fl, now, f.actions), nil, now)
		return false
	}
	w.remember(d.worker, fl.Key.Client)
	w.watch.answered = true // it may be a session
	fl.Socket = w
	return true
}

// passed returns the route of a flow of another process, or nil. Releases without rules for UDP do not say its router.
func (r *flowRoutes) passed(p PassedFlow) *flow.Route {
	if r.table == nil {
		return r.sole
	}
	if route := r.byName[p.Router]; route != nil {
		return route
	}
	return r.unnamed(p.Key)
}
