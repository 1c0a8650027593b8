package plan

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"weak"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/provider/sorted"
	"github.com/weirlb/weir/server/internal/claims"
	"github.com/weirlb/weir/server/internal/control"
)

// patcher derives a plan from another. Each of its methods patches one part.
type patcher struct {
	base, next *Plan
	old, now   *Plan          // of the excerpts
	cfg        *config.Config // the new excerpt
	paths      []string
	scope      Scope
	replaced   []string // the entrypoints that were taken from the new excerpt as a whole
}

// Patch returns a copy of the plan in which the objects at the sorted paths are replaced. old and now are the plans
// of two excerpts (see config.Config.Excerpt) with the previous and the new versions of these objects, and cfg is the
// second excerpt. The paths must include every object that depends on one of the objects. If the change has effects
// that the excerpts do not show, Patch returns an error with the reason.
func (p *Plan) Patch(paths []string, old, now *Plan, cfg *config.Config) (*Plan, error) {
	next := *p
	next.Entrypoints = maps.Clone(p.Entrypoints)
	x := &patcher{base: p, next: &next, old: old, now: now, cfg: cfg, paths: paths, scope: scopeOf(paths, old, now)}
	if err := x.patch(); err != nil {
		return nil, err
	}
	next.origin = patchOrigin{weak.Make(p), x.scope}
	return &next, nil
}

func (x *patcher) patch() error {
	if !slices.Equal(x.old.Missing, x.now.Missing) {
		return errors.New("the change affects an object that the files refer to")
	}
	if err := x.warnings(); err != nil {
		return err
	}
	x.interference()
	if !x.http() {
		return errors.New("the changed HTTP objects affect other objects")
	}
	if err := x.streams(TCP, &x.scope.TCP); err != nil {
		return err
	}
	if err := x.streams(UDP, &x.scope.UDP); err != nil {
		return err
	}
	for name := range x.base.Entrypoints {
		if err := x.entrypoint(name); err != nil {
			return fmt.Errorf("entrypoint %s: %w", name, err)
		}
	}
	if !x.tls() {
		return errors.New("TLS options change while they are in use")
	}
	if err := x.certificates(); err != nil {
		return err
	}
	if !patchShared(&x.next.Resolvers, x.old.Resolvers, x.now.Resolvers, x.next.usesResolver) {
		return errors.New("a DNS resolver changes while it is in use")
	}
	return nil
}

// warnings replaces the warnings about the patched objects.
func (x *patcher) warnings() error {
	old, now := x.old.objectWarnings(), x.now.objectWarnings()
	removed, added := withoutWarnings(old, now), withoutWarnings(now, old)
	for _, w := range slices.Concat(removed, added) {
		if !Within(x.paths, w.Path) {
			return errors.New("the change adds or removes a warning about other objects")
		}
	}
	kept := withoutWarnings(x.base.Warnings, removed)
	if len(kept)+len(removed) != len(x.base.Warnings) {
		return errors.New("the warnings about the changed objects depend on other objects")
	}
	x.next.Warnings = append(kept, added...)
	return nil
}

// http patches the HTTP objects, and reports whether that was possible.
func (x *patcher) http() bool {
	s, next := &x.scope.HTTP, &x.next.HTTP
	old, now := x.old.HTTP, x.now.HTTP
	if s.empty() {
		return true
	}
	return patchMap(&next.Routers, old.Routers, now.Routers, s.Routers) &&
		patchMap(&next.Middlewares, old.Middlewares, now.Middlewares, s.Middlewares) &&
		patchMap(&next.Services, old.Services, now.Services, s.Services) &&
		sameContext(next.Middlewares, old.Middlewares, now.Middlewares, s.Middlewares) &&
		patchShared(&next.Services, omit(old.Services, s.Services), omit(now.Services, s.Services),
			func(name string) bool { return x.next.needsService(HTTP.Key(name)) })
}

