package discovery

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/miekg/dns"
)

// ErrNotFound means that a name server has answered that no such records. After any other error the result is
// unknown.
var ErrNotFound = errors.New("no such records")

// SRVRecord is an SRV record with the addresses of its target.
type SRVRecord struct {
	Target   string // without trailing dot
	Port     uint16
	Priority uint16
	Weight   uint16
	Addrs    []netip.Addr // sorted; empty if the target has none or they are unknown
}

// LookupSRV looks up SRV records and the addresses of their targets, once. They are sorted by priority, target and port.
// Addresses are not restricted, and a port may be 0.
func (r *Resolver) LookupSRV(ctx context.Context, name string) ([]SRVRecord, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	a, err := r.search(ctx, name, dns.TypeSRV, lookupOptions{})
	if err != nil {
		return nil, err
	}
	if a.outcome() == Empty {
		return nil, fmt.Errorf("SRV %s: %w", name, ErrNotFound)
	}
	cache := newAddressCache(Both, r.limits(), 0)
	r.resolveTargets(ctx, cache, a, a.targets(), lookupOptions{})
	services := make([]SRVRecord, len(a.services))
	for i, s := range a.services {
		services[i] = SRVRecord{shown(s.target), s.port, s.priority, s.weight, cache.addresses(s.target, time.Now())}
	}
	return services, ctx.Err()
}

// LookupHost looks up the IPv4 and IPv6 addresses of a name, once. If only one family is answered, it returns those
// addresses.
func (r *Resolver) LookupHost(ctx context.Context, name string) ([]netip.Addr, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	cache := newAddressCache(Both, r.limits(), 0)
	r.addressesOfHost(ctx, cache, name, lookupOptions{})
	target := dns.CanonicalName(name)
	if addrs := cache.addresses(target, time.Now()); len(addrs) > 0 {
		return addrs, nil
	}
	if _, err := cache.problem([]string{target}); err != nil {
		return nil, err
	}
	return nil, fmt.Errorf("addresses of %s: %w", name, ErrNotFound)
}
