package plan

import "github.com/weirlb/weir/server/internal/control"

// RouterEntrypoints maps each router to its entrypoints. It is built once per plan, because searching all entrypoints
// for each router takes quadratic time.
type RouterEntrypoints struct {
	TCP  map[string][]string // sorted names of entrypoints
	HTTP map[string]*HTTPRouterEntrypoints
}

// HTTPRouterEntrypoints lists the entrypoints of an HTTP router, with the settings that they add to the router.
type HTTPRouterEntrypoints struct {
	Entrypoints []string
	Middlewares []string
	TLS         bool
}

// RouterEntrypointsOf builds the index for a plan.
func RouterEntrypointsOf(p *Plan) *RouterEntrypoints {
	out := &RouterEntrypoints{TCP: make(map[string][]string), HTTP: make(map[string]*HTTPRouterEntrypoints)}
	for _, name := range control.SortedKeys(p.Entrypoints) {
		e := p.Entrypoints[name]
		for _, router := range e.Routers {
			out.TCP[router] = append(out.TCP[router], name)
		}
		out.addHTTPEntrypoint(name, e.httpRoutes())
	}
	return out
}

// addHTTPEntrypoint adds an entrypoint to its HTTP routers. If a router has several routes there, only the first
// counts.
func (p *RouterEntrypoints) addHTTPEntrypoint(entrypoint string, routes []HTTPRoute) {
	for _, r := range routes {
		w := p.HTTP[r.Router]
		if w == nil {
			w = new(HTTPRouterEntrypoints)
			p.HTTP[r.Router] = w
		}
		if n := len(w.Entrypoints); n > 0 && w.Entrypoints[n-1] == entrypoint {
			continue
		}
		w.Entrypoints = append(w.Entrypoints, entrypoint)
		w.Middlewares = r.Middlewares
		w.TLS = w.TLS || r.TLSKey != ""
		p.addHTTPEntrypoint(entrypoint, r.Below)
	}
}
