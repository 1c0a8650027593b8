package gateway

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/ingressnginx"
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
	sticky      *dynamic.Sticky
	first       []string // middlewares that run before a redirect to HTTPS
	middlewares []string
	protected   bool // it may deny requests
	security
}

// findEntrypoints resolves the entrypoints of an Ingress. Unknown ones are skipped, as in Traefik.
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
			i.note(traefik+"router.entrypoints", Invalid,
				"%q is skipped: entryPoints has no TCP entrypoint of that name", name)
		}
	}
}

// defaultEntrypoints returns the entrypoints of routers that name none, or a nameless one if they are unknown.
func (x *ingresses) defaultEntrypoints() []IngressEntrypoint {
	if len(x.ForIngresses.Entrypoints) == 0 {
		return []IngressEntrypoint{{}}
	}
	all := slices.Clone(x.ForIngresses.Entrypoints)
	return slices.DeleteFunc(all, func(e IngressEntrypoint) bool { return !e.Default })
}

func (i *ingress) addRoutes() {
	i.define()
	for n, r := range i.Spec.Rules {
		host := hostName(r.Host)
		if len(r.HTTP.Paths) == 0 { // all requests for the host go to the default backend
			b := i.backend(cmp.Or(i.Spec.DefaultBackend, new(IngressBackend)), "")
			b.rewritten = true
			i.addPath(fmt.Sprintf("%s/%d/0", i.name, n), host, nil, b)
		}
		for m := range r.HTTP.Paths {
			p := &r.HTTP.Paths[m]
			b := i.backend(&p.Backend, i.cookiePath(p, r.HTTP.Paths))
			i.addPath(fmt.Sprintf("%s/%d/%d", i.name, n, m), host, p, b)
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
			i.addPath(name, host, nil, i.backend(i.Spec.DefaultBackend, ""))
		case closedBy == i && host != "": // wildcards and rules without a host must not serve the host's other paths
			i.addPath(name, host, nil, ingressBackend{service: i.reply("403")})
		}
		if closedBy != nil && closedBy != i && !i.closesHosts {
			i.note("host "+host, Unsupported,
				"all requests are refused: %s has a restriction for the whole host that cannot be translated", closedBy)
		}
	}
}

// addPath adds a path's routes for a host and its aliases. p is nil for a default backend.
func (i *ingress) addPath(name, host string, p *IngressPath, b ingressBackend) {
	h := i.hosts[host]
	path := i.nginxPath(h, p, b)
	route := ingressRoute{
		from: i, shared: h, fallback: p == nil, service: b.service, sticky: b.sticky,
		protected: i.protects() || b.closed || len(b.middlewares) > 0 || h.closedBy != nil || path.Host.Protects(),
	}
	h.protected = h.protected || route.protected
	if h.closedBy != nil && !i.closed {
		route.middlewares = i.nobody()
	} else {
		route.setMiddlewares(path, b.middlewares)
	}
	var canaries []*canary
	if p != nil {
		var err error
		named := len(i.named)+len(b.middlewares) > 0 || b.closed
		if route.path, err = i.path(h, p, route.protected, named); err != nil {
			i.note("path "+p.Path, Invalid, "%v; requests that it may mean get 503", err)
			route.service = i.reply("503")
		} else {
			canaries = i.canaries[i.canaryKey(host, p)]
		}
	}
	h.hasRoot = h.hasRoot || (p != nil && route.path.expr == nil)
	redirects := p != nil && route.needsSlashRedirect(p, path.Host)
	for n, alias := range append([]string{host}, h.aliases...) {
		r := route
		r.name, r.host, r.security = name, alias, i.security(host, alias, r.protected)
		r.redirects = r.redirects && !i.controller.AllowsHTTP(path.Path)
		if n > 0 {
			r.name += "/" + alias
		}
		for j, c := range canaries {
			c.split(&r, fmt.Sprintf("%s/canary/%d", r.name, j))
		}
		i.routes = append(i.routes, &r)
		if redirects {
			i.slashRedirects = append(i.slashRedirects, r.slashRedirect(p.Path))
		}
	}
}

// needsSlashRedirect reports whether a request that lacks the trailing slash of a path is redirected, as in nginx. Many
// applications treat /admin like /admin/, so a broader route would bypass the path's restrictions.
func (r *ingressRoute) needsSlashRedirect(p *IngressPath, host ingressnginx.Host) bool {
	i := r.from
	bare, hasSlash := strings.CutSuffix(p.Path, "/")
	switch {
	case !hasSlash || bare == "" || host.Server.HasLocation(bare) || checkPathRule(matcher("Path", bare)) != nil:
		return false
	case r.path.regex != "": // nginx does not redirect these
		return i.HasLogin() && regexp.QuoteMeta(bare) == bare
	case p.PathType == "Prefix" || i.pathMatcher != "" || (i.asTraefik && len(i.named) > 0):
		return false
	}
	return i.protects() || i.controller.Mode == ingressnginx.Full
}

