package plan

import (
	"hash/maphash"
	"slices"
	"strings"
	"weak"

	"github.com/weirlb/weir/internal/objectid"
)

// Scope names the routers, services and middlewares that Patch has replaced.
type Scope struct {
	HTTP, TCP, UDP Objects
	services       []ServiceKey // of the excerpts, including the children and the built-in services of these objects
}

// Objects holds sorted names.
type Objects struct{ Routers, Services, Middlewares []string }

func (o *Objects) empty() bool { return len(o.Routers)+len(o.Services)+len(o.Middlewares) == 0 }

// patchOrigin says how a plan differs from the plan that Patch has derived it from.
type patchOrigin struct {
	base  weak.Pointer[Plan] // weak, so that a plan does not keep all its predecessors in memory
	scope Scope
}

// PatchScope returns the only objects that differ between two plans. ok is false unless Patch has derived p from base.
func (p *Plan) PatchScope(base *Plan) (scope Scope, ok bool) {
	return p.origin.scope, base != nil && p.origin.base.Value() == base
}

// scopeOf divides sorted paths by their kind, and adds the routers that block for one of them in the excerpts.
func scopeOf(paths []string, old, now *Plan) Scope {
	names := func(section string, compiled ...string) (all []string) {
		for _, path := range paths {
			if name, ok := strings.CutPrefix(path, section); ok {
				all = append(all, name)
			}
		}
		for _, name := range compiled {
			if contains(paths, blocked(section+name)) {
				all = append(all, name)
			}
		}
		slices.Sort(all)
		return slices.Compact(all)
	}
	objects := func(p string, routers []string) Objects {
		return Objects{names(p+".routers.", routers...), names(p + ".services."), names(p + ".middlewares.")}
	}
	return Scope{
		HTTP:     objects("http", allKeys(old.HTTP.Routers, now.HTTP.Routers)),
		TCP:      objects("tcp", allKeys(old.Routers, now.Routers)),
		UDP:      objects("udp", allKeys(old.UDPRouters, now.UDPRouters)),
		services: slices.Concat(old.serviceKeys(), now.serviceKeys()),
	}
}

// blocked returns the path of the provider's broken router that a router such as http.routers.admin#2@docker blocks
// for. It returns other paths unchanged.
func blocked(path string) string {
	if id := objectid.Parse(path); id.IsNumbered() && id.Provider() != "" {
		return id.Unnumbered().Path()
	}
	return path
}

// Within reports whether a path leads to one of the objects at the given sorted paths, or to a value in one.
func Within(objects []string, path string) bool {
	for ; path != ""; path = path[:max(strings.LastIndexAny(path, ".["), 0)] {
		if contains(objects, path) || contains(objects, blocked(path)) {
			return true
		}
	}
	return false
}

func (p Protocol) keys(names []string) (keys []ServiceKey) {
	for _, name := range names {
		keys = append(keys, p.Key(name))
	}
	return keys
}

var ruleSeed = maphash.MakeSeed()

// hashRule lets SameRules compare thousands of rules without reading their texts.
func hashRule(text string) uint64 { return maphash.String(ruleSeed, strings.TrimSpace(text)) }

// SameRules returns the paths of the plan's other routers that have the rule of a patched router at one of its
// entrypoints. Package config warns about that only if it sees both routers. The arguments are as for Patch.
func (p *Plan) SameRules(paths []string, old, now *Plan) (others []string) {
	type use struct {
		rule       uint64
		entrypoint string
	}
	scope, rules, uses := scopeOf(paths, old, now), make(map[uint64]bool), make(map[use]bool)
	for _, x := range []*Plan{old, now} {
		for name, e := range x.Entrypoints {
			add := func(rule uint64) { rules[rule], uses[use{rule, name}] = true, true }
			for _, r := range x.RoutesOf(name, scope.HTTP.Routers) {
				add(x.HTTP.Routers[r.Router].ruleHash)
			}
			for _, r := range among(e.Routers, scope.TCP.Routers) {
				add(x.Routers[r].ruleHash)
			}
		}
	}
	check := func(path string, rule uint64, isAt func(entrypoint string) bool) {
		for u := range uses {
			if u.rule == rule && isAt(u.entrypoint) && !contains(paths, blocked(path)) {
				others = append(others, blocked(path))
			}
		}
	}
	for name, r := range p.HTTP.Routers {
		if rules[r.ruleHash] {
			check("http.routers."+name, r.ruleHash, func(e string) bool { return p.RoutesOf(e, []string{name}) != nil })
		}
	}
	for name, r := range p.Routers {
		if rules[r.ruleHash] {
			check("tcp.routers."+name, r.ruleHash, func(e string) bool { return contains(p.Entrypoints[e].Routers, name) })
		}
	}
	return others
}

// narrow reduces two plans to the objects that may differ, if Patch has derived one from the other.
func narrow(from, to *Plan) (_, _ *Plan) {
	scope, ok := to.PatchScope(from)
	if !ok {
		return from, to
	}
	return from.only(scope), to.only(scope)
}

// only returns a copy of the plan without the routers, routes, services and middlewares outside a scope.
func (p *Plan) only(s Scope) *Plan {
	part := *p
	var http []string
	for _, key := range s.services {
		http = append(http, key.Name)
	}
	part.Routers, part.Services = pick(p.Routers, s.TCP.Routers), pick(p.Services, s.services)
	part.Middlewares = pick(p.Middlewares, slices.Concat(TCP.keys(s.TCP.Middlewares), UDP.keys(s.UDP.Middlewares)))
	part.HTTP = HTTPSection{
		Routers: pick(p.HTTP.Routers, s.HTTP.Routers), Services: pick(p.HTTP.Services, http),
		Middlewares: pick(p.HTTP.Middlewares, s.HTTP.Middlewares),
	}
	part.Entrypoints = make(map[string]Entrypoint, len(p.Entrypoints))
	for name, e := range p.Entrypoints {
		e.Routers = among(e.Routers, s.TCP.Routers)
		if e.HTTP != nil { // hosts change only together with routers
			e.HTTP = &HTTPEntrypoint{Routes: p.RoutesOf(name, s.HTTP.Routers), Hosts: e.HTTP.Hosts[:min(len(e.HTTP.Hosts), 1)]}
		}
		part.Entrypoints[name] = e
	}
	return &part
}
