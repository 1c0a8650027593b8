package l4

import (
	"net/netip"
	"reflect"
	"time"

	"github.com/weirlb/weir/upstream"
)

// changeService moves an established connection to the service of another entrypoint, if that entrypoint could have
// connected the client to the same server. The new limits count the connection, but do not refuse it.
func changeService(c *downstreamConn, to *settings, backends backendIndex) {
	if c.phase != relaying || c.Backend == nil {
		return
	}
	route := equivalentRoute(c, to)
	if route == nil || !acceptsPeer(to, c) || !surelyAdmits(route, c.source().Addr()) {
		return
	}
	pool, ok := (*route.Service.chooser.Load()).(*upstream.Pool)
	if !ok || pool == c.Pool || !connectAlike(pool.Options(), c.Pool.Options()) {
		return
	}
	b := backends.find(pool, c.Backend.Addr())
	if b == nil || !takesSessions(pool.Options(), b) {
		return
	}
	if c.route.Service.postgres.Load() {
		route.Service.hasPostgres()
	}
	c.countInServices(func(s *counters) { s.adopted.Add(-1) })
	c.leaveMiddlewares()
	c.Pool.Release(c.Backend)

	c.route, c.admitted = route, 0
	c.Pool, c.Backend, c.Tried[len(c.Tried)-1] = pool, b, b
	c.Pool.Occupy(b)
	c.countInMiddlewares(time.Now())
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

// takesSessions reports whether a backend may get the sessions of another pool. If its first health check or the choice of
// the active server is pending, that result closes the sessions if necessary.
func takesSessions(o upstream.Options, b *upstream.Backend) bool {
	return b.Health() != upstream.Down && (!o.ActiveStandby || o.Active == nil || o.Active == b)
}

// backendIndex caches the backends of pools by address.
type backendIndex map[*upstream.Pool]map[netip.AddrPort]*upstream.Backend

func (x backendIndex) find(pool *upstream.Pool, addr netip.AddrPort) *upstream.Backend {
	if x[pool] == nil {
		x[pool] = make(map[netip.AddrPort]*upstream.Backend)
		for _, b := range pool.Backends() {
			x[pool][b.Addr()] = b
		}
	}
	return x[pool][addr]
}
