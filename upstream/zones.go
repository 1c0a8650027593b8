package upstream

import (
	"net/netip"
	"slices"
)

// Zones makes a pool prefer the backends in this node's zone, among the backends of the priority in use. The methods
// accept a nil value, which prefers no backend.
type Zones struct {
	Local    string        // this node's zone; empty if it has none
	Networks []ZoneNetwork // for endpoints without a zone; the first match applies

	// MinHealthyPercent is how much of the local backends' weight must be usable. Below it, all zones are used.
	MinHealthyPercent int
}

// ZoneNetwork assigns the addresses of a network to a zone.
type ZoneNetwork struct {
	Prefix netip.Prefix
	Zone   string
}

// Of returns the zone of an endpoint, or "" if it has none.
func (z *Zones) Of(e Endpoint) string {
	if z == nil || e.Zone != "" {
		return e.Zone
	}
	for _, n := range z.Networks {
		if n.Prefix.Contains(e.Addr.Addr()) {
			return n.Zone
		}
	}
	return ""
}

// isRemote reports whether this node has a zone, and the backend is not in it.
func (z *Zones) isRemote(b *Backend) bool {
	return z != nil && z.Local != "" && z.Of(b.Endpoint()) != z.Local
}

// preferZone moves the remote backends from chosen to remote, if enough local backends are usable. A drained backend
// counts as unusable, because the other local backends would have to take its load.
func (s *snapshot) preferZone() {
	z := s.options.Zones
	if z == nil || s.panicked || s.options.ActiveStandby {
		return
	}
	total, usable := 0, 0
	for _, b := range s.all {
		status := b.status.Load()
		if status.Priority != s.tier || status.Unproven || z.isRemote(b) {
			continue
		}
		total += status.Weight
		if status.usable() && !s.passesOver(status) {
			usable += status.Weight
		}
	}
	if usable == 0 || usable*100 < z.MinHealthyPercent*total {
		return
	}
	for _, b := range s.chosen {
		if z.isRemote(b) {
			s.remote = append(s.remote, b)
		}
	}
	s.chosen = slices.DeleteFunc(s.chosen, z.isRemote)
}
