package gateway

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

// side is an entrypoint with a scheme. Routers compete only with routers on the same side.
type side struct {
	entrypoint IngressEntrypoint
	tls        bool
}

func (x *ingresses) addRouters() {
	// Among routes with equal precedence, the first one wins.
	slices.SortStableFunc(x.routes, func(a, b *ingressRoute) int {
		return cmp.Or(cmp.Compare(bit(a.fallback), bit(b.fallback)), cmp.Compare(b.path.regex, a.path.regex))
	})
	type duplicate struct {
		rule string
		side side
	}
	taken := make(map[duplicate]bool)
	for _, r := range x.routes {
		sides := r.sides()
		if x.asTraefik { // Traefik's priorities have no room to prefer the older route
			same := fmt.Sprint(r.host, " ", r.path.traefik, " ", r.condition, " ", r.traefikPriority())
			sides = slices.DeleteFunc(sides, func(s side) bool { return taken[duplicate{same, s}] })
			for _, s := range sides {
				taken[duplicate{same, s}] = true
			}
		}
		r.addRouters(sides)
	}
	x.addBlockers()
	x.rank()
}

func bit(b bool) int {
	if b {
		return 1
	}
	return 0
}

// sides returns where a route is served.
func (r *ingressRoute) sides() (all []side) {
	for _, e := range r.from.entrypoints {
		if !e.TLS && (!r.from.tls || r.from.closed) {
			all = append(all, side{e, false})
		}
		if e.TLS || r.secure {
			all = append(all, side{e, true})
		}
	}
	return all
}

// addRouters defines a route's routers for some sides. On an entrypoint with TLS settings, a router gets its own only if the Ingress names options: they would override the entrypoint's, which may require client certificates.
func (r *ingressRoute) addRouters(sides []side) {
	var plain, secure, inherited []IngressEntrypoint
	for _, s := range sides {
		switch {
		case !s.tls, s.entrypoint.TLS && !r.ownOptions && !r.redirects:
			plain = append(plain, s.entrypoint)
		case s.entrypoint.TLS && !r.ownOptions:
			inherited = append(inherited, s.entrypoint)
		default:
			secure = append(secure, s.entrypoint)
		}
	}
	r.addRouter(r.name+"/tls", secure, r.middlewares, &dynamic.RouterTLS{Options: r.options})
	r.addRouter(r.name+"/entrypoint-tls", inherited, r.middlewares, nil)
	middlewares := r.middlewares
	if r.redirects && len(plain) > 0 { // keep the other middlewares: a request that reached a trusted proxy over HTTPS is not redirected
		redirect := dynamic.Middleware{RedirectScheme: &dynamic.RedirectScheme{Scheme: "https", StatusCode: 308}}
		middlewares = append([]string{r.from.add("http.middlewares.https", "the provider", redirect)}, middlewares...)
	}
	r.addRouter(r.name, plain, middlewares, nil)
}

// addRouter defines a router, unless it has no entrypoint.
func (r *ingressRoute) addRouter(name string, entrypoints []IngressEntrypoint, middlewares []string, tls *dynamic.RouterTLS) {
	if len(entrypoints) == 0 {
		return
	}
	i := r.from
	router := &dynamic.Router{Rule: r.rule(), Service: r.service, Middlewares: middlewares, TLS: tls}
	if !slices.Equal(entrypoints, i.defaultEntrypoints()) {
		for _, e := range entrypoints {
			router.EntryPoints = append(router.EntryPoints, e.Name)
		}
	}
	if i.asTraefik { // Reconcile recognizes Traefik's priorities by ruleSyntax
		router.Priority, router.RuleSyntax = r.traefikPriority(), "v3"
	} else {
		i.routers = append(i.routers, ranked{router, r.precedence(), r.host})
	}
	i.add("http.routers."+name, i.String(), router)
}

// traefikPriority returns a route's priority in Traefik: the annotation's value, or else the length of the rule.
func (r *ingressRoute) traefikPriority() int {
	i, wildcard := r.from, bit(strings.HasPrefix(r.host, "*"))
	switch {
	case r.fallback:
		return math.MinInt32 + 2*bit(r.host != "") - wildcard
	case i.priority != 0 && (i.asTraefik || i.owns(r.shared)):
		return i.priority
	}
	n := len(r.path.traefik)
	// By length, an exact path loses to a slightly shorter prefix. Keep that only if the prefix may be the protected one.
	if strings.HasPrefix(r.path.traefik, "Path(") && (r.protected || !r.shared.protected) {
		n = len(r.path.prefix) + 1
	}
	if r.host != "" {
		n += len("Host(``) && ") + len(r.host) - wildcard
	}
	return n
}

// precedence ranks a route by host and then by path. It does not apply if weir emulates Traefik.
func (r *ingressRoute) precedence() precedence {
	key := r.path.key
	key.headers = bit(r.condition != nil)
	if r.shared.prioritized {
		key = precedence{priority: 2*min(max(r.traefikPriority(), 0), 1<<22) + key.headers}
	}
	key.host = hostPrecedence(r.host)
	return key
}

// level returns a number that is higher for a route that is tried earlier.
func (r *ingressRoute) level() int {
	if r.from.asTraefik {
		return r.traefikPriority()
	}
	return 2*r.precedence().number() + bit(!r.fallback)
}

// addBlockers keeps a protected route's requests from broader routes, on the sides where the route itself is not served. The requests get 404 there, or a redirect if they only lack TLS.
func (x *ingresses) addBlockers() {
	lowest, below := make(map[string]map[side]int), make(map[string]map[side]int) // by host, and by covering pattern
	lower := func(index map[string]map[side]int, host string, s side, level int) {
		if index[host] == nil {
			index[host] = make(map[side]int)
		}
		if have, ok := index[host][s]; !ok || level < have {
			index[host][s] = level
		}
	}
	for _, r := range x.routes {
		level, patterns := r.level(), patternsFor(r.host)
		for _, s := range r.sides() {
			lower(lowest, r.host, s, level)
			for _, pattern := range patterns {
				lower(below, pattern, s, level)
			}
		}
	}
	for _, r := range x.routes {
		if !r.protected && !r.from.tls || r.condition != nil {
			continue
		}
		overlapping := []map[side]int{lowest[r.host], below[r.host]}
		for _, pattern := range patternsFor(r.host) {
			overlapping = append(overlapping, lowest[pattern])
		}
		own, level, exposed := r.sides(), r.level(), make(map[side]bool)
		for _, levels := range overlapping {
			for s, other := range levels {
				if other < level && !slices.Contains(own, s) {
					exposed[s] = true
				}
			}
		}
		if len(exposed) == 0 {
			continue
		}
		b := *r // the tilde sorts after all other names, so a router with the same priority wins
		b.name, b.service, b.middlewares = "~blocked/"+r.name, x.reply("404"), nil
		b.options, b.ownOptions = r.shared.tlsOptions, false
		b.redirects = slices.ContainsFunc(own, func(s side) bool { return s.tls })
		b.addRouters(slices.SortedFunc(maps.Keys(exposed), func(a, b side) int { return cmp.Compare(a.entrypoint.Name, b.entrypoint.Name) }))
	}
}
