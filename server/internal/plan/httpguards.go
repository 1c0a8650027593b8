package plan

import "slices"

const noop = "noop@internal"

// Guard is one way in which an HTTP route restricts access. Equal names mean equal restrictions.
type Guard struct {
	Name string
	// First and End delimit the middlewares of the route that apply the restriction to requests of other routers. The range is
	// empty if that is impossible.
	First, End int
	Serverless bool // the route responds with an error itself, or has restricted child routers
	ByPath     bool // see exchange.Guard
	Redirects  bool // likewise
}

// Guards are the restrictions of a route.
type Guards []Guard

// Names returns the names of the guards.
func (all Guards) Names() (names []string) {
	for _, g := range all {
		names = append(names, g.Name)
	}
	return names
}

// GuardsOf returns the restrictions of a route.
func (p *Plan) GuardsOf(r HTTPRoute) (all Guards) {
	rewritten := false
	for i := 0; i < len(r.Middlewares); {
		m := p.HTTP.Middlewares[r.Middlewares[i]]
		g := Guard{Name: "middleware " + r.Middlewares[i], First: i, End: i + 1, Redirects: m.OnlyRedirects()}
		if m.Config.AnyOf != nil {
			g.End = min(g.End+len(m.Config.AnyOf.Middlewares), len(r.Middlewares))
		}
		needsRewrite := false // it decides by a path that only this route makes
		for ; i < g.End; i++ {
			member := p.HTTP.Middlewares[r.Middlewares[i]]
			rewritten = rewritten || member.Rewrites()
			g.ByPath = g.ByPath || !member.IgnoresPath()
			needsRewrite = needsRewrite || (rewritten && !member.IgnoresPath())
		}
		if needsRewrite {
			g.End = g.First
		}
		if m.Restricts() {
			all = append(all, g)
		}
	}
	if p.TLS[r.TLSKey].RequiresClientCert() {
		all = append(all, Guard{Name: "TLS options " + r.TLSKey})
	}
	service := p.HTTP.Routers[r.Router].Service
	own := len(all)
	switch {
	case service == unavailable || p.HTTP.Services[service].refuses():
		// The service of a router that redirects is only a placeholder.
		redirects := slices.ContainsFunc(all, func(g Guard) bool { return g.Redirects })
		all = append(all, Guard{Name: "service " + service, Serverless: true, Redirects: redirects && service == noop})
	case slices.ContainsFunc(r.Children, func(child HTTPRoute) bool { return len(p.GuardsOf(child)) > own }):
		all = append(all, Guard{Name: "children of " + r.Router, Serverless: true})
	}
	return all
}

// refuses reports whether the service responds to every request with an error.
func (s HTTPService) refuses() bool { return s.Reply != nil && s.Reply.Status >= 400 }
