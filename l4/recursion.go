package l4

import (
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/appproto"
	"github.com/weirlb/weir/internal/dnswire"
	"github.com/weirlb/weir/internal/network/ipset"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/upstream"
)

// A name server sees weir's address, and offers its recursion to all of weir's clients. Unless the route lists its
// clients, those from the Internet get REFUSED in place of a recursive response. Only the response shows whether the
// server has answered from its own zones, so queries pass unchanged.

var errRecursion = cause("the client has a public address and no allow list admits it, so it gets no DNS recursion",
	"list your clients in --allow, allow or an ipAllowList")

// isOutsider reports whether a client is in neither a private nor a directly connected network. A public IPv4 network
// does not count for a private server: this host then is the edge, and its neighbors are the provider's other customers.
func (o *hostAddrs) isOutsider(client, server netip.Addr) bool {
	if ipset.IsPrivate(client) {
		return false
	}
	client = client.Unmap().WithZone("")
	atEdge := client.Is4() && ipset.IsPrivate(server) && !server.IsLoopback()
	return atEdge || !(*o.networks.Load()).Contains(client)
}

// isDNS reports whether the traffic from a port of an entrypoint to a backend may be DNS.
func isDNS(port uint16, pool *upstream.Pool, b *upstream.Backend) bool {
	return appproto.DNS.HasPort(port) || appproto.DNS.HasPort(b.Addr().Port()) || pool.Options().DNS
}

// hasAllowList reports whether one of the middlewares lists the clients that it admits.
func hasAllowList(middlewares []Middleware) bool {
	return slices.ContainsFunc(middlewares, func(m Middleware) bool {
		l, ok := m.(*IPAllowList)
		return ok && !l.complement
	})
}

// withoutRecursion returns the datagram that a client gets for a response. chosen is nil with shared sockets.
func (d *udpListener) withoutRecursion(key flow.Key, chosen *flow.Route, pool *upstream.Pool, b *upstream.Backend, p []byte, now time.Time) []byte {
	if !d.worker.server.localSockets.isOutsider(key.Client.Addr(), b.Addr().Addr()) || pool.Options().ProxyProtocol != 0 {
		return p
	}
	route := d.routeToReport(chosen)
	listed := route != nil && (hasAllowList(route.Middlewares) || rule.ListsClients(route.rule))
	if listed || !dnswire.IsRecursive(p) {
		return p
	}
	d.entrypoint.lastRecursion.Store(now.Unix())
	d.sampleDrop(key, chosen, accesslog.Denied, errRecursion, now)
	return dnswire.Refuse(p)
}

// mayGetNoRecursion reports whether a connection to a backend needs a recursionFilter.
func (c *downstreamConn) mayGetNoRecursion() bool {
	client, server := c.source(), c.Backend.Addr()
	if !isDNS(c.listener.Addr().Port(), c.Pool, c.Backend) || !c.worker.server.own.host.isOutsider(client.Addr(), server.Addr()) {
		return false
	}
	serverSeesClient := c.Pool.Options().ProxyProtocol != 0 || kept(c.settings.KeepClientAddress, client, server).IsValid()
	return !serverSeesClient && !hasAllowList(c.route.Middlewares) && !rule.ListsClients(c.route.Rule)
}

// recursionFilter is the relay's handler for a connection that gets no recursion. It implements eventloop.Filter.
type recursionFilter struct{ *downstreamConn }

func (f recursionFilter) Screen(first []byte) (drop int, enough bool) {
	relay := &f.relay
	if enough = f.firstBytesChecked; !enough {
		drop, enough = f.downstreamConn.Screen(first)
	}
	if enough && relay.Running() { // otherwise the connection may already be reused
		f.details.dns.Begin(first[drop:])
	}
	return drop, enough
}

func (f recursionFilter) Filter(p []byte) (out []byte, used int, done bool) {
	sent, _ := f.relay.Moved()
	out, used, refused := f.details.dns.Filter(p, sent)
	if refused {
		f.reportRefusal(time.Now())
	}
	return out, used, f.details.dns.Foreign
}

// reportRefusal keeps a sample for "weir errors".
func (f recursionFilter) reportRefusal(now time.Time) {
	e := f.settings.entrypoint
	e.lastRecursion.Store(now.Unix())
	f.worker.logRecord = accesslog.Record{
		Start: now, By: accesslog.Weir, Reason: accesslog.Denied, Err: errRecursion, Client: f.source(),
		Entrypoint: e.Name(), Router: f.route.Name, Service: f.route.Service.Name(),
		Route: accesslog.NotReached, Queue: accesslog.NotReached, Connect: accesslog.NotReached,
	}
	f.worker.log.KeepFailure(&f.worker.logRecord)
}

// LastPublicRecursion is like the field of flow.Stats. Safe from any goroutine.
func (e *Entrypoint) LastPublicRecursion() int64 { return e.lastRecursion.Load() }
