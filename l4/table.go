package l4

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/sni"
)

// Table is the routing table of one entrypoint. It is immutable.
//
// TLS connections are looked up by server name; the rest of each rule (ALPN, client address) is then evaluated in order
// of priority. Plaintext connections have no server name, so their routes are tried in order. The cost of a lookup does
// not depend on the number of names.
type Table struct {
	routes      []*Route
	named       *sni.Table[[]*match] // TLS routes with a server name in their rule
	any         []*match             // TLS routes for any server name, or none
	conditional []*match             // the routes in any that have further conditions
	plain       []*match             // routes without TLS
	http        Handler              // plaintext connections that match no route; nil = none
	https       HostHandler          // server names of HTTP routers; nil = none
	prefers     func([]byte) bool    // nil unless https is a PreferredHandler
	sniffs      bool                 // the route depends on the first bytes
	acceptsTLS  bool                 // there is a route or handler for TLS
	emptyHello  sni.Hello            // ClientHello for the rules of plaintext connections; kept here to avoid an allocation
	postgres    postgresRoutes
}

// HostHandler serves the TLS connections of HTTP routers.
type HostHandler interface {
	// HandlerFor returns the handler of TLS connections to the given server name, or nil if no router has it.
	HandlerFor(serverName []byte) Handler
}

// UnnamedHandler is a HostHandler that also serves clients without a server name, such as those that connect to an IP
// address, and clients with an unknown name.
type UnnamedHandler interface {
	// Unnamed returns the handler of TLS connections that match no route, or nil.
	Unnamed() Handler
}

// PreferredHandler is a HostHandler that takes precedence over all TCP routes for some names. For other names, it comes
// after every TCP route that has a condition. This is Traefik's order.
type PreferredHandler interface {
	Prefers(serverName []byte) bool
}

// match is a route with the part of its rule that the lookup has not decided.
type match struct {
	*Route
	residual predicate // nil = always true
}

// NewTable returns a routing table. http gets the plaintext connections that match no TCP route. https gets the TLS
// connections to its server names, after TCP routes with a server name and before catch-all routes. Both may be nil. If
// https is an UnnamedHandler, it gets the TLS connections that match no route.
func NewTable(routes []*Route, http Handler, https HostHandler) (*Table, error) {
	t := &Table{routes: routes}
	b := sni.NewBuilder[[]*match]()
	for _, r := range slices.SortedFunc(slices.Values(routes), compareRoutes) {
		if err := t.add(b, r); err != nil {
			return nil, fmt.Errorf("router %s: %w", r.Name, err)
		}
	}
	t.named, t.postgres = b.Build(), findPostgresRoutes(routes)
	t.setHandlers(http, https)
	return t, nil
}

// setHandlers completes a table that has its routes.
func (t *Table) setHandlers(http Handler, https HostHandler) {
	t.http, t.https, t.prefers = http, https, nil
	if p, ok := https.(PreferredHandler); ok {
		t.prefers = p.Prefers
	}
	t.acceptsTLS = https != nil || len(t.routes) > len(t.plain)
	t.sniffs = t.acceptsTLS || http != nil || len(t.postgres) > 0
}

// compareRoutes sorts by priority, highest first, then by rank and name, so that the order is deterministic.
func compareRoutes(a, b *Route) int {
	return cmp.Or(cmp.Compare(b.Priority, a.Priority), cmp.Compare(a.Rank, b.Rank), cmp.Compare(a.Name, b.Name))
}

func (t *Table) add(b *sni.Builder[[]*match], r *Route) error {
	names, any := rule.Hosts(r.Rule)
	if r.TLS == NoTLS {
		left, possible := rule.Residual(r.Rule, rule.HostPattern{Kind: rule.Any, Name: "*"})
		if !possible {
			return impossible(r)
		}
		t.plain = append(t.plain, &match{Route: r, residual: compile(left)})
		return nil
	}
	if !any && len(names) == 0 {
		return impossible(r)
	}
	if any {
		left, _ := rule.Residual(r.Rule, rule.HostPattern{Kind: rule.Any, Name: "*"})
		m := &match{Route: r, residual: compile(left)}
		t.any = append(t.any, m)
		if m.residual != nil {
			t.conditional = append(t.conditional, m)
		}
		return nil
	}
	for _, name := range names {
		slot, err := b.Slot(kinds[name.Kind], name.Name)
		if err != nil {
			return err
		}
		left, _ := rule.Residual(r.Rule, name)
		*slot = append(*slot, &match{Route: r, residual: compile(left)})
	}
	return nil
}

