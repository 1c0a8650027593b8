// Package ipset looks up addresses in sets of networks.
//
// It hides the generic types of its library behind interfaces, and its constructors are never inlined. Otherwise the
// compiler would compile the library again in every package that can reach a set.
package ipset

import (
	"iter"
	"net/netip"
	"time"

	"github.com/gaissmai/bart"
)

// Set is an immutable set of networks.
type Set interface {
	// Contains reports whether a network contains the address. IPv4-mapped addresses must be unmapped first.
	Contains(netip.Addr) bool
}

// New returns the set of the given networks.
//
//go:noinline
func New(networks []netip.Prefix) Set {
	set := new(bart.Lite)
	for _, p := range networks {
		set.Insert(p)
	}
	return set
}

// Expiring is an immutable set of networks that each have an expiry time.
type Expiring interface {
	// Contains reports whether an unexpired network contains the address.
	Contains(addr netip.Addr, now time.Time) bool
}

// NewExpiring returns the set of the given networks. If a network is repeated, its latest expiry applies.
//
//go:noinline
func NewExpiring(networks iter.Seq2[netip.Prefix, time.Time]) Expiring {
	set := new(expiring)
	for p, expiry := range networks {
		if other, _ := set.table.Get(p); expiry.After(other) {
			set.table.Insert(p, expiry)
		}
	}
	return set
}

type expiring struct{ table bart.Table[time.Time] }

func (s *expiring) Contains(addr netip.Addr, now time.Time) bool {
	for p := netip.PrefixFrom(addr, addr.BitLen()); p.IsValid(); {
		match, expiry, ok := s.table.LookupPrefixLPM(p)
		if !ok || now.Before(expiry) {
			return ok
		}
		p = netip.PrefixFrom(addr, match.Bits()-1) // a larger network may expire later
	}
	return false
}
