package gateway

import (
	"net"
	"net/netip"
	"slices"
	"strconv"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

// assignAddresses gives each gateway an address from the pool: its previous one, or else the requested one, or else the
// first free one. The previous address comes from the status, or from the last result if the status lags behind.
func (t *translator) assignAddresses(all []*gateway) {
	taken := make(map[netip.Addr]bool)
	take := func(g *gateway, a netip.Addr) bool {
		if g.address.IsValid() || taken[a] ||
			!slices.ContainsFunc(t.Pool, func(p netip.Prefix) bool { return p.Contains(a) }) {
			return false
		}
		g.address, taken[a] = a, true
		return true
	}
	for _, g := range all {
		for _, had := range g.Status.Addresses {
			if a, err := netip.ParseAddr(had.Value); err == nil && g.mayKeep(a) {
				take(g, a)
			}
		}
	}
	for _, g := range all {
		if a, had := t.Previous[g.String()]; had && g.mayKeep(a) {
			take(g, a)
		}
	}
	for _, g := range all {
		for _, wanted := range g.Spec.Addresses {
			if or(wanted.Type, "IPAddress") != "IPAddress" {
				g.refused.fail("UnsupportedAddress", "weir has no addresses of the type %s", *wanted.Type)
				continue
			}
			a, err := netip.ParseAddr(wanted.Value)
			if wanted.Value != "" && (err != nil || (a != g.address && !take(g, a))) {
				g.programmed.fail("AddressNotUsable", "%s is not a free address of weir", wanted.Value)
			}
		}
	}
	next := t.free()
	for _, g := range all {
		for g.programmed.ok() && !g.address.IsValid() {
			a, ok := next()
			if !ok {
				g.programmed.fail("AddressNotAssigned", "all addresses of weir are in use")
				break
			}
			take(g, a)
		}
		if g.address.IsValid() && t.Usable != nil {
			if err := t.Usable(netip.AddrPortFrom(g.address, 0), true); err != nil {
				g.programmed.fail("AddressNotUsable", "%s", err)
				g.address = netip.Addr{}
			}
		}
	}
}

// mayKeep reports whether a gateway requests the address that it has, or no particular address.
func (g *gateway) mayKeep(had netip.Addr) bool {
	indifferent := true
	for _, wanted := range g.Spec.Addresses {
		if a, err := netip.ParseAddr(wanted.Value); err == nil && a == had {
			return true
		}
		indifferent = indifferent && wanted.Value == ""
	}
	return indifferent && g.programmed.ok()
}

// free returns a function that iterates over the addresses of the pool.
func (t *translator) free() func() (netip.Addr, bool) {
	pool, next := t.Pool, netip.Addr{}
	return func() (netip.Addr, bool) {
		for len(pool) > 0 {
			if next.IsValid() {
				next = next.Next()
			} else {
				next = pool[0].Masked().Addr()
			}
			if pool[0].Contains(next) {
				return next, true
			}
			pool, next = pool[1:], netip.Addr{}
		}
		return next, false
	}
}

// addEntrypoint defines the entrypoint for a listener whose gateway has its own address.
func (t *translator) addEntrypoint(l *listener) {
	address := net.JoinHostPort(l.gateway.address.String(), strconv.Itoa(l.Port))
	if l.port().udp {
		address += "/udp"
	}
	t.add("entryPoints."+l.place, l.gateway.String(), dynamic.EntryPoint{Address: address})
}