// slashRedirect returns the route that redirects to a path. It ranks just below the paths that lack the slash.
func (r ingressRoute) slashRedirect(path string) *ingressRoute {
	i, bare := r.from, strings.TrimSuffix(path, "/")
	r.path, _ = i.path(r.shared, &IngressPath{Path: bare}, false, false) // only its rank is used
	r.path.expr = matcher("Path", bare)
	redirect := dynamic.RequestRules(dynamic.RequestRule{Redirect: "{scheme}://{hostPort}{path}/?{query}", Status: 301})
	r.name += "/slash"
	r.service = i.reply("404")
	r.middlewares = []string{i.share(middleware{Value: redirect})}
	return &r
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
		x.deps.current = r.from.unit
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
}

func bit(b bool) int {
	if b {
		return 1
	}
	return 0
}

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

// addRouters defines a route's routers for some sides. On an entrypoint with TLS settings, a router gets its own only
// if the Ingress names options: they would override the entrypoint's, which may require client certificates.
func (r *ingressRoute) addRouters(sides []side) {
	var plain, secure, inherited, mutual []IngressEntrypoint
	for _, s := range sides {
		switch name := s.entrypoint.Name; {
		case !r.from.serves(s), s.tls && r.isPassedThrough(name):
		case s.tls && r.clientOptions != "" && !slices.Contains(r.from.ForIngresses.MutualTLS, name):
			mutual = append(mutual, s.entrypoint)
		case !s.tls, s.entrypoint.TLS && !r.ownOptions && !r.redirects:
			plain = append(plain, s.entrypoint)
		case s.entrypoint.TLS && !r.ownOptions:
			inherited = append(inherited, s.entrypoint)
		default:
			secure = append(secure, s.entrypoint)
		}
	}
	r.addRouter(r.name+"/tls", secure, r.middlewares, &dynamic.RouterTLS{Options: r.options})
	r.addRouter(r.name+"/mtls", mutual, r.middlewares, &dynamic.RouterTLS{Options: r.clientOptions})
	r.addRouter(r.name+"/entrypoint-tls", inherited, r.middlewares, nil)
	middlewares := r.middlewares
	// keep the other middlewares: a request that reached a trusted proxy over HTTPS is not redirected
	if r.redirects && len(plain) > 0 {
		scheme := &dynamic.RedirectScheme{Scheme: "https", StatusCode: r.from.controller.RedirectStatus()}
		redirect := dynamic.Middleware{RedirectScheme: scheme}
		middlewares = append([]string{r.from.add("http.middlewares.https", "the provider", redirect)}, middlewares...)
	}
	r.addRouter(r.name, plain, middlewares, nil)
}

func (r *ingressRoute) isPassedThrough(entrypoint string) bool {
	h := r.from.hosts[r.host]
	return h != nil && slices.Contains(h.passedThrough, entrypoint)
}

// addRouter defines a router, unless it has no entrypoint.
func (r *ingressRoute) addRouter(name string, entrypoints []IngressEntrypoint, middlewares []string,
	tls *dynamic.RouterTLS) {
	if len(entrypoints) == 0 {
		return
	}
	i := r.from
	middlewares = slices.Concat(r.first, middlewares)
	router := &dynamic.Router{Rule: r.rule(), Service: r.service, Middlewares: middlewares, TLS: tls}
	if i.NoAccessLog {
		router.Extra = dynamic.Tree{"observability": dynamic.Tree{"accessLogs": false}}
	}
	if !slices.Equal(entrypoints, i.defaultEntrypoints()) || i.provider == NginxProvider {
		for _, e := range entrypoints {
			router.EntryPoints = append(router.EntryPoints, e.Name)
		}
	}
	if i.asTraefik { // Reconcile recognizes Traefik's priorities by ruleSyntax
		router.Priority, router.RuleSyntax = r.traefikPriority(), "v3"
	} else {
		i.rank(router, r.precedence(), r.host)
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
	// By length, an exact path loses to a slightly shorter prefix. Keep that only if the prefix may be protected.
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

// addBlockers keeps a protected route's requests from broader routes, on the sides where the route itself is not
// served. The requests get 404 there, or a redirect if they only lack TLS.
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
		x.deps.current = r.from.unit
		for _, pattern := range patterns {
			if x.asTraefik || hostPrecedence(r.host) <= hostPrecedence(pattern) { // or else its level is higher
				x.deps.write(belowFact.of(pattern))
			}
		}
		for _, s := range r.sides() {
			lower(lowest, r.host, s, level)
			for _, pattern := range patterns {
				lower(below, pattern, s, level)
			}
		}
	}
	for _, r := range x.routes {
		if (!r.protected && !r.from.tls) || r.condition != nil {
			continue
		}
		x.deps.current = r.from.unit
		if isPattern(r.host) {
			x.deps.read(belowFact.of(r.host))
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
		b.name, b.service, b.first, b.middlewares = "~blocked/"+r.name, x.reply("404"), nil, nil
		b.options, b.ownOptions = r.shared.tlsOptions, false
		b.redirects = slices.ContainsFunc(own, func(s side) bool { return s.tls })
		byEntrypoint := func(a, b side) int { return cmp.Compare(a.entrypoint.Name, b.entrypoint.Name) }
		b.addRouters(slices.SortedFunc(maps.Keys(exposed), byEntrypoint))
	}
}
