package exchange

import (
	"bytes"
	"slices"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/route"
)

// A request must pass the guards of every router that protects a path which the server might read in it. selectRouter
// finds these routers for the path that was routed, and rewritten.go for the path that middlewares have made of it.
// addGuards runs their guards after the request's own middlewares.

// Guard is one way in which a router restricts access.
type Guard struct {
	Name string
	// Middlewares apply the restriction to a request of another router. Without them, such a request is refused.
	Middlewares []*Middleware
	ByPath      bool // it decides by the path
	Redirects   bool // it sends clients to another path, so it does not apply to a path that a middleware has made
}

// debt is a list of guards that a request has yet to pass, with the path that they are to see.
type debt struct {
	path   []byte
	guards []Guard
	again  bool // the request's own router has these guards, but they have seen another path
}

// pathChecks is what addGuards needs. It is empty for most requests.
type pathChecks struct {
	owed    []debt
	origins []origin // matches after which middlewares may have rewritten the path
	text    []byte   // holds the hosts and paths of origins
	spelled []byte   // the client's path, while the middlewares see the reading in shown
	shown   []byte

	rewritten   bool // a built-in middleware has rewritten the path
	clientBytes int  // how many bytes at the end of the rewritten path the client may have chosen
}

// maxKeptText limits the memory that a reused exchange keeps.
const maxKeptText = 1 << 10

func (p *pathChecks) reset() {
	if cap(p.text) > maxKeptText {
		p.text = nil
	}
	clear(p.origins)
	*p = pathChecks{origins: p.origins[:0], text: p.text[:0]}
}

// keep returns a copy that is valid until reset.
func (p *pathChecks) keep(b []byte) []byte {
	p.text = append(p.text, b...)
	return slices.Clip(p.text[len(p.text)-len(b):])
}

// selectRouter returns the router that serves a request which has matched a route of the table. It returns a router
// with an error too.
func (x *Exchange) selectRouter(table *Table, matched *route.Route[*Router]) (*Router, error) {
	p, in := &x.chain.paths, x.request.routeInput(x.set)
	serving, others, err := table.Select(in, matched)
	if err != nil {
		return matched.Value, err
	}
	for _, o := range others {
		p.owed = append(p.owed, debt{path: bytes.Clone(o.Path), guards: o.Route.Value.Guards})
	}
	router := serving.Route.Value
	if router.IgnoresPath || len(router.Middlewares) == 0 || !table.Restricts(matched) {
		return router, nil
	}
	if serving.Route != matched { // its middlewares expect a path that its rule matches
		p.spelled, p.shown = bytes.Clone(in.Path), serving.Path
		err = x.request.replacePath(serving.Path)
	}
	p.origins = append(p.origins, origin{table, serving.Route, p.keep(in.Host), p.keep(serving.Path)})
	return router, err
}

var errForeignGuard error = &accesslog.Cause{
	Text: "a server may read the path as one that another router restricts, and weir cannot apply that restriction here",
	Hint: "request the path as that router's rule spells it",
}

// addGuards inserts the guards of other routers at the current position of the chain, once the request's final router and
// path are known. It reports whether it has inserted a middleware.
func (x *Exchange) addGuards() bool {
	p := &x.chain.paths
	if len(p.owed)+len(p.origins) == 0 || x.router.Below != nil {
		return false
	}
	defer p.reset()
	path := x.request.head.Path()
	for _, o := range p.origins {
		if bytes.Equal(path, o.path) {
			continue
		}
		if err := x.checkRewritten(o, path); err != nil {
			return x.insert(refusePathWith(err))
		}
	}
	if p.spelled != nil && bytes.Equal(path, p.shown) {
		path = p.spelled // the server gets the path as the client has spelled it
	} else if len(p.owed) == 0 {
		return false
	}
	return x.insert(append(x.router.foreignGuards(p.owed), showPath(bytes.Clone(path)))...)
}

// insert makes middlewares the next ones, for this request only, and returns true.
func (x *Exchange) insert(middlewares ...*Middleware) bool {
	with := *x.router
	with.Middlewares = slices.Insert(slices.Clone(with.Middlewares), x.chain.next, middlewares...)
	x.router = &with
	return true
}

// foreignGuards returns the middlewares of the guards that r lacks. Each guard sees the path that has selected its
// router.
func (r *Router) foreignGuards(owed []debt) (all []*Middleware) {
	passed := slices.Clip(r.Guards)
	for _, o := range owed {
		all = append(all, showPath(o.path))
		for _, g := range o.guards {
			if !o.again && hasGuard(passed, g.Name) {
				continue
			}
			if len(g.Middlewares) == 0 {
				return []*Middleware{refusePathWith(errForeignGuard)}
			}
			all, passed = append(all, g.Middlewares...), append(passed, g)
		}
	}
	return all
}

func hasGuard(guards []Guard, name string) bool {
	return slices.ContainsFunc(guards, func(g Guard) bool { return g.Name == name })
}

// showPath returns a middleware that sets the path as it is.
func showPath(path []byte) *Middleware {
	return &Middleware{Request: func(x *Exchange) Action {
		if err := x.request.replacePath(path); err != nil {
			return rejectPath(x, err)
		}
		return Next
	}}
}

func refusePathWith(err error) *Middleware {
	return &Middleware{Request: func(x *Exchange) Action { return rejectPath(x, err) }}
}
