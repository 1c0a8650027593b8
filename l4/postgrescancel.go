package l4

import (
	"bytes"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/appproto"
	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/peek"
	"github.com/weirlb/weir/upstream"
)

// A PostgreSQL client cancels a query with a CancelRequest on a new connection. Only the server that has the session
// knows the key in the request, so the request is sent to every server that may have it. The others log an error.
const (
	cancelTimeout      = 5 * time.Second // for all servers together
	maxParallelCancels = 16              // servers contacted at the same time, for one request
	maxOpenCancels     = 256             // requests in progress on one loop

	// Limit for each client address, because every request costs every server a process.
	cancelRate  = 20 // per second
	cancelBurst = 100
)

const postgresALPN = "postgresql" // the ALPN protocol

// cancelTarget is a server that a CancelRequest is sent to.
type cancelTarget struct {
	addr  netip.AddrPort
	proxy int        // version of the PROXY header to send; 0 = none
	from  netip.Addr // may be invalid
}

// cancelLimit returns the rate limit of CancelRequests, which is created on first use.
func (s *Server) cancelLimit() *limit.Rate {
	s.cancels.once.Do(func() { s.cancels.rate = limit.NewRate(cancelRate, cancelBurst, time.Second, time.Now()) })
	return s.cancels.rate
}

// forwardCancel sends a CancelRequest to the PostgreSQL servers that this client can reach, and keeps the slice. It
// returns false if there is none.
func forwardCancel(c *downstreamConn, request []byte) bool {
	targets, denied := cancelTargets(c)
	if len(targets) == 0 && !denied {
		return false
	}
	now := time.Now()
	switch {
	case len(targets) == 0:
		c.fail(accesslog.Weir, accesslog.Denied, errNotAllowed)
	case c.worker.openCancels >= maxOpenCancels:
		c.fail(accesslog.Weir, accesslog.Limit, errTooManyCancels)
	case c.worker.server.cancelLimit().Admit(c.source().Addr(), now) > 0:
		c.fail(accesslog.Weir, accesslog.RateLimited, errTooManyCancels)
	default:
		c.serve(&cancellation{
			worker: c.worker, request: request, targets: targets, source: c.source(), destination: c.destinationAddr(),
		})
	}
	return true
}

// cancelTargets returns the servers on which the client may have a session: those of the service that gets its
// connections without TLS, and those of the PostgreSQL services that it can reach by server name. If the request came
// over TLS that weir terminated, the route may already be known. denied reports that a middleware refuses the client
// on at least one of the routes.
func cancelTargets(c *downstreamConn) (targets []cancelTarget, denied bool) {
	routes := []*Route{c.route}
	if c.tls != accesslog.Terminated || c.route == nil {
		routes = c.settings.table.cancelRoutes(c.source().Addr())
	}
	for _, r := range routes {
		if !r.allowsClient(c.source().Addr()) {
			denied = true
			continue
		}
		for _, pool := range upstream.Pools(*r.Service.chooser.Load()) {
			for _, b := range slices.Concat(pool.Backends(), pool.Former()) {
				if !slices.ContainsFunc(targets, func(t cancelTarget) bool { return t.addr == b.Addr() }) {
					targets = append(targets, cancelTarget{b.Addr(), pool.Options().ProxyProtocol, pool.Source(b)})
				}
			}
		}
	}
	return targets, denied
}

// cancelRoutes returns the routes on which the client may have PostgreSQL sessions.
func (t *Table) cancelRoutes(client netip.Addr) []*Route {
	var routes []*Route
	for _, m := range t.plain {
		if m.residual != nil && !m.residual(&t.emptyHello, clientInfo{addr: client}) {
			continue
		}
		routes = append(routes, m.Route)
		if !t.postgres.needsStartup(m.Route) {
			break // it gets all remaining sessions
		}
	}
	for _, r := range t.routes {
		if r.TLS != NoTLS && (t.postgres.has(r) || r.speaksPostgres()) && canMatch(r.Rule, client) {
			routes = append(routes, r)
		}
	}
	return routes
}

// speaksPostgres reports whether the route is known to have PostgreSQL servers.
func (r *Route) speaksPostgres() bool {
	if r.Postgres || r.Service.hasPostgresPool() || r.Service.postgres.Load() || matchesPostgresALPN(r.Rule) {
		return true
	}
	for _, pool := range upstream.Pools(*r.Service.chooser.Load()) {
		if slices.ContainsFunc(pool.Backends(), func(b *upstream.Backend) bool { return appproto.Postgres.HasPort(b.Addr().Port()) }) {
			return true
		}
	}
	return false
}

// matchesPostgresALPN reports whether a rule matches PostgreSQL's ALPN protocol.
func matchesPostgresALPN(e rule.Expr) bool {
	switch e := e.(type) {
	case rule.And:
		return slices.ContainsFunc(e, matchesPostgresALPN)
	case rule.Or:
		return slices.ContainsFunc(e, matchesPostgresALPN)
	case rule.Match:
		return e.Name == "ALPN" && e.Args[0] == postgresALPN
	}
	return false
}

