package sweep

import (
	"net/netip"
	"time"
)

// moveTimes has the time at which each virtual IP last came to this node or left it.
type moveTimes map[netip.Addr]time.Time

// updated returns the times after a change of presence.
func (m moveTimes) updated(before, after map[netip.Addr]Presence, now time.Time) moveTimes {
	next := make(moveTimes, len(after))
	for ip, presence := range after {
		next[ip] = m[ip]
		if old := before[ip]; old != 0 && min(old, Forwarding) != min(presence, Forwarding) {
			next[ip] = now
		}
	}
	return next
}

// AwaySince reports whether a virtual IP is on another node, or has moved since a time. Being Vacant is not enough: an
// address that is no longer configured stays vacant, even if it is now a static address of this host. Lock-free.
func (s *Sweeper) AwaySince(ip netip.Addr, since time.Time) bool {
	return s.Presence(ip) == Elsewhere || (*s.moves.Load())[ip].After(since)
}
