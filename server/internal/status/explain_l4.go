package status

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/topology"
)

var defaultPorts = map[string]string{"http": "80", "https": "443"}

// explainConnection routes a connection or UDP flow at the named entrypoint, or else at those with the URL's port.
func explainConnection(v *topology.View, q admin.Question) (all []admin.Explanation, err error) {
	port := cmp.Or(q.URL.Port(), defaultPorts[q.URL.Scheme])
	hasPort := func(a netip.AddrPort) bool { return port == "" || port == strconv.Itoa(int(a.Port())) }
	for _, name := range control.SortedKeys(v.Entrypoints) {
		e := v.Entrypoints[name]
		selected := name == q.Entrypoint || (q.Entrypoint == "" && slices.ContainsFunc(e.Addrs(), hasPort))
		if selected && (e.UDP() != nil) == (q.URL.Scheme == "udp") {
			all = append(all, explainAt(v, name, clientOf(q)))
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf(`no entrypoint for %s:// matches %s; see "weir entrypoints"`,
			q.URL.Scheme, cmp.Or(q.Entrypoint, q.URL.Host))
	}
	return all, nil
}

// clientOf returns what a typical client sends for a URL.
func clientOf(q admin.Question) l4.Client {
	c, query := l4.Client{Addr: q.Client.Unmap(), TLS: true}, q.URL.Query()
	switch q.URL.Scheme {
	case "tcp", "http":
		c.TLS = false
	case "https":
		c.Hello = c.Hello.WithALPN("h2", "http/1.1")
	case "postgres", "postgresql":
		c.TLS = query.Get("sslmode") != "disable"
		c.Hello = c.Hello.WithALPN("postgresql")
		c.User = cmp.Or(q.URL.User.Username(), query.Get("user"), "postgres")
		c.Database = cmp.Or(strings.TrimPrefix(q.URL.Path, "/"), query.Get("dbname"), c.User)
	default:
		c.Hello = c.Hello.WithALPN(query["alpn"]...)
	}
	name := strings.ToLower(strings.TrimSuffix(q.URL.Hostname(), "."))
	if _, err := netip.ParseAddr(name); err != nil && name != "" && c.TLS {
		c.Hello.ServerName = []byte(name)
		c.Hello = c.Hello.WithSentName(q.URL.Hostname())
	}
	return c
}

// explainAt looks a client up in the routing table of an entrypoint.
func explainAt(v *topology.View, entrypoint string, c l4.Client) admin.Explanation {
	out := admin.Explanation{
		Entrypoint: entrypoint, Protocol: "tcp", Host: string(c.Hello.ServerName), Why: "no router matches",
		Verdicts: []admin.Verdict{},
	}
	routers, state := v.Plan.Entrypoints[entrypoint].Routers, tcpRouterState
	if udp := v.Plan.Entrypoints[entrypoint].UDP; udp != nil {
		out.Protocol = "udp"
		routers, state = udp.Routers, udpRouterState
	}
	c.RawServerName = v.Plan.Entrypoints[entrypoint].Options.RawServerName
	if c.RawServerName {
		out.Host = string(c.Hello.WithRawName().ServerName)
	}
	winner, http := v.Entrypoints[entrypoint].Lookup(c)
	if http {
		out.Why = "the HTTP routers get the connection; use an http or https URL"
	}
	for _, r := range appendStates(nil, v, routers, state) {
		verdict := admin.Verdict{Router: r.Name, Rule: cmp.Or(r.Rule, "all datagrams"), Priority: r.Priority}
		switch {
		case r.Name == winner:
			out.Router, out.Service = r.Name, r.Service
			out.Middlewares = r.Middlewares
			out.Why = strings.ToUpper(out.Protocol) + " router"
			if r.TLS != "" {
				out.Why += ", TLS " + r.TLS
			}
			verdict.Matched, verdict.Finding = true, "matches"
		case r.TLS != "" && !c.TLS:
			verdict.Finding = "requires TLS"
		default:
			verdict.Finding = "is not selected: " + verdict.Rule
		}
		out.Verdicts = append(out.Verdicts, verdict)
	}
	slices.SortStableFunc(out.Verdicts, func(a, b admin.Verdict) int { return cmp.Compare(b.Priority, a.Priority) })
	return out
}
