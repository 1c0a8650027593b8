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
	if o.splitsSegment(in, base, path[len(base):]) {
		return errForeignGuard
	}
	if !route.EveryReading(path, func(read []byte) bool {
		if r := o.match(in, read); r != nil && x.router.lacksGuardOf(r) && x.reaches(o, in, r, base, path) {
			p.owed = append(p.owed, reading{Path: bytes.Clone(read), Route: r})
		}
		return true
	}) {
		return errForeignGuard
	}
	return nil
}

// match returns the route of the request with another path, or nil.
func (o origin) match(in *route.Request, path []byte) *route.Route[*Router] {
	in.Path = path
	r, _ := o.table.Match(in)
	return r
}

// splitsSegment reports whether a rewrite has made a restricted path by cutting inside a segment. Without /app, /appadmin
// is the same as /app/admin, which may have its own router.
func (o origin) splitsSegment(in *route.Request, base, rest []byte) bool {
	removed, kept := bytes.CutSuffix(o.path, rest)
	slash := []byte("/")
	if !kept || len(rest) == 0 || rest[0] == '/' || !bytes.HasSuffix(base, slash) || bytes.HasSuffix(removed, slash) {
		return false
	}
	r := o.match(in, slices.Concat(removed, slash, rest))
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
	protected := r.Value
	if protected.Serverless && around != nil { // it hides a part of another router's servers
		protected = around.Value
	}
	if !x.router.Service.sharesServer(protected.Service) {
		return false
	}
	named, kept := bytes.CutSuffix(path, o.path[o.table.LiteralPrefix(o.route, o.path):])
	return !kept || len(named) <= len(base) || o.match(in, named) != r
}

func (r *Router) lacksGuardOf(other *route.Route[*Router]) bool {
	return slices.ContainsFunc(other.Guards, func(name string) bool { return !hasGuard(r.Guards, name) })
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