// streams patches the TCP or the UDP objects.
func (x *patcher) streams(protocol Protocol, s *Objects) error {
	if s.empty() {
		return nil
	}
	next := x.next
	old, now := x.old, x.now
	services, middlewares := protocol.keys(s.Services), protocol.keys(s.Middlewares)
	hashesPorts := func(s Service) bool {
		return s.Pool != nil && len(s.Pool.Endpoints) > 0 && s.Pool.Options.Strategy.Hashes()
	}
	if anyValue(pick(old.Services, services), hashesPorts) || anyValue(pick(now.Services, services), hashesPorts) {
		return errors.New("a changed service hashes clients to servers that other services may list") // see ignorePortsOfRelated
	}
	context := func(p *Plan) map[ServiceKey]Service {
		others := omit(p.Services, services)
		maps.DeleteFunc(others, func(key ServiceKey, _ Service) bool { return key.Protocol != protocol })
		return others
	}
	var ok bool
	if protocol == TCP {
		ok = patchMap(&next.Routers, old.Routers, now.Routers, s.Routers)
	} else {
		ok = patchMap(&next.UDPRouters, old.UDPRouters, now.UDPRouters, s.Routers) &&
			control.Equal(next.UDPRouters, now.UDPRouters)
	}
	if !ok {
		return fmt.Errorf("the changed %s routers affect other routers", protocol)
	}
	ok = patchMap(&next.Middlewares, old.Middlewares, now.Middlewares, middlewares) &&
		sameContext(next.Middlewares, old.Middlewares, now.Middlewares, middlewares) &&
		patchMap(&next.Services, old.Services, now.Services, services) &&
		patchShared(&next.Services, context(old), context(now), next.needsService)
	if !ok {
		return fmt.Errorf("the changed %s services or middlewares affect other objects", protocol)
	}
	return nil
}

// certificates patches the certificates, the claims and the routers' requests for certificates.
func (x *patcher) certificates() error {
	s := &x.next.sources
	old, now := x.inScope(x.old.sources), x.inScope(x.now.sources)
	sameCertificate := func(a, b *configuredCertificate) bool { return a.at == b.at && control.Equal(a.plan, b.plan) }
	if !slices.EqualFunc(old.configured, now.configured, sameCertificate) || !control.Equal(old.claims, now.claims) ||
		!control.Equal(old.requests, now.requests) {
		s.configured = sorted.Patch(s.configured, old.configured, now.configured, compareCertificates)
		s.claims = sorted.Patch(s.claims, old.claims, now.claims, claims.Compare)
		s.requests = sorted.Patch(s.requests, old.requests, now.requests, compareRequests)
		x.next.chooseCertificates(x.cfg)
	}
	// Package config warns about TLS without any certificate only if it sees the whole configuration.
	terminates := func(key string) bool { return key != "" }
	switch {
	case len(s.configured) > 0:
		return nil
	case len(old.configured) > 0:
		return errors.New("the last certificate is removed")
	case x.now.hasTLSRouter(terminates) && !x.base.hasTLSRouter(terminates):
		return errors.New("the first TLS router is added, and there is no certificate")
	}
	return nil
}

// inScope returns the sources that belong to the patched objects.
func (x *patcher) inScope(s certificateSources) certificateSources {
	return certificateSources{
		configured: withPaths(s.configured, x.paths, func(c *configuredCertificate) string { return c.at }),
		claims:     withPaths(s.claims, x.paths, func(c claims.Claim) string { return "tls.claims." + c.Name }),
		requests:   withPaths(s.requests, x.paths, func(r *certificateRequest) string { return blocked(r.at) }),
	}
}

func withPaths[T any](list []T, paths []string, pathOf func(T) string) []T {
	return slices.DeleteFunc(slices.Clone(list), func(e T) bool { return !contains(paths, pathOf(e)) })
}

// needsService reports whether a service has to stay. A built-in service exists only while something refers to it.
func (p *Plan) needsService(key ServiceKey) bool {
	switch {
	case objectid.Named(key.Name).Provider() != objectid.Internal,
		anyValue(p.Routers, func(r Router) bool { return r.Service == key }),
		anyValue(p.UDPRouters, func(r UDPRouter) bool { return r.Service == key }):
		return true
	case key.Protocol != HTTP:
		return anyValue(p.Services, func(s Service) bool { return slices.Contains(s.Children(), key.Name) })
	}
	return anyValue(p.HTTP.Routers, func(r HTTPRouter) bool { return r.Service == key.Name }) ||
		anyValue(p.HTTP.Services, func(s HTTPService) bool { return slices.Contains(s.Children(), key.Name) }) ||
		anyValue(p.HTTP.Middlewares, func(m HTTPMiddleware) bool {
			return m.Config.Errors != nil && m.Config.Errors.Service == key.Name
		})
}

func (p *Plan) usesResolver(name string) bool {
	uses := func(pool *Pool) bool {
		return pool != nil && slices.ContainsFunc(pool.Sources, func(s Source) bool { return s.Resolver == name })
	}
	return anyValue(p.Services, func(s Service) bool { return uses(s.Pool) }) ||
		anyValue(p.HTTP.Services, func(s HTTPService) bool { return uses(s.Pool) })
}
