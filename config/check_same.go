package config

import (
	"slices"
	"strings"
)

// sameRules warns of routers that match the same traffic with the same priority. Only the first of them is ever used.
func (c *checker) sameRules(protocol string) {
	type routeKey struct {
		entryPoint, rule string
		tls              bool
		priority         int
	}
	routers := slices.DeleteFunc(c.routersOf(protocol), func(r routerView) bool { return r.rule == "" })
	if protocol != "udp" {
		ranks := make(map[string]int) // by provider
		for _, r := range routers {
			if _, known := ranks[providerOf(r.name)]; !known {
				ranks[providerOf(r.name)] = c.cfg.Providers.Rank(r.name)
			}
		}
		slices.SortStableFunc(routers, func(a, b routerView) int { return ranks[providerOf(a.name)] - ranks[providerOf(b.name)] })
	}
	taken := make(map[routeKey]string) // name of the first router
	for _, r := range routers {
		for _, e := range r.entryPoints {
			key := routeKey{e, strings.TrimSpace(r.rule), r.tls, r.priority}
			if first, twice := taken[key]; twice {
				c.warnf(protocol+".routers."+r.name+".rule", "change a rule or a priority",
					"duplicates the rule of %s.routers.%s, which gets all matching traffic of entrypoint %s", protocol, first, e)
				break
			}
			taken[key] = r.name
		}
	}
}
