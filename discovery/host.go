package discovery

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"github.com/miekg/dns"

	"github.com/weirlb/weir/upstream"
)

// HostOptions says which host name to look up.
type HostOptions struct {
	Name   string // absolute, unless the resolver uses a search list
	Port   uint16 // of all its addresses
	Family Family

	HoldObsolete, HoldEmpty, MaxStale time.Duration // as in SRVOptions
	AllowLoopback                     bool          // as in SRVOptions
}

// NewHost returns a provider for the addresses of a host name. All have weight 1 and priority 0.
func NewHost(r *Resolver, o HostOptions) (Provider, error) {
	l, err := newHostLookup(r, o)
	if err != nil {
		return nil, err
	}
	hold := newHold(r, o.HoldObsolete, o.HoldEmpty, o.MaxStale)
	return newRefresher(newEndpointHold("dns "+o.Name, hold), distrustFallbacks(r, l.look)), nil
}

// OwnHost returns what NewHost finds without DNS (see ResolverOptions.System); nil for all other names.
func (r *Resolver) OwnHost(o HostOptions) []upstream.Endpoint {
	l, err := newHostLookup(r, o)
	own := r.ownAddresses(o.Name)
	if err != nil || len(own) == 0 {
		return nil
	}
	l.cache.storeLocal(dns.CanonicalName(o.Name), own, time.Now())
	return l.conclude(hostAnswer{local: true}, lookupOptions{}, time.Now()).set
}

func newHostLookup(r *Resolver, o HostOptions) (*hostLookup, error) {
	if err := checkName(o.Name); err != nil {
		return nil, err
	}
	if o.Port == 0 {
		return nil, errors.New("the port is missing")
	}
	return &hostLookup{
		resolver: r,
		name:     o.Name,
		port:     o.Port,
		cache:    newAddressCache(o.Family, r.limits(), o.MaxStale),
		policy:   policy{loopback: o.AllowLoopback || r.allowsLoopback()},
	}, nil
}

// hostLookup looks up the addresses of one host name.
type hostLookup struct {
	resolver *Resolver
	name     string
	port     uint16
	cache    *addressCache
	policy   policy
	routes   knownRoutes
}

func (l *hostLookup) look(ctx context.Context, how lookupOptions) lookupResult {
	by := l.resolver.addressesOfHost(ctx, l.cache, l.name, how)
	return l.conclude(by, how, time.Now())
}

// hostAnswer tells where the addresses of a host come from.
type hostAnswer struct {
	server netip.AddrPort // the last server that answered that there are none
	local  bool           // from this machine, not from DNS
}

// addressesOfHost looks up a configured name and stores its addresses in the cache. With a search list it uses the first
// candidate that has any address, because families of different hosts must not be mixed.
func (r *Resolver) addressesOfHost(ctx context.Context, b *addressCache, name string, how lookupOptions) hostAnswer {
	target := dns.CanonicalName(name)
	if own := r.ownAddresses(name); len(own) > 0 {
		b.storeLocal(target, own, time.Now())
		return hostAnswer{local: true}
	}
	names, err := r.candidates(name)
	if err != nil {
		for _, f := range b.family.families() {
			b.fail(addressKey{target, f}, err)
		}
		return hostAnswer{}
	}
	var unclear *candidate
	for _, n := range names {
		c := r.addressesOfCandidate(ctx, n, b, how)
		switch {
		case len(c.cache.addresses(n, time.Now())) > 0:
			b.resolvedAs = n
		case c.cache.denied(n):
			if n != names[len(names)-1] {
				continue
			}
			if unclear != nil {
				c = *unclear // the first candidate may exist, so the result stays unknown
			}
		case r.options.System && n != b.resolvedAs && c.cache.refused(n) && n != names[len(names)-1]:
			unclear = &c
			continue
		}
		b.adopt(target, c)
		return hostAnswer{server: c.server}
	}
	return hostAnswer{}
}

// candidate is a name from the search list, with its addresses.
type candidate struct {
	name   string
	cache  *addressCache
	server netip.AddrPort // the last server that answered that there are none
}

func (r *Resolver) addressesOfCandidate(ctx context.Context, name string, b *addressCache, how lookupOptions) candidate {
	c := candidate{name: name, cache: newAddressCache(b.family, b.limits, 0)}
	targets := []string{name}
	denials := make(chan netip.AddrPort, len(b.family.families()))
	due := c.cache.due(targets, true, time.Now())
	queryAddresses(ctx, c.cache, targets, due, how.parallel(), func(ctx context.Context, key addressKey) (answer, error) {
		a, err := r.ask(ctx, key.question(), how)
		if err == nil && a.outcome() == Empty {
			denials <- a.server
		}
		return a, err
	})
	for len(denials) > 0 {
		c.server = <-denials
	}
	return c
}

func (l *hostLookup) conclude(by hostAnswer, how lookupOptions, now time.Time) lookupResult {
	targets := []string{dns.CanonicalName(l.name)}
	var set []upstream.Endpoint
	p := l.policy
	p.loopback = p.loopback || by.local
	allowed, refused := p.allow(l.cache.addresses(targets[0], now), l.port)
	for _, addr := range reachable(allowed, l.routes.next(l.resolver.hasRoute, now)) {
		set = append(set, upstream.Endpoint{Addr: netip.AddrPortFrom(addr, l.port), Weight: 1, Name: shown(targets[0])})
	}
	unknown, problem := l.cache.problem(targets)
	err := joinErrors(refused, problem)
	switch {
	case l.cache.unanswered(targets[0]):
		return failed(problem)
	case len(set) > 0:
		Sort(set)
		return lookupResult{
			outcome: OK, set: set, unknown: unknown, ttl: l.cache.ttl(targets, maxTime, now), server: by.server,
			reliable: by.local || how.reliable || l.resolver.options.Transport != UDP, err: err,
			gaps: l.cache.gaps(targets, now),
		}
	case err != nil:
		return failed(joinErrors(errNoTarget, err))
	default:
		return lookupResult{outcome: Empty, ttl: l.cache.denialTTL(targets[0]), server: by.server}
	}
}
