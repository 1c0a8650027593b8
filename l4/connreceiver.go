package l4

import (
	"cmp"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/upstream"
)

// ConnTarget has the objects of this process that a PassedConn names. A field is nil if its object does not exist.
type ConnTarget struct {
	Entrypoint *Entrypoint
	Service    *Service
	Pool       *upstream.Pool
	Backend    *upstream.Backend
	Router     string // the router's name in this process; empty if it is unchanged
}

// usable reports whether connections may continue at the target.
func (t ConnTarget) usable() bool {
	return t.Entrypoint != nil && t.Service != nil && t.Backend != nil &&
		(t.Backend.Health() != upstream.Down || !t.Pool.Options().CloseOnDown)
}

// ConnReceiver continues the connections from a ConnSender in another process. Only the owner of the topology may use
// it.
type ConnReceiver struct {
	// From has counted the connections so far. If it is not nil, the limit of the process declines no connection.
	From *Ledger

	server *Server
	find   func(*PassedConn) ConnTarget
	routes map[*Table]map[string]*Route // by router
	next   int                          // the loop for the next connection
}

// NewConnReceiver returns a receiver that looks up the target of each connection with find.
func NewConnReceiver(s *Server, find func(*PassedConn) ConnTarget) *ConnReceiver {
	return &ConnReceiver{server: s, find: find, routes: make(map[*Table]map[string]*Route)}
}

// arrival is a connection that the receiver has room for.
type arrival struct {
	*PassedConn
	target ConnTarget
	route  *Route
}

// Receive takes the connections that have a usable target and fit the limits of the process. It calls confirm with its
// choice before it reads or writes any socket, and takes no connection if confirm fails. It closes the descriptors of
// all connections that it does not take.
func (r *ConnReceiver) Receive(conns []PassedConn, confirm func(taken []bool) error) error {
	s := r.server
	taken, byLoop := make([]bool, len(conns)), make([][]arrival, len(s.workers))
	overloaded := s.workers[0].loop.Memory().Level() == memory.Refuse
	for i := range conns {
		p := &conns[i]
		t := r.find(p)
		if taken[i] = t.usable() && !overloaded && !p.Relay.UsesReserve() && r.admit(); !taken[i] {
			p.close()
			continue
		}
		byLoop[r.next] = append(byLoop[r.next], arrival{p, t, r.route(p.Router, t)})
		r.next = (r.next + 1) % len(byLoop)
	}
	if err := confirm(taken); err != nil {
		for _, a := range slices.Concat(byLoop...) {
			s.active.Add(-1)
			a.close()
		}
		return err
	}
	s.eachWorker(func(w *worker) {
		for _, a := range byLoop[w.loop.ID()] {
			a.resume(w.newConn(), time.Now())
		}
	})
	for _, a := range slices.Concat(byLoop...) {
		r.From.remove(a.target, a.route, a.Relay.A.Remote.Addr())
	}
	return nil
}

func (r *ConnReceiver) admit() bool {
	if r.From == nil {
		return r.server.admit()
	}
	r.server.active.Add(1)
	return true
}

func (p *PassedConn) close() {
	eventloop.CloseDescriptor(p.Relay.A.FD)
	eventloop.CloseDescriptor(p.Relay.B.FD)
}

// route returns the route of a connection. As in a reload, a connection outlives a change of its router.
func (r *ConnReceiver) route(router string, t ConnTarget) *Route {
	router = cmp.Or(t.Router, router)
	table := t.Entrypoint.settings.Load().table
	byName := r.routes[table]
	if byName == nil {
		byName = make(map[string]*Route, len(table.routes))
		for _, route := range table.routes {
			byName[route.Name] = route
		}
		r.routes[table] = byName
	}
	if route := byName[router]; route != nil && route.Service == t.Service {
		return route
	}
	return &Route{Name: router, Service: t.Service}
}

// resume continues the connection as c. The limits of the entrypoint, the route and the backend count the connection,
// but do not refuse it.
func (a arrival) resume(c *downstreamConn, now time.Time) {
	e := a.target.Entrypoint
	c.settings, c.listener, c.route = e.settings.Load(), e.listeners[0], a.route
	c.start, c.routeTime = now.Add(a.Start.Sub(now)), a.RouteTime // Add keeps the monotonic clock
	c.proxyChecked, c.firstBytesChecked = a.ProxyChecked, !a.Relay.Screening
	if a.Passthrough {
		c.tls = accesslog.Passthrough
	}
	if a.Postgres {
		c.route.Service.hasPostgres()
	}
	d := c.ownDetails()
	d.peer, d.destination, d.serverName, d.alpn = a.Peer, a.Destination, a.ServerName, a.ALPN

	c.upstreamState = c.worker.newUpstream()
	c.Pool, c.Backend, c.queueTime, c.connectTime = a.target.Pool, a.target.Backend, a.QueueTime, a.ConnectTime
	for range 1 + int(a.Retries) {
		c.Tried = append(c.Tried, c.Backend)
	}
	c.relay.Restore(c.worker.loop, &c.client, &c.server, &a.Relay, c.settings.IdleTimeout, c)
	c.client.SetCloseHandler(c)
	c.findSourcePort()
	c.countedIn, c.countedOut = c.relay.Moved() // the sender has counted these bytes

	e.active.Add(1)
	c.entrypointCounters().adopted.Add(1)
	c.adoptInServices()
	c.Pool.Occupy(c.Backend)
	c.countInMiddlewares(now)
	c.enterRelaying()
	d.dns = a.DNS
	if c.mayGetNoRecursion() {
		c.relay.SetFilter(recursionFilter{c})
	} else if a.Offload && c.wantsOffload() {
		offloadCandidate{c}.resume()
	}
	c.relay.Resume()
}

// countInMiddlewares registers a connection with the middlewares that count open connections.
func (c *downstreamConn) countInMiddlewares(now time.Time) {
	for _, m := range c.route.Middlewares {
		if f, ok := m.(*InFlightConn); ok {
			f.limit.Occupy(c.source().Addr())
		} else if _, counts := m.(CloseObserver); counts {
			reason := accesslog.Internal // if Admit panics
			c.worker.guard(func() { reason = m.Admit(c.source().Addr(), now) })
			if reason != accesslog.Unknown {
				return
			}
		}
		c.admitted++
	}
}
