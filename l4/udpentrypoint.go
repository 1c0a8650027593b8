package l4

import (
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/upstream"
)

// UDPOptions are the options that can change while a UDP entrypoint is open.
type UDPOptions struct {
	IdleTimeout       time.Duration // ends flows without a datagram in either direction
	SessionTimeout    time.Duration // keeps idle sessions beyond IdleTimeout while few flows are in use
	MaxFlows          int           // at the same time, at least 1; with shared sockets, pending queries
	MaxFlowsPerSource int           // 0 = no limit; ignored with shared sockets
	EvictsIdle        bool          // at MaxFlowsPerSource, a new flow replaces an idle one-way flow
	Amplification     int           // maximum ratio of response to request bytes until the client's address is validated; 0 = no limit
	KeepClientAddress bool          // send to servers from the clients' addresses and ports; ignored with shared sockets
}

// UDPEntrypoint receives datagrams on one address, or on the ports of a range. Only the owner of the topology may call
// its methods, except for Flows and Stats.
type UDPEntrypoint struct {
	server       *Server
	name         atomic.Pointer[string]
	flows        *flow.Limit      // of all loops
	loopCounters []*flow.Counters // by loop, and then those of the kernel
	sockets      *UDPSockets      // passed to OpenUDP
	ports        []uint16
	listeners    []*udpListener // by loop; each belongs to its loop

	lastRecursion atomic.Int64 // see flow.Stats.LastPublicRecursion; written by the loops

	backlog  udpBacklog // one loop at a time uses it, while the owner of the topology waits
	settings *udpSettings
	stopped  bool
	closed   bool
}

// udpSettings are the options and the route that a udpListener uses. They are replaced as one value.
type udpSettings struct {
	UDPOptions
	route       *UDPRoute // nil = all datagrams are dropped
	rateLimits  []*RateLimit
	perSource   *InFlightConn             // nil = no limit
	admissions  map[string]*flowAdmission // by router; those without one admit all clients
	known       *knownConnections         // see connectionIDs
	quicServers []QUICServers
}

func newUDPSettings(old *udpSettings, o UDPOptions, r *UDPRoute) *udpSettings {
	s := &udpSettings{UDPOptions: o, route: r}
	if r == nil {
		return s
	}
	s.rateLimits = r.rateLimits()
	switch {
	case o.MaxFlowsPerSource == 0 || r.Shared != nil:
	case old != nil && old.perSource != nil && old.MaxFlowsPerSource == o.MaxFlowsPerSource:
		s.perSource = old.perSource
	default:
		s.perSource = NewInFlightConn(o.MaxFlowsPerSource)
	}
	var before map[string]*flowAdmission
	if old != nil {
		before = old.admissions
	}
	s.admissions = make(map[string]*flowAdmission)
	for _, route := range r.each() {
		if a := newFlowAdmission(before, s.perSource, route); a != nil {
			s.admissions[route.Name] = a
		}
	}
	s.known = newKnownConnections(old, r, o.MaxFlows)
	if old != nil {
		s.quicServers = old.quicServers
	}
	return s
}

// OpenUDP starts receiving from sockets, which belong to the entrypoint from now on. If r is nil, all datagrams are
// dropped.
func (s *Server) OpenUDP(name string, sockets *UDPSockets, o UDPOptions, r *UDPRoute) (*UDPEntrypoint, error) {
	e := &UDPEntrypoint{
		server: s, sockets: sockets, ports: slices.Clone(sockets.ports),
		flows: flow.NewLimit(o.MaxFlows), loopCounters: newFlowCounters(len(s.workers) + 1), listeners: make([]*udpListener, len(s.workers)),
		settings: newUDPSettings(nil, o, r),
	}
	e.SetName(name)
	s.localSockets.bind(sockets.addrs)
	for i, w := range s.workers {
		var err error
		if callErr := w.loop.Call(func() { e.listeners[i], err = w.openListener(e, sockets.perLoop[i]) }); callErr != nil {
			err = callErr
		}
		if err != nil {
			e.CloseNow(flow.Removed)
			sockets.Close()
			return nil, fmt.Errorf("entrypoint %s: %w", name, err)
		}
	}
	return e, nil
}

// Name returns the entrypoint's name in the configuration.
func (e *UDPEntrypoint) Name() string { return *e.name.Load() }

// SetName renames the entrypoint, also for its open connections.
func (e *UDPEntrypoint) SetName(name string) { e.name.Store(&name) }

// Set replaces options and route. Existing flows adopt them with the next datagram from the client: they move if the
// service has changed, and must be admitted again if the middlewares have. Without a route all flows end. After Close
// it does nothing.
func (e *UDPEntrypoint) Set(o UDPOptions, r *UDPRoute) {
	if e.stopped {
		return
	}
	e.settings = newUDPSettings(e.settings, o, r)
	e.flows.SetMax(o.MaxFlows)
	for i, w := range e.server.workers {
		_ = w.loop.Call(func() { e.listeners[i].applySettings(e.settings) }) // fails only if the loop has ended
	}
}

