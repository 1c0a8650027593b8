package loadbalancer

import (
	"maps"
	"net/netip"
	"sync"
	"time"
)

// reuseDelay is how long a released address stays reserved, so that its clients do not reach another Service.
const reuseDelay = 30 * time.Second

// reservation names the last Service that had an address, or that a write may have given it to.
type reservation struct {
	namespace, name string
	until           time.Time // zero while a status has the address
}

// reservations is safe for concurrent use. Every process keeps them, so they survive a change of the leader.
type reservations struct {
	mu     sync.Mutex
	byAddr map[netip.Addr]reservation
}

// observe records the addresses that are in use, and starts the delay for the others.
func (r *reservations) observe(services []*service, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for ip, last := range r.byAddr {
		if last.until.IsZero() {
			last.until = now.Add(reuseDelay)
			r.byAddr[ip] = last
		}
	}
	for _, s := range services {
		r.put(s, s.addresses(), time.Time{})
	}
}

// reserve precedes a write, which may take effect even if it times out.
func (r *reservations) reserve(s *service, addrs []netip.Addr, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.put(s, addrs, now.Add(passTimeout+reuseDelay))
}

func (r *reservations) put(s *service, addrs []netip.Addr, until time.Time) {
	if r.byAddr == nil {
		r.byAddr = make(map[netip.Addr]reservation)
	}
	for _, ip := range addrs {
		r.byAddr[ip] = reservation{s.Metadata.Namespace, s.Metadata.Name, until}
	}
}

// current returns a copy of the reservations that have not expired.
func (r *reservations) current(now time.Time) map[netip.Addr]reservation {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.byAddr, func(_ netip.Addr, last reservation) bool {
		return !last.until.IsZero() && now.After(last.until)
	})
	return maps.Clone(r.byAddr)
}