func impossible(r *Route) error { return fmt.Errorf("rule can never match: %s", r.Rule) }

var kinds = map[rule.HostKind]sni.Kind{
	rule.Exact:      sni.Exact,
	rule.Wildcard:   sni.Wildcard,
	rule.Subdomains: sni.Subdomains,
	rule.Regexp:     sni.Regexp,
	rule.Any:        sni.Default,
}

// tlsRoute returns the route or handler of a TLS connection: routes by server name first, then HTTP routers, then
// catch-all TLS routes, then routes without TLS. The last match every connection, so adding a TLS route to an
// entrypoint does not take other TLS connections away from them.
func (t *Table) tlsRoute(hello *sni.Hello, client netip.Addr) (*Route, Handler) {
	return t.tlsRouteFor(hello, clientInfo{addr: client})
}

func (t *Table) tlsRouteFor(hello *sni.Hello, client clientInfo) (*Route, Handler) {
	name := hello.ServerName // for HTTP routers
	if client.rawName {
		hello = hello.WithRawName()
	}
	if t.prefers == nil || !t.prefers(name) {
		if r := t.selecting(hello, client); r != nil {
			return r, nil
		}
	}
	if t.https != nil {
		if h := t.https.HandlerFor(name); h != nil {
			return nil, h
		}
	}
	if m := first(t.any, hello, client); m != nil {
		return m.Route, nil
	}
	if r := t.plainRoute(client.addr); r != nil && !t.postgres.needsStartup(r) { // TLS would hide the startup message
		return r, nil
	}
	if u, ok := t.https.(UnnamedHandler); ok {
		return nil, u.Unnamed()
	}
	return nil, nil
}

// selecting returns the first TLS route that selects the connection by its server name or, if https is a
// PreferredHandler, by anything else. It is nil if there is none.
func (t *Table) selecting(hello *sni.Hello, client clientInfo) *Route {
	var best *Route
	consider := func(m *match) {
		if m != nil && (best == nil || compareRoutes(m.Route, best) < 0) {
			best = m.Route
		}
	}
	name := hello.ServerName
	if client.rawName && len(name) > 0 && name[len(name)-1] == '.' {
		name = append(slices.Clip(name), '.') // Lookup removes one dot
	}
	for matches := range t.named.Lookup(name) {
		consider(first(matches, hello, client))
	}
	if t.prefers != nil {
		consider(first(t.conditional, hello, client))
	}
	return best
}

// Claims returns a function that reports whether TLS connections to a server name have a route of their own, so that
// HTTP routers do not get them. It is nil if there is no such route.
func (t *Table) Claims() func(serverName []byte) bool {
	if !slices.ContainsFunc(t.routes, func(r *Route) bool { _, any := rule.Hosts(r.Rule); return r.TLS != NoTLS && !any }) {
		return nil
	}
	return func(serverName []byte) bool {
		if t.prefers != nil && t.prefers(serverName) {
			return false
		}
		for matches := range t.named.Lookup(serverName) {
			if first(matches, &sni.Hello{ServerName: serverName}, clientInfo{}) != nil {
				return true
			}
		}
		return false
	}
}

// plainRoute returns the route of a plaintext connection, or nil.
func (t *Table) plainRoute(client netip.Addr) *Route {
	return t.plainRouteFor(clientInfo{addr: client})
}

func (t *Table) plainRouteFor(client clientInfo) *Route {
	if m := first(t.plain, &t.emptyHello, client); m != nil {
		return m.Route
	}
	return nil
}

// first returns the first match whose rule is true. Matches are sorted by priority.
func first(matches []*match, hello *sni.Hello, client clientInfo) *match {
	for _, m := range matches {
		if m.residual == nil || m.residual(hello, client) {
			return m
		}
	}
	return nil
}