// SetQUICServers sets which servers write their IDs into connection IDs. It has an effect only with a route by NewUDPRouteByRule.
func (e *UDPEntrypoint) SetQUICServers(all []QUICServers) {
	if e.stopped || (len(all) == 0 && len(e.settings.quicServers) == 0) {
		return
	}
	next := *e.settings
	next.quicServers = all
	e.settings = &next
	e.eachListener(func(d *udpListener) { d.applySettings(e.settings) })
}

// Flows returns the number of flows, or with shared sockets of pending queries. Safe from any goroutine.
func (e *UDPEntrypoint) Flows() int64 { return e.flows.Used() }

// Stats returns the entrypoint's counters. Safe from any goroutine.
func (e *UDPEntrypoint) Stats() flow.Stats {
	s := flow.Sum(e.loopCounters...)
	s.LastPublicRecursion = e.lastRecursion.Load()
	return s
}

// Close accepts no new flows. Existing flows continue on the same sockets until CloseNow. If an entrypoint that was
// opened later uses one of the ports, the kernel distributes datagrams between both, so this one is closed immediately.
func (e *UDPEntrypoint) Close() {
	if e.stopped {
		return
	}
	e.stopped = true
	if slices.ContainsFunc(e.ports, func(port uint16) bool { return e.server.udpPorts[port] > 1 }) {
		e.CloseNow(flow.Removed)
		return
	}
	if e.server.lingering == nil {
		e.server.lingering = make(map[uint16]*UDPEntrypoint)
	}
	for _, port := range e.ports {
		e.server.lingering[port] = e
	}
	e.eachListener((*udpListener).stop)
}

// CloseNow closes the sockets and ends all flows, which may continue for a moment after the call. It may be called
// twice.
func (e *UDPEntrypoint) CloseNow(why flow.EndReason) {
	if e.closed {
		return
	}
	e.stopped, e.closed = true, true
	e.eachListener(func(d *udpListener) { d.close(why) })
	e.server.localSockets.unbind(e.sockets.addrs)
	e.sockets.releasePorts()
	for _, port := range e.ports {
		if e.server.lingering[port] == e {
			delete(e.server.lingering, port)
		}
	}
}

// eachListener calls do on every loop that has a listener, one after the other, and waits.
func (e *UDPEntrypoint) eachListener(do func(*udpListener)) {
	for i, w := range e.server.workers {
		if e.listeners[i] != nil {
			_ = w.loop.Call(func() { do(e.listeners[i]) }) // fails only if the loop has ended, which closed its sockets
		}
	}
}

// closeLingering closes entrypoints that still serve old flows on one of the ports in addrs.
func (s *Server) closeLingering(addrs []netip.AddrPort) {
	for _, a := range addrs {
		if e := s.lingering[a.Port()]; e != nil {
			e.CloseNow(flow.Removed)
		}
	}
}

// CloseBackendFlows ends the flows of a backend and its pending queries, which may continue for a moment after the
// call.
func (s *Server) CloseBackendFlows(b *upstream.Backend) {
	s.CloseFlowsTo(map[*upstream.Backend]bool{b: true})
}

// CloseFlowsTo is like CloseBackendFlows for several backends. The map must not change afterward.
func (s *Server) CloseFlowsTo(all map[*upstream.Backend]bool) {
	s.eachWorker(func(w *worker) {
		for _, d := range w.udpListeners {
			d.closeBackends(all)
		}
	})
}

// openListener opens an entrypoint's sockets on w's loop, on which it must be called.
func (w *worker) openListener(e *UDPEntrypoint, sockets []*eventloop.UDPSocket) (*udpListener, error) {
	if w.batcher == nil {
		b, err := eventloop.NewBatcher(w.loop)
		if err != nil {
			return nil, err
		}
		w.batcher = b
	}
	d := &udpListener{entrypoint: e, worker: w, counters: e.loopCounters[w.loop.ID()], sockets: make([]udpListenSocket, len(sockets))}
	w.udpListeners = append(w.udpListeners, d)
	for i, socket := range sockets {
		sockets[i] = nil // owned by the udpListenSocket from now on, even if Open fails
		d.sockets[i].listener = d
		if err := d.sockets[i].Open(w.batcher, socket, &d.sockets[i], &d.sockets[i]); err != nil {
			d.close(flow.Removed)
			return nil, err
		}
		if e.server.holding {
			d.sockets[i].Hold()
		}
	}
	d.applySettings(e.settings)
	return d, nil
}