// allowsClient reports whether the IP allow lists of the route admit the client. Middlewares that count connections are
// not asked: a CancelRequest is not a session.
func (r *Route) allowsClient(client netip.Addr) bool {
	for _, m := range r.Middlewares {
		if l, ok := m.(*IPAllowList); ok && l.Admit(client, time.Time{}) != accesslog.Unknown {
			return false
		}
	}
	return true
}

// canMatch reports whether a rule can match a connection of the client with some server name and ALPN protocol.
func canMatch(e rule.Expr, client netip.Addr) bool {
	can, _ := possibleResults(e, client)
	return can
}

// possibleResults returns whether a rule can be true for the client, and whether it can be false.
func possibleResults(e rule.Expr, client netip.Addr) (hold, fail bool) {
	switch e := e.(type) {
	case rule.And:
		hold = true
		for _, term := range e {
			h, f := possibleResults(term, client)
			hold, fail = hold && h, fail || f
		}
		return hold, fail
	case rule.Or:
		fail = true
		for _, term := range e {
			h, f := possibleResults(term, client)
			hold, fail = hold || h, fail && f
		}
		return hold, fail
	case rule.Not:
		hold, fail = possibleResults(e.Operand, client)
		return fail, hold
	case rule.Match:
		if e.Name == "ClientIP" {
			hold = matchClientIP(e.Args[0])(nil, clientInfo{addr: client})
			return hold, !hold
		}
	}
	return true, true
}

// cancellation sends one CancelRequest to all targets and then closes the client's connection. Drivers wait for that
// before they send the next query, which could be cancelled otherwise.
type cancellation struct {
	worker              *worker
	client              *eventloop.Conn
	request             []byte
	source, destination netip.AddrPort
	targets             []cancelTarget // not contacted yet
	conns               [maxParallelCancels]cancelConn
	open                int
	timer               eventloop.Timer
}

// cancelConn connects to one server at a time.
type cancelConn struct {
	*cancellation
	server eventloop.Conn
	target cancelTarget
}

// Serve implements Handler.
func (x *cancellation) Serve(client *eventloop.Conn) {
	x.client = client
	x.worker.openCancels++
	client.SetHandler(x)
	x.worker.loop.Arm(&x.timer, cancelTimeout, x)
	x.open = min(len(x.targets), maxParallelCancels)
	for i := range x.open {
		x.conns[i].cancellation = x
		x.conns[i].next()
	}
}

// Ready is called for events of the client's connection. The request is delivered even if the client disconnects; only
// weir itself can end it early.
func (x *cancellation) Ready(*eventloop.Conn) {
	if !x.client.IsOpen() {
		x.finish()
	}
}

// Expired ends the cancellation: the remaining servers did not answer in time.
func (x *cancellation) Expired(*eventloop.Timer) { x.finish() }

func (x *cancellation) finish() {
	if x.worker == nil {
		return
	}
	w := x.worker
	x.worker = nil
	w.openCancels--
	w.loop.Disarm(&x.timer)
	for i := range x.conns {
		x.conns[i].server.Close()
	}
	x.client.Close()
}

// next connects to the next target, if there is one.
func (x *cancelConn) next() {
	for len(x.targets) > 0 {
		x.target = x.targets[0]
		x.targets = x.targets[1:]
		if x.server.DialFromOwn(x.worker.loop, x.target.from, x.target.addr, x) == nil {
			return
		}
	}
	if x.open--; x.open == 0 {
		x.finish()
	}
}

// Connected sends the request.
func (x *cancelConn) Connected(s *eventloop.Conn, err error) {
	if err == nil {
		s.SetHandler(x)
		if x.target.proxy != 0 {
			var room [peek.MaxProxyHeader]byte
			s.Cork(appendProxy(room[:0], x.target.proxy, x.source, x.destination))
		}
		err = s.Write(x.request)
	}
	if err != nil {
		s.Close()
		x.next()
		return
	}
	x.Ready(s) // the server may have closed already, which is not reported again
}

// Ready waits until the server closes the connection, which is its only answer.
func (x *cancelConn) Ready(s *eventloop.Conn) {
	var answer [1]byte
	if _, err := s.Read(answer[:]); err == eventloop.ErrAgain {
		return
	}
	s.Close()
	x.next()
}

// readCancel reads a complete PostgreSQL CancelRequest and forwards it.
func readCancel(c *downstreamConn, held []byte) (done bool) {
	_, n, err := peek.Postgres(held)
	if errors.Is(err, peek.ErrShort) {
		return false
	}
	if err != nil || !forwardCancel(c, bytes.Clone(held[:n])) {
		c.routePlain()
	}
	return true
}

// switchToCancel gives up the backend or the place in the queue, and sends the CancelRequest to all servers instead.
func switchToCancel(c *downstreamConn, request []byte) {
	c.leaveBackend()
	if !forwardCancel(c, request) {
		c.end(accesslog.Weir, accesslog.NoBackend) // all backends were removed in the meantime
	}
}
