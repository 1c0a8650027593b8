package config

import (
	"cmp"
	"math"
	"slices"

	"github.com/weirlb/weir/internal/rule"
)

// routerIndex finds the routers of one protocol. The lists in all, byHost and wildcards have the highest priority first.
type routerIndex struct {
	all       []*indexedRouter
	byName    map[string]*indexedRouter
	byService map[string][]*indexedRouter
	byHost    map[string][]*indexedRouter // routers whose hosts are all exact names
	wildcards []*indexedRouter            // the other routers with a rule
	rules     map[side]map[string]bool    // in canonical form
	above     map[string]int              // results of priorityAbove, by rule
}

// indexedRouter has its effective priority.
type indexedRouter struct {
	routerView
	expr rule.Expr // nil for a UDP router without a rule
}

// side is the plaintext or the TLS traffic of an entrypoint.
type side struct {
	entryPoint string
	tls        bool
}

// sideOf returns the traffic of an entrypoint that a router with or without TLS competes for.
func (c *checker) sideOf(protocol, entryPoint string, tls bool) side {
	return side{entryPoint, tls || (protocol == "http" && c.cfg.EntryPoints[entryPoint].HTTP.TLS != nil)}
}

func (c *checker) indexRouters(protocol string) *routerIndex {
	x := &routerIndex{byName: make(map[string]*indexedRouter), byService: make(map[string][]*indexedRouter), byHost: make(map[string][]*indexedRouter)}
	for _, view := range c.routersOf(protocol) {
		r, text := &indexedRouter{routerView: view}, ""
		x.byName[r.name] = r
		if r.service != "" {
			x.byService[r.service] = append(x.byService[r.service], r)
		}
		if expr, err := rule.Parse(r.rule); err == nil {
			r.expr, text, r.priority = expr, expr.String(), cmp.Or(r.priority, rule.Priority(r.rule, expr))
			if len(r.parents) == 0 {
				x.all = append(x.all, r)
			}
		}
		for _, name := range r.entryPoints {
			x.addRule(c.sideOf(protocol, name, r.tls), text)
		}
	}
	slices.SortFunc(x.all, func(a, b *indexedRouter) int { return cmp.Compare(b.priority, a.priority) })
	for _, r := range x.all {
		x.addHosts(r)
	}
	return x
}

func (x *routerIndex) addHosts(r *indexedRouter) {
	names := exactHosts(r.expr)
	if names == nil {
		x.wildcards = append(x.wildcards, r)
	}
	for _, name := range names {
		x.byHost[name] = append(x.byHost[name], r)
	}
}

func (x *routerIndex) addRule(s side, text string) {
	rules := x.rules[s]
	addTo(&rules, text, true)
	addTo(&x.rules, s, rules)
}

// exactHosts returns the hosts of a rule, or nil if it matches any host that it does not name.
func exactHosts(e rule.Expr) (names []string) {
	hosts, _ := rule.Hosts(e)
	for _, host := range hosts {
		if host.Kind != rule.Exact {
			return nil
		}
		names = append(names, host.Name)
	}
	return names
}

// priorityAbove returns the lowest priority with which the rule e precedes all routers that could get its requests, except narrower ones.
func (x *routerIndex) priorityAbove(e rule.Expr) int {
	text := e.String()
	if priority, known := x.above[text]; known {
		return priority
	}
	rivals := [][]*indexedRouter{x.all}
	if names := exactHosts(e); names != nil {
		rivals = [][]*indexedRouter{x.wildcards}
		for _, name := range names {
			rivals = append(rivals, x.byHost[name])
		}
	}
	priority := math.MinInt32
	for _, routers := range rivals {
		for _, r := range routers {
			if r.priority < priority {
				break
			}
			if !rule.Implies(r.expr, e) || rule.Implies(e, r.expr) {
				priority = above(r.priority)
			}
		}
	}
	addTo(&x.above, text, priority)
	return priority
}

// above returns the next higher priority. It skips 0, which means the length of the rule.
func above(priority int) int {
	return cmp.Or(min(priority, math.MaxInt-1)+1, 1)
}
