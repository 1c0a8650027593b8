// Package ipset looks up addresses in sets of networks.
//
// It hides the generic types of its library behind an interface, and its constructor is never inlined. Otherwise the
// compiler would compile the library again in every package that can reach a set.
package ipset

import (
	"net/netip"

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
