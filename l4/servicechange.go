package l4

import (
	"net/netip"
	"reflect"
	"slices"
	"time"

	"github.com/weirlb/weir/upstream"
)

// BackendFinder returns the pool and backend in which the sessions of a backend continue, or nil. It chooses among the
// pools of one service, and is called on loops.
type BackendFinder func(old *upstream.Backend, pools []*upstream.Pool) (*upstream.Pool, *upstream.Backend)

// changeService moves a queued or established connection to the service of another entrypoint, if that entrypoint could
// have connected the client to the same server. The new limits count the connection, but do not refuse it.
func changeService(c *downstreamConn, to *settings, backends backendCache) {
	queued := c.phase == queueing && c.Backend == nil
	if !queued && (c.phase != relaying || c.Backend == nil) {
		return
	}
	route := equivalentRoute(c, to)
	if route == nil || !acceptsPeer(to, c) || !surelyAdmits(route, c.source().Addr()) {
		return
	}
	pools := *route.Service.pools.Load()
	differs := func(p *upstream.Pool) bool { return !connectAlike(p.Options(), c.Pool.Options()) }
	if slices.Contains(pools, c.Pool) || slices.ContainsFunc(pools, differs) {
		return
	}
	now := time.Now()
	if queued {
		c.LeaveQueue()
		c.countQueueTime(now)
		c.Reset()
		changeRoute(c, route, now)
		c.pick(now)
	} else if t := backends.get(c.Backend, route.Service); t.Backend != nil {
		c.Transfer(t.Pool, t.Backend)
		changeRoute(c, route, now)
	}
}

// changeRoute counts a connection in the services and middlewares of another route.
func changeRoute(c *downstreamConn, route *Route, now time.Time) {
	if c.route.Service.postgres.Load() {
		route.Service.hasPostgres()
	}
	c.countInServices(func(s *counters) { s.adopted.Add(-1) })
	c.leaveMiddlewares()
	c.route, c.admitted = route, 0
	c.countInMiddlewares(now)
	c.adoptInServices()
}

// equivalentRoute returns an entrypoint's only route if it has the rule and TLS settings of a connection's route, and
// otherwise nil. A connection does not keep enough of its first bytes for a choice among several routes.
func equivalentRoute(c *downstreamConn, to *settings) *Route {
	if len(to.table.routes) != 1 || to.table.https != nil || to.StartTLS != c.settings.StartTLS {
		return nil
	}
	r := to.table.routes[0]
	if r.TLS != c.route.TLS || r.Config != c.route.Config || !reflect.DeepEqual(r.Rule, c.route.Rule) {
		return nil
	}
	return r
}

// acceptsPeer reports whether an entrypoint accepts a connection's PROXY header, or the lack of a header.
func acceptsPeer(to *settings, c *downstreamConn) bool {
	if c.peer() == c.source() {
		return !to.Proxy.Require
	}
	return to.trusted != nil && to.trusted.Contains(c.peer().Addr())
}

// surelyAdmits reports whether a route admits a client, apart from its limits. The decision of a plugin is unknown,
// because a call may have side effects.
func surelyAdmits(r *Route, client netip.Addr) bool {
	for _, m := range r.Middlewares {
		switch m.(type) {
		case *IPAllowList, *InFlightConn, *RateLimit:
		default:
			return false
		}
	}
	return r.allowsClient(client)
}

// connectAlike reports whether two pools use the same port and protocols toward a server.
func connectAlike(a, b upstream.Options) bool {
	return a.KeepPort == b.KeepPort && a.ProxyProtocol == b.ProxyProtocol && (a.TLS == nil) == (b.TLS == nil)
}

// backendCache keeps the results of a BackendFinder on one loop.
type backendCache struct {
	find  BackendFinder
	known map[backendQuery]ConnTarget
}

type backendQuery struct {
	old     *upstream.Backend
	service *Service
}

func (x backendCache) get(old *upstream.Backend, service *Service) ConnTarget {
	query := backendQuery{old, service}
	t, ok := x.known[query]
	if !ok {
		t.Pool, t.Backend = x.find(old, *service.pools.Load())
		x.known[query] = t
	}
	return t
}
