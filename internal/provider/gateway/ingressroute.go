package gateway

import (
	"fmt"
	"slices"

	"github.com/weirlb/weir/internal/rule"
)

// ingressRoute is a path of an ingress on one host. It becomes a router for each scheme.
type ingressRoute struct {
	from        *ingress
	name        string
	host        string        // the rule's host, or an alias of it
	shared      *hostSettings // settings of the rule's host
	path        pathRule
	condition   rule.Expr // a canary's condition, or nil
	fallback    bool      // it gets the requests that no path of its host matches
	service     string
	middlewares []string
	protected   bool // it may deny requests
	security
}

// findEntrypoints finds the entrypoints of an ingress. Unknown ones are skipped, as in Traefik.
func (i *ingress) findEntrypoints() {
	if len(i.entrypointNames) == 0 {
		i.entrypoints = i.defaultEntrypoints()
		return
	}
	known := i.ForIngresses.Entrypoints
	for _, name := range slices.Compact(slices.Sorted(slices.Values(i.entrypointNames))) {
		switch n := slices.IndexFunc(known, func(e IngressEntrypoint) bool { return e.Name == name }); {
		case n >= 0:
			i.entrypoints = append(i.entrypoints, known[n])
		case len(known) == 0:
			i.entrypoints = append(i.entrypoints, IngressEntrypoint{Name: name})
		default:
			i.note(traefik+"router.entrypoints", Wrong, "%q is skipped: entryPoints has no TCP entrypoint of that name", name)
		}
	}
}

// defaultEntrypoints returns the entrypoints of routers that name none, or a nameless one if they are unknown.
func (x *ingresses) defaultEntrypoints() []IngressEntrypoint {
	if len(x.ForIngresses.Entrypoints) == 0 {
		return []IngressEntrypoint{{}}
	}
	return slices.DeleteFunc(slices.Clone(x.ForIngresses.Entrypoints), func(e IngressEntrypoint) bool { return !e.Default })
}

func (i *ingress) addRoutes() {
	middlewares, rewrites := i.define(), i.rewriter()
	for n, r := range i.Spec.Rules {
		host := hostName(r.Host)
		if len(r.HTTP.Paths) == 0 { // all requests for the host go to the default backend
			b := or(i.Spec.DefaultBackend, IngressBackend{})
			i.addPath(fmt.Sprintf("%s/%d/0", i.name, n), host, nil, i.backend(&b), middlewares, rewrites("/"))
		}
		for m := range r.HTTP.Paths {
			p := &r.HTTP.Paths[m]
			i.addPath(fmt.Sprintf("%s/%d/%d", i.name, n, m), host, p, i.backend(&p.Backend), middlewares, rewrites(p.Path))
		}
	}
	for _, host := range i.ruleHosts() {
		name := i.name + "/default"
		if host != "" {
			name += "/" + host
		}
		closedBy := i.hosts[host].closedBy
		switch {
		case i.Spec.DefaultBackend != nil:
			i.addPath(name, host, nil, i.backend(i.Spec.DefaultBackend), middlewares, nil)
		case closedBy == i && host != "": // wildcards and rules without a host must not serve the host's other paths
			i.addPath(name, host, nil, ingressBackend{service: i.reply("403")}, middlewares, nil)
		}
		if closedBy != nil && !i.closesHosts {
			i.note("host "+host, Unsupported, "all requests are refused: %s has a restriction for the whole host that cannot be translated", closedBy)
		}
	}
}

// addPath adds the routes for a path on a host and its aliases. p is nil for a default backend. The middlewares of the Service run between
// before and after.
func (i *ingress) addPath(name, host string, p *IngressPath, b ingressBackend, before, after []string) {
	h := i.hosts[host]
	route := ingressRoute{
		from: i, shared: h, fallback: p == nil, service: b.service, middlewares: slices.Concat(before, b.middlewares, after),
		protected: i.protects() || b.closed || len(b.middlewares) > 0 || h.closedBy != nil,
	}
	h.protected = h.protected || route.protected
	if h.closedBy != nil && !i.closed {
		route.middlewares = []string{i.add("http.middlewares.nobody", "the provider", denyAll())}
	}
	var canaries []*canary
	if p != nil {
		var err error
		if route.path, err = i.path(h, p, route.protected, len(i.named())+len(b.middlewares) > 0 || b.closed); err != nil {
			i.note("path "+p.Path, Wrong, "%v; requests that it may mean get 503", err)
			route.service = i.reply("503")
		} else {
			canaries = i.canaries[i.canaryKey(host, p)]
		}
	}
	for n, alias := range append([]string{host}, h.aliases...) {
		r := route
		r.name, r.host, r.security = name, alias, i.security(host, alias, r.protected)
		if n > 0 {
			r.name += "/" + alias
		}
		for j, c := range canaries {
			c.split(&r, fmt.Sprintf("%s/canary/%d", r.name, j))
		}
		i.routes = append(i.routes, &r)
	}
}

func (r *ingressRoute) rule() string {
	var terms []rule.Expr
	if r.host != "" {
		terms = append(terms, matcher("Host", r.host))
	}
	for _, e := range []rule.Expr{r.path.expr, r.condition} {
		if e != nil {
			terms = append(terms, e)
		}
	}
	return joined(terms).String()
}
