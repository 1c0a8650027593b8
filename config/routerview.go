package config

import (
	"slices"

	"github.com/weirlb/weir/internal/rule"
)

var protocols = []string{"http", "tcp", "udp"}

func ruleFamily(protocol string) rule.Family {
	if protocol == "http" {
		return rule.HTTP
	}
	return rule.TCP
}

func networkOf(protocol string) string {
	if protocol == "udp" {
		return "udp"
	}
	return "tcp"
}

// routerView has what the routers of all protocols have in common.
type routerView struct {
	name, rule, service  string
	priority             int // 0 = by the rule
	entryPoints, parents []string
	middlewares          []string
	tls                  bool
}

// routersOf returns the routers of a protocol, sorted by name.
func (c *checker) routersOf(protocol string) (all []routerView) {
	switch cfg := c.cfg; {
	case protocol == "http" && cfg.HTTP != nil:
		for _, name := range sortedKeys(cfg.HTTP.Routers) {
			r := cfg.HTTP.Routers[name]
			all = append(all, routerView{name, r.Rule, r.Service, r.Priority, r.EntryPoints, r.ParentRefs, r.Middlewares, r.TLS != nil})
		}
	case protocol == "tcp":
		for _, name := range sortedKeys(cfg.TCP.Routers) {
			r := cfg.TCP.Routers[name]
			all = append(all, routerView{name, r.Rule, r.Service, r.Priority, r.EntryPoints, nil, r.Middlewares, r.TLS != nil})
		}
	case protocol == "udp" && cfg.UDP != nil:
		for _, name := range sortedKeys(cfg.UDP.Routers) {
			r := cfg.UDP.Routers[name]
			all = append(all, routerView{name, r.Rule, r.Service, r.Priority, r.EntryPoints, nil, r.Middlewares, false})
		}
	}
	return all
}

// addBlocker adds a router that refuses everything it matches.
func (c *checker) addBlocker(protocol string, r routerView) {
	switch protocol {
	case "http":
		blocker := &HTTPRouter{Rule: r.rule, Priority: r.priority, EntryPoints: r.entryPoints, ParentRefs: r.parents, Service: unavailable}
		if r.tls {
			blocker.TLS = new(HTTPRouterTLS)
		}
		addTo(&c.cfg.HTTP.Routers, r.name, blocker)
		for _, name := range r.parents {
			parent := c.cfg.HTTP.Routers[name]
			at, _ := slices.BinarySearch(parent.Below, r.name)
			parent.Below = slices.Insert(parent.Below, at, r.name)
		}
	case "tcp":
		blocker := &TCPRouter{Rule: r.rule, Priority: r.priority, EntryPoints: r.entryPoints, Service: unavailable}
		if r.tls {
			blocker.TLS = &RouterTLS{Passthrough: true}
		}
		addTo(&c.cfg.TCP.Routers, r.name, blocker)
	case "udp":
		addTo(&c.cfg.UDP.Routers, r.name, &UDPRouter{Rule: r.rule, Priority: r.priority, EntryPoints: r.entryPoints, Service: unavailable})
	}
}

func (c *checker) deleteRouter(protocol, name string) {
	switch protocol {
	case "http":
		delete(c.cfg.HTTP.Routers, name)
	case "tcp":
		delete(c.cfg.TCP.Routers, name)
	case "udp":
		delete(c.cfg.UDP.Routers, name)
	}
}
