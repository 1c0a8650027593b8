package plan

import (
	"cmp"
	"maps"
	"slices"
	"sort"
	"strings"
	"weak"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/server/internal/control"
)

// Scope names some HTTP objects. Its lists are sorted.
type Scope struct{ Routers, Services, Middlewares []string }

// Excerpt is a part of a configuration, as config.Config.Excerpt returns it, and its plan.
type Excerpt struct {
	Config *config.Config
	Plan   *Plan
}

// patchOrigin says how a plan differs from the plan that Patch has derived it from.
type patchOrigin struct {
	base  weak.Pointer[Plan] // weak, so that a plan does not keep all its predecessors in memory
	scope Scope
}

// PatchScope returns the only objects that differ between two plans. ok is false unless Patch has derived p from base.
func (p *Plan) PatchScope(base *Plan) (scope Scope, ok bool) {
	return p.origin.scope, base != nil && p.origin.base.Value() == base
}

// Patch returns a copy of the plan in which the objects in scope are replaced by their versions in after. before must
// match the plan for these objects, and scope must include every object that depends on them. Patch returns nil if the
// change has effects beyond these objects, their routes and their hosts.
func (p *Plan) Patch(scope Scope, before, after Excerpt) *Plan {
	old, now := before.Plan, after.Plan
	if !slices.Equal(old.Warnings, now.Warnings) || !slices.Equal(old.Missing, now.Missing) ||
		!control.Equal(certificateRequests(before.Config), certificateRequests(after.Config)) ||
		!sameContext(p.Resolvers, old.Resolvers, now.Resolvers, nil) ||
		!sameContext(p.HTTP.Services, old.HTTP.Services, now.HTTP.Services, scope.Services) ||
		!sameContext(p.HTTP.Middlewares, old.HTTP.Middlewares, now.HTTP.Middlewares, scope.Middlewares) {
		return nil
	}
	next := *p
	next.origin, next.Entrypoints = patchOrigin{weak.Make(p), scope}, maps.Clone(p.Entrypoints)
	if !patchMap(&next.HTTP.Routers, old.HTTP.Routers, now.HTTP.Routers, scope.Routers) ||
		!patchMap(&next.HTTP.Services, old.HTTP.Services, now.HTTP.Services, scope.Services) ||
		!patchMap(&next.HTTP.Middlewares, old.HTTP.Middlewares, now.HTTP.Middlewares, scope.Middlewares) {
		return nil
	}
	for name, e := range next.Entrypoints {
		removed, added := old.RoutesOf(name, scope.Routers), now.RoutesOf(name, scope.Routers)
		if !control.Equal(p.RoutesOf(name, scope.Routers), removed) {
			return nil
		}
		if !control.Equal(removed, added) {
			if e.HTTP = e.HTTP.patch(name, removed, added); e.HTTP == nil {
				return nil
			}
			next.Entrypoints[name] = e
		}
	}
	if !next.keepsTLS(old, now) || p.repeatsRule(scope.Routers, old, now) {
		return nil
	}
	return &next
}

// sameEntry reports whether two maps have the same value for a key, or both have none.
func sameEntry[V any](a, b map[string]V, key string) bool {
	_, inA := a[key]
	_, inB := b[key]
	return inA == inB && !differs(a, b, key)
}

// sameContext reports whether the entries outside scope need no change: whole has all that the new excerpt has, and the
// new excerpt has all that the old one has. Built-in objects, for example, exist only while something uses them.
func sameContext[V any](whole, old, now map[string]V, scope []string) bool {
	for _, key := range union(old, now) {
		_, needed := now[key]
		if _, inScope := slices.BinarySearch(scope, key); !inScope && (!needed || !sameEntry(whole, now, key)) {
			return false
		}
	}
	return true
}

// patchMap replaces a map by a copy with the entries in scope from now. It reports false if old does not match the map.
func patchMap[V any](whole *map[string]V, old, now map[string]V, scope []string) bool {
	if slices.ContainsFunc(scope, func(key string) bool { return !sameEntry(*whole, old, key) }) {
		return false
	}
	if !slices.ContainsFunc(scope, func(key string) bool { return !sameEntry(old, now, key) }) {
		return true
	}
	*whole = maps.Clone(*whole)
	for _, key := range scope {
		if v, ok := now[key]; ok {
			(*whole)[key] = v
		} else {
			delete(*whole, key)
		}
	}
	return true
}

// RoutesOf returns the routes that some HTTP routers without parents have at an entrypoint.
func (p *Plan) RoutesOf(entrypoint string, routers []string) (routes []HTTPRoute) {
	e := p.Entrypoints[entrypoint]
	sorted := sortedRoutes(entrypoint, e.httpRoutes())
	for _, name := range routers {
		if i, ok := searchRoutes(sorted, name); ok {
			routes = append(routes, sorted[i])
		}
	}
	return routes
}

// sortedRoutes returns the routes of an entrypoint without that of its redirection, which comes last.
func sortedRoutes(entrypoint string, routes []HTTPRoute) []HTTPRoute {
	if n := len(routes); n > 0 && routes[n-1].Router == redirectName(entrypoint) {
		return routes[:n-1]
	}
	return routes
}

func searchRoutes(sorted []HTTPRoute, router string) (int, bool) {
	return sort.Find(len(sorted), func(i int) int { return strings.Compare(router, sorted[i].Router) })
}

