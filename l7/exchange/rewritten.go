package exchange

import (
	"bytes"
	"slices"

	"github.com/weirlb/weir/l7/route"
	"github.com/weirlb/weir/upstream"
)

// origin is a request as a table has routed it.
type origin struct {
	table      *Table
	route      *route.Route[*Router]
	host, path []byte
}

// RewritePath is SetPath for built-in middlewares. base comes from the configuration, and rest from the client. It
// refuses a dot segment in rest, with which /static../x would leave the base.
func RewritePath(x *Exchange, base string, rest []byte) Action {
	joint := append(append(x.worker.scratch(), base[max(len(base)-1, 0):]...), rest...)
	hasDots := route.HasDotSegment(joint)
	x.worker.keepScratch(joint)
	if hasDots {
		return rejectPath(x, route.ErrTraversal)
	}
	NoteRewrite(x, rest)
	return x.SetPath(base, rest)
}

// NoteRewrite records that the path is about to be replaced by a configured base followed by rest. For built-in
// middlewares.
func NoteRewrite(x *Exchange, rest []byte) {
	p := &x.chain.paths
	if !p.rewritten || len(rest) < p.clientBytes || !bytes.HasSuffix(x.Head().Path(), rest) {
		p.rewritten, p.clientBytes = true, len(rest)
	}
}

// checkRewritten finds the routers that protect the path which middlewares have made of o.path.
func (x *Exchange) checkRewritten(o origin, path []byte) error {
	if route.HasDotSegment(path) { // only with RawPaths
		return route.ErrTraversal
	}
	p, in := &x.chain.paths, x.request.routeInput(x.set)
	in.Host = o.host
	base := path[:1]
	if p.rewritten {
		base = path[:max(len(path)-p.clientBytes, 1)]
	}
	if whole := o.withoutSplit(base, path[len(base):]); whole != nil {
		if o.isRestricted(in, whole) {
			return errForeignGuard
		}
		byPath := slices.DeleteFunc(slices.Clone(o.route.Value.Guards), func(g Guard) bool {
			return !g.ByPath || g.Redirects || len(g.Middlewares) == 0 // the others have seen the rewritten path
		})
		if len(byPath) > 0 {
			p.owed = append(p.owed, debt{path: whole, guards: byPath, again: true})
		}
	}
	if len(base) < len(path) && path[len(base)] == '/' {
		base = path[:len(base)+1]
	}
	lacks := func(g Guard) bool { return !g.Redirects && !hasGuard(x.router.Guards, g.Name) }
	if !route.EveryReading(path, func(read []byte) bool {
		r := o.match(in, read)
		if r != nil && slices.ContainsFunc(r.Value.Guards, lacks) && x.reaches(o, in, r, base, path) {
			guards := slices.DeleteFunc(slices.Clone(r.Value.Guards), func(g Guard) bool { return g.Redirects })
			p.owed = append(p.owed, debt{path: bytes.Clone(read), guards: guards})
		}
		return true
	}) {
		return route.ErrManyReadings
	}
	return nil
}

// match returns the route of the request with another path, or nil.
func (o origin) match(in *route.Request, path []byte) *route.Route[*Router] {
	in.Path = path
	r, _ := o.table.Match(in)
	return r
}

// withoutSplit returns the usual spelling of a path that a rewrite has cut inside a segment, or else nil. Without /app,
// /appadmin is the same as /app/admin.
func (o origin) withoutSplit(base, rest []byte) []byte {
	removed, kept := bytes.CutSuffix(o.path, rest)
	slash := []byte("/")
	if !kept || len(rest) == 0 || rest[0] == '/' || !bytes.HasSuffix(base, slash) || bytes.HasSuffix(removed, slash) {
		return nil
	}
	return slices.Concat(removed, slash, rest)
}

// isRestricted reports whether a more specific route restricts a path, or the rule of o excludes it.
func (o origin) isRestricted(in *route.Request, path []byte) bool {
	r := o.match(in, path)
	if r == nil || o.route.Precedes(r) {
		return o.route.ExcludesPaths() && (r == nil || !o.route.Covers(r))
	}
	if !o.route.Covers(r) {
		return true
	}
	serving, _, err := o.table.Select(in, r)
	return err != nil || !o.route.Covers(serving.Route)
}

// reaches reports whether the client has steered the rewritten path, which selects r, to what r protects. It has not if the
// configuration already leads there, as a rewrite of /health to /internal/health does, or if r has other servers.
func (x *Exchange) reaches(o origin, in *route.Request, r *route.Route[*Router], base, path []byte) bool {
	if r == o.route || r == o.match(in, base) {
		return false
	}
	below := append(append(x.worker.scratch(), base...), '~') // stands for the paths that no rule names
	around := o.match(in, below)
	x.worker.keepScratch(below)
	if r == around {
		return false
	}
	protected := r
	if r.Value.Serverless {
		protected = around // r hides a part of that router's servers. Without such a router, these can be any.
	}
	if protected != nil && !x.router.Service.sharesServer(protected.Value.Service) {
		return false
	}
	named, kept := bytes.CutSuffix(path, o.path[o.table.LiteralPrefix(o.route, o.path):])
	return !kept || len(named) <= len(base) || o.match(in, named) != r
}

// sharesServer reports whether two services can send a path to the same place. Either may be nil.
func (v *Service) sharesServer(other *Service) bool {
	return v == other || v.anyLoadBalancer(maxDepth, func(a *LoadBalancer) bool {
		return other.anyLoadBalancer(maxDepth, func(b *LoadBalancer) bool {
			return slices.ContainsFunc(a.Pool.Backends(), func(server *upstream.Backend) bool {
				same := b.Pool.Find(server.ID())
				return same != nil && a.basePath(server) == b.basePath(same)
			})
		})
	})
}

// anyLoadBalancer reports whether test holds for a load balancer with a pool, at most depth levels below the service.
// It does if the services are nested more deeply, which happens only during a reload.
func (v *Service) anyLoadBalancer(depth int, test func(*LoadBalancer) bool) bool {
	if v == nil || depth == 0 {
		return v != nil
	}
	inChild := func(c Child) bool { return c.Service.anyLoadBalancer(depth-1, test) }
	switch t := (*v.target.Load()).(type) {
	case *LoadBalancer:
		return t.Pool != nil && test(t)
	case *Weighted:
		return slices.ContainsFunc(t.children, inChild)
	case *HighestRandomWeight:
		return slices.ContainsFunc(t.children, inChild)
	case *Failover:
		return inChild(Child{Service: t.Main}) || inChild(Child{Service: t.Fallback})
	case *Mirror:
		return inChild(Child{Service: t.Main})
	}
	return false
}
