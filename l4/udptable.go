package l4

import (
	"maps"
	"net/netip"

	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/sni"
)

// UDPRule is a route for the datagrams that match a rule. Datagrams of QUIC connections have the server name and the protocols of
// the client's first message; others have none, as clients of TLS that send no name.
type UDPRule struct {
	Route    *UDPRoute // without Shared
	Rule     rule.Expr // checked for TCP; HostSNI(`*`) matches everything
	Priority int
}

// udpTable is the routing table of an entrypoint whose routes have rules. It is immutable.
type udpTable struct {
	table      *Table
	routes     map[*Route]*UDPRoute
	needsHello bool // a rule depends on the ClientHello
}

// NewUDPRouteByRule returns a route for OpenUDP and UDPEntrypoint.Set that chooses among others by their rules. The route of a connection
// is chosen once.
func NewUDPRouteByRule(rules []UDPRule) (*UDPRoute, error) {
	t := &udpTable{routes: make(map[*Route]*UDPRoute)}
	var routes []*Route
	for _, r := range rules {
		route := &Route{Name: r.Route.Name, Rule: r.Rule, Priority: r.Priority, TLS: Passthrough}
		routes = append(routes, route)
		t.routes[route] = new(*r.Route)
		t.routes[route].rule = r.Rule
		for m := range rule.Matches(r.Rule) {
			t.needsHello = t.needsHello || (m.Name != "ClientIP" && !(m.Name == "HostSNI" && m.Args[0] == "*"))
		}
	}
	var err error
	if t.table, err = NewTable(routes, nil, nil); err != nil {
		return nil, err
	}
	return &UDPRoute{byRule: t}, nil
}

// find returns the route of a connection, or nil.
func (t *udpTable) find(hello *sni.Hello, client netip.Addr) *UDPRoute {
	route, _ := t.table.tlsRoute(hello, client)
	return t.routes[route]
}

// findUnnamed returns the route of datagrams without a ClientHello, or nil.
func (t *udpTable) findUnnamed(client netip.Addr) *UDPRoute {
	return t.find(&t.table.emptyHello, client)
}

// each returns the routes that r chooses among, or r.
func (r *UDPRoute) each() []*UDPRoute {
	if r.byRule == nil {
		return []*UDPRoute{r}
	}
	var all []*UDPRoute
	for route := range maps.Values(r.byRule.routes) {
		all = append(all, route)
	}
	return all
}