// patch returns a copy of e with some routes replaced. Both lists are sorted. It returns nil if the entrypoint gets its
// first route or loses its last one, or if patchHosts fails. e may be nil.
func (e *HTTPEntrypoint) patch(name string, removed, added []HTTPRoute) *HTTPEntrypoint {
	if e == nil || len(e.Routes) == 0 || len(e.Routes)+len(added) == len(removed) {
		return nil
	}
	next := *e
	next.Routes = append(make([]HTTPRoute, 0, len(e.Routes)+len(added)), e.Routes...)
	for _, r := range removed {
		if _, replaced := searchRoutes(added, r.Router); !replaced {
			i, _ := searchRoutes(sortedRoutes(name, next.Routes), r.Router)
			next.Routes = slices.Delete(next.Routes, i, i+1)
		}
	}
	for _, r := range added {
		if i, found := searchRoutes(sortedRoutes(name, next.Routes), r.Router); found {
			next.Routes[i] = r
		} else {
			next.Routes = slices.Insert(next.Routes, i, r)
		}
	}
	if !next.patchHosts(removed, added) {
		return nil
	}
	return &next
}

// patchHosts updates Hosts after routes were replaced. It reports false if routers disagree about the TLS options of
// one of their hosts, or if the entry for all other hosts may change.
func (e *HTTPEntrypoint) patchHosts(removed, added []HTTPRoute) bool {
	if slices.EqualFunc(removed, added, func(a, b HTTPRoute) bool {
		return a.Router == b.Router && a.TLSKey == b.TLSKey && slices.Equal(a.tlsHosts, b.tlsHosts)
	}) {
		return true
	}
	keys := make(map[rule.HostPattern]string) // the TLS keys of the hosts concerned
	for _, r := range slices.Concat(removed, added) {
		for _, host := range r.tlsHosts {
			if host == anyHost || cmp.Or(keys[host], r.TLSKey) != r.TLSKey {
				return false
			}
			keys[host] = r.TLSKey
		}
	}
	if len(keys) == 0 {
		return true
	}
	used := make(map[rule.HostPattern]bool)
	for i := range e.Routes {
		for _, host := range e.Routes[i].tlsHosts {
			if key, concerned := keys[host]; concerned && key != e.Routes[i].TLSKey {
				return false
			} else if concerned {
				used[host] = true
			}
		}
	}
	hosts := slices.Clone(e.Hosts)
	for host, key := range keys {
		switch i, found := slices.BinarySearchFunc(hosts, HostTLS{Host: host}, compareHosts); {
		case used[host] && !found:
			hosts = slices.Insert(hosts, i, HostTLS{host, key})
		case found && !used[host]:
			hosts = slices.Delete(hosts, i, i+1)
		}
	}
	// The entry for all other hosts comes and goes with the first and the last named host.
	ok := len(e.Hosts) > 1 && len(hosts) > 1
	if !slices.Equal(e.Hosts, hosts) {
		e.Hosts = hosts
	}
	return ok
}

// keepsTLS reports whether the patched plan needs the same TLS settings as before.
func (p *Plan) keepsTLS(old, now *Plan) bool {
	for _, key := range union(old.TLS, now.TLS) {
		if _, needed := now.TLS[key]; needed && !sameEntry(p.TLS, now.TLS, key) || !needed && !p.usesHTTPTLS(key) {
			return false
		}
	}
	return true
}

func (p *Plan) usesHTTPTLS(key string) bool {
	for _, e := range p.Entrypoints {
		if e.HTTP != nil && (slices.ContainsFunc(e.HTTP.Hosts, func(h HostTLS) bool { return h.TLSKey == key }) ||
			slices.ContainsFunc(e.HTTP.Routes, func(r HTTPRoute) bool { return r.TLSKey == key })) {
			return true
		}
	}
	return false
}

// repeatsRule reports whether one of the routers in the excerpts has the rule of another router of the plan, at the
// same entrypoint. Package config warns about that only if it sees both routers.
func (p *Plan) repeatsRule(routers []string, excerpts ...*Plan) bool {
	type use struct {
		text, entrypoint string
		tls              bool
	}
	texts, uses := make(map[string]bool), make(map[use]bool)
	for _, x := range excerpts {
		for name := range x.Entrypoints {
			for _, r := range x.RoutesOf(name, routers) {
				text := strings.TrimSpace(x.HTTP.Routers[r.Router].Text)
				texts[text], uses[use{text, name, r.TLSKey != ""}] = true, true
			}
		}
	}
	for router, r := range p.HTTP.Routers {
		text := strings.TrimSpace(r.Text)
		if !texts[text] || slices.Contains(routers, router) {
			continue
		}
		for name := range p.Entrypoints {
			if routes := p.RoutesOf(name, []string{router}); routes != nil &&
				uses[use{text, name, routes[0].TLSKey != ""}] {
				return true
			}
		}
	}
	return false
}

// narrow reduces two plans to the objects that may differ, if Patch has derived one from the other.
func narrow(from, to *Plan) (_, _ *Plan) {
	scope, ok := to.PatchScope(from)
	if !ok {
		return from, to
	}
	return from.only(scope), to.only(scope)
}

// only returns a plan that has only the objects in scope, and their routes.
func (p *Plan) only(scope Scope) *Plan {
	part := &Plan{Entrypoints: make(map[string]Entrypoint, len(p.Entrypoints)), HTTP: HTTPSection{
		Routers: pick(p.HTTP.Routers, scope.Routers), Services: pick(p.HTTP.Services, scope.Services),
		Middlewares: pick(p.HTTP.Middlewares, scope.Middlewares),
	}}
	for name := range p.Entrypoints {
		part.Entrypoints[name] = Entrypoint{HTTP: &HTTPEntrypoint{Routes: p.RoutesOf(name, scope.Routers)}}
	}
	return part
}

func pick[V any](m map[string]V, keys []string) map[string]V {
	picked := make(map[string]V, len(keys))
	for _, key := range keys {
		if v, ok := m[key]; ok {
			picked[key] = v
		}
	}
	return picked
}
