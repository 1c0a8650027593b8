package l4

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"

	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/peek"
	"github.com/weirlb/weir/sni"
)

// Routing by PostgreSQL's user and database takes two lookups. The first finds the best route that could match. If that
// route's rule reads the startup message, weir waits for the message and looks again. A client that sends anything else
// reaches no TCP route, because it could still log in through a broader route and avoid the middlewares.

// postgresRoutes maps the routes whose rules read the startup message to true. It maps the TLS routes that get their
// remaining sessions to false.
type postgresRoutes map[*Route]bool

func (p postgresRoutes) needsStartup(r *Route) bool { return len(p) > 0 && p[r] }

func (p postgresRoutes) has(r *Route) bool {
	_, ok := p[r]
	return ok
}

func findPostgresRoutes(routes []*Route) postgresRoutes {
	found, hosts := make(postgresRoutes), make(map[*tls.Config][]rule.HostPattern)
	for _, r := range routes {
		if rule.ReadsPostgres(r.Rule) {
			found[r], hosts[r.Config] = true, append(hosts[r.Config], hostPatterns(r)...)
		}
	}
	for _, r := range routes {
		if r.TLS != Terminate || found[r] || len(hosts[r.Config]) == 0 {
			continue
		}
		for _, p := range hostPatterns(r) {
			// A route for any host comes after all routes with host names, so it leaves them no sessions.
			overlaps := func(q rule.HostPattern) bool { return p.Covers(q) || (q.Kind != rule.Any && q.Covers(p)) }
			if slices.ContainsFunc(hosts[r.Config], overlaps) {
				found[r] = false
			}
		}
	}
	return found
}

func hostPatterns(r *Route) []rule.HostPattern {
	if names, any := rule.Hosts(r.Rule); !any {
		return names
	}
	return []rule.HostPattern{{Kind: rule.Any, Name: "*"}}
}

// unroutedTLS is the TLS handshake of a connection whose route depends on the startup message.
type unroutedTLS struct {
	hello  sni.Hello
	config *tls.Config
}

// terminateUnrouted terminates TLS with the settings of the best route that could match. held is the ClientHello.
func terminateUnrouted(c *downstreamConn, r *Route, held []byte) {
	if r.TLS != Terminate {
		c.fail(accesslog.Weir, accesslog.NoRoute, errNoStartup)
		return
	}
	if c.refuseIfOverloaded() {
		return
	}
	hello, _ := sni.Parse(bytes.Clone(held)) // it has been parsed before, but the handshake reuses its buffer
	c.ownDetails().unrouted = &unroutedTLS{hello, r.Config}
	c.startTLS(r.Config)
}

// awaitsStartup reports whether the route of a connection that has no route yet depends on the startup message.
func awaitsStartup(c *downstreamConn) bool {
	t := c.settings.table
	return len(t.postgres) > 0 &&
		(c.tls == accesslog.Terminated || t.postgres.needsStartup(t.plainRoute(c.source().Addr())))
}

// readStartup routes by PostgreSQL's startup message.
func readStartup(c *downstreamConn, held []byte) (done bool) {
	if kind, _ := peek.Classify(held); kind == peek.PostgresCancel {
		return readCancel(c, held)
	}
	user, database, err := peek.PostgresStartup(held)
	if errors.Is(err, peek.ErrShort) {
		return false
	}
	if err != nil {
		c.fail(accesslog.Client, accesslog.MalformedPostgres, err)
		return true
	}
	route, err := startupRoute(c, clientInfo{addr: c.source().Addr(), user: view(user), database: view(database)})
	if route == nil {
		if err == nil {
			err = cause(fmt.Sprintf("no router matches user %.63q and database %.63q", user, database),
				`run "weir explain postgres://USER@HOST:PORT/DATABASE"`)
		}
		_ = c.client.Write(peek.PostgresNoRoute) // best effort
		c.fail(accesslog.Weir, accesslog.NoRoute, err)
		return true
	}
	c.firstBytesChecked = true
	route.Service.hasPostgres()
	c.useRoute(route)
	return true
}

// startupRoute does the second lookup. It returns nil if there is no usable route, possibly with a cause.
func startupRoute(c *downstreamConn, client clientInfo) (*Route, error) {
	if c.tls != accesslog.Terminated {
		return c.settings.table.plainRouteFor(client), nil
	}
	handshake := c.details.unrouted
	c.details.unrouted = nil
	client.rawName = c.settings.RawServerName
	route, _ := c.settings.table.tlsRouteFor(&handshake.hello, client)
	if route != nil && !route.continuesTLS(handshake.config) {
		return nil, errOtherTLS // the route may require a client certificate
	}
	return route, nil
}

// continuesTLS reports whether r may take a connection whose handshake has used these settings.
func (r *Route) continuesTLS(handshake *tls.Config) bool {
	return r.TLS == Terminate && r.Config == handshake
}
