package config

import (
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/rule"
)

// PathOverlap is a router some of whose ordinary requests must also pass the access control of another router.
type PathOverlap struct {
	Router, Restricted string
	Rewrites           bool // Router rewrites paths; otherwise its rule does not match an encoded slash once it is decoded
}

// PathOverlaps returns the likely overlaps between the HTTP routers for the same host, at most one for each router.
func (c *Config) PathOverlaps() (all []PathOverlap) {
	type router struct {
		*HTTPRouter
		name     string
		controls []string
		rewrites bool
	}
	var routers []router
	restricted := make(map[rule.HostPattern][]router)
	hostsOf := func(r *HTTPRouter) []rule.HostPattern {
		expr, _ := rule.Parse(r.Rule) // an invalid rule has its own problem
		if hosts, anyHost := rule.Hosts(expr); !anyHost {
			return hosts
		}
		return []rule.HostPattern{{Kind: rule.Any}}
	}
	for name, written := range sorted(c.http().Routers) {
		r := router{HTTPRouter: written, name: name}
		for _, used := range c.HTTP.Unchained(r.Middlewares) {
			if m := c.HTTP.Middlewares[used]; m != nil && isAccessControl(m) {
				r.controls = append(r.controls, used)
			} else if m != nil {
				r.rewrites = r.rewrites || m.StripPrefix != nil || m.StripPrefixRegex != nil || m.ReplacePathRegex != nil
			}
		}
		if r.rewrites || strings.Contains(r.Rule, "[^/]") {
			routers = append(routers, r)
		}
		if len(r.controls) > 0 && !r.rewrites {
			for _, host := range hostsOf(written) {
				restricted[host] = append(restricted[host], r)
			}
		}
	}
	for _, r := range routers {
		overlaps := func(other router) bool {
			lacks := slices.ContainsFunc(other.controls, func(name string) bool { return !slices.Contains(r.controls, name) })
			if r.rewrites {
				forPart := strings.Count(other.Rule, "Path") > strings.Count(other.Rule, "PathPrefix(`/`)")
				return lacks && forPart && other.Service == r.Service
			}
			return lacks && len(other.Rule) < len(r.Rule)
		}
		for _, host := range hostsOf(r.HTTPRouter) {
			if i := slices.IndexFunc(restricted[host], overlaps); i >= 0 {
				all = append(all, PathOverlap{r.name, restricted[host][i].name, r.rewrites})
				break
			}
		}
	}
	return all
}
