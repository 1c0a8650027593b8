package gateway

import (
	"regexp"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

const serverName = "{tls.serverName}"

// detectMisdirected gives the HTTPS listeners that share a port a middleware. It responds with 421 if the server name
// of the connection belongs to another listener, so that the client opens a new connection.
func detectMisdirected(t *translator, g *gateway) {
	byPort := make(map[int][]*listener)
	for _, l := range g.listeners {
		if l.Protocol == "HTTPS" && l.usable() {
			byPort[l.Port] = append(byPort[l.Port], l)
		}
	}
	for _, all := range byPort {
		for _, l := range all {
			if len(all) > 1 {
				m := dynamic.RequestRules(l.misdirectedRules(all)...)
				id, _ := digest(m)
				l.middlewares = []string{t.add("http.middlewares."+passivePrefix+"misdirected/"+id, g.String(), m)}
			}
		}
	}
}

func (l *listener) misdirectedRules(all []*listener) []dynamic.RequestRule {
	rules := []dynamic.RequestRule{{When: dynamic.When(dynamic.Is(serverName, "{host}", "")), Last: true}}
	refuse := func(when ...dynamic.Condition) { rules = append(rules, dynamic.RequestRule{When: when, Status: 421}) }
	below := func(wildcard string) dynamic.Condition {
		return dynamic.Condition{Value: serverName, Regex: "." + regexp.QuoteMeta(wildcard[1:]) + "$"}
	}
	suffix, wild := strings.CutPrefix(l.Hostname, "*")
	if wild {
		refuse(dynamic.Not(below(l.Hostname)))
	} else if l.Hostname != "" {
		refuse()
		return rules
	}
	var exact []string
	for _, other := range all {
		switch {
		case other == l || !strings.HasSuffix(other.Hostname, suffix):
		case strings.HasPrefix(other.Hostname, "*"):
			refuse(below(other.Hostname))
		default:
			exact = append(exact, other.Hostname)
		}
	}
	if len(exact) > 0 {
		refuse(dynamic.Is(serverName, exact...))
	}
	return rules
}
