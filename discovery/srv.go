package discovery

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/miekg/dns"
)

// DefaultHold is the default time after which unconfirmed answers are believed that endpoints are gone.
const DefaultHold = 30 * time.Second

// SRVOptions says which service to look up.
type SRVOptions struct {
	Name   string // e.g. _postgres._tcp.orders.internal; absolute, unless the resolver uses a search list
	Family Family

	HoldObsolete time.Duration // how long an endpoint that is missing in an answer stays in use; 0 = not at all
	HoldEmpty    time.Duration // how long endpoints stay while all responses have no records; default 30 s
	MaxStale     time.Duration // how long the last endpoints stay in use while lookups fail; 0 = no limit

	// AllowLoopback accepts loopback addresses. They are always accepted if the resolver's name servers are all configured
	// explicitly, on loopback, and not on port 53 or 853: a private zone for development.
	AllowLoopback bool

	// UseHosts takes the addresses of targets from the resolver's hosts file, except for loopback addresses.
	UseHosts bool
	// TrySearch tries the search list of resolv.conf if Name has no records, and then keeps the first name that has any.
	// It has no effect if the resolver has its own name servers, or always uses the search list.
	TrySearch bool
}

// NewSRV returns a provider for the targets of SRV records (RFC 2782). The record's priority is the endpoint's priority;
// its weight is divided among the addresses of the target. It returns an error only for an invalid name.
func NewSRV(r *Resolver, o SRVOptions) (Provider, error) {
	if err := checkName(o.Name); err != nil {
		return nil, err
	}
	l := &srvLookup{
		resolver:  r,
		name:      o.Name,
		cache:     newAddressCache(o.Family, r.limits(), o.MaxStale),
		policy:    policy{loopback: o.AllowLoopback || r.allowsLoopback()},
		useHosts:  o.UseHosts,
		trySearch: o.TrySearch && len(r.options.Nameservers) == 0 && !r.options.Search && !r.options.System,
	}
	hold := newHold(r, o.HoldObsolete, o.HoldEmpty, o.MaxStale)
	return newRefresher(newEndpointHold("dnsSRV "+o.Name, hold), distrustFallbacks(r, l.look)), nil
}

func newHold(r *Resolver, obsolete, empty, maxStale time.Duration) holdOptions {
	if empty <= 0 {
		empty = DefaultHold
	}
	return holdOptions{limits: r.limits(), obsolete: obsolete, empty: empty, maxStale: maxStale}
}

// srvLookup looks up the SRV records of one name and the addresses of their targets.
type srvLookup struct {
	resolver  *Resolver
	name      string
	cache     *addressCache
	policy    policy
	routes    knownRoutes
	useHosts  bool
	trySearch bool // until records are found
}

func (l *srvLookup) look(ctx context.Context, how lookupOptions) lookupResult {
	a, err := l.records(ctx, how)
	if err != nil {
		return failed(err)
	}
	if a.outcome() == Empty {
		return lookupResult{outcome: Empty, ttl: a.ttl, server: a.server}
	}
	targets := a.targets()
	keepAfter := time.Now()
	if !a.reliable { // the other targets may still exist
		keepAfter = keepAfter.Add(-2 * maxAbsentAge)
	}
	l.cache.retain(targets, keepAfter)
	local := l.localTargets(targets)
	remote := slices.DeleteFunc(slices.Clone(targets), func(target string) bool { return local[target] != nil })
	l.resolver.resolveTargets(ctx, l.cache, a, remote, how)
	for target, addrs := range local {
		l.cache.storeLocal(target, addrs, time.Now())
	}
	return l.conclude(a, targets, how, time.Now())
}

// records looks up the SRV records. Once a name has had records, a name in another domain cannot replace it.
func (l *srvLookup) records(ctx context.Context, how lookupOptions) (answer, error) {
	a, err := l.resolver.search(ctx, l.name, dns.TypeSRV, how)
	if a.outcome() == OK {
		l.trySearch = false
	}
	if !l.trySearch || (err != nil && !isRcode(err)) {
		return a, err
	}
	conf, confErr := l.resolver.searchList()
	if confErr != nil {
		return a, err
	}
	for _, name := range conf.NameList(l.name) {
		if name == dns.Fqdn(l.name) || checkName(name) != nil {
			continue
		}
		found, failure := l.resolver.ask(ctx, question{dns.CanonicalName(name), dns.TypeSRV}, how)
		switch {
		case found.outcome() == OK:
			l.name, l.trySearch = name, false
			return found, nil
		case failure == nil:
			a.ttl = min(a.ttl, found.ttl)
		case !errors.Is(failure, rcodeError(dns.RcodeRefused)): // this name may exist
			return answer{}, joinErrors(err, failure)
		}
	}
	return a, err
}

// localTargets returns the addresses of the targets in the hosts file. It ignores loopback addresses: Debian maps the
// host's own name to one, and a foreign zone must not select one.
func (l *srvLookup) localTargets(targets []string) map[string][]netip.Addr {
	if !l.useHosts {
		return nil
	}
	local := make(map[string][]netip.Addr)
	for _, target := range targets {
		for _, addr := range l.resolver.localAddresses(target) {
			if !addr.IsLoopback() {
				local[target] = append(local[target], addr)
			}
		}
	}
	return local
}

var errNoTarget = errors.New("no usable target")

// conclude combines the records and the cached addresses to a result.
func (l *srvLookup) conclude(a answer, targets []string, how lookupOptions, now time.Time) lookupResult {
	addrs := make(map[string][]netip.Addr, len(targets))
	var unresolved []string
	for _, target := range targets {
		addrs[target] = l.cache.addresses(target, now)
		if l.cache.unresolved(target, now) {
			unresolved = append(unresolved, target)
		}
	}
	keepReachable(addrs, l.routes.next(l.resolver.hasRoute, now))
	set, refused := srvSet(a.services, func(target string) []netip.Addr { return addrs[target] }, l.policy)
	unknown, problem := l.cache.problem(targets)
	f := lookupResult{
		outcome: OK, set: set, unknown: unknown, ttl: l.cache.ttl(targets, a.ttl, now), server: a.server,
		reliable: how.reliable || (a.reliable && len(l.cache.shrunk(targets)) == 0),
		err:      joinErrors(refused, problem), unresolved: describeUnresolved(unresolved, l.cache.family),
	}
	if len(set) > 0 {
		f.gaps = l.cache.gaps(targets, now)
		return f
	}
	if f.err != nil {
		return failed(joinErrors(errNoTarget, f.err, f.unresolved))
	}
	f.outcome = Empty // no target has an address
	return f
}
