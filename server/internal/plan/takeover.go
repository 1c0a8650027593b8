package plan

import (
	"cmp"
	"maps"
	"slices"
)

// Takeover means that a service gets clients of another service, because entrypoints are merged or split. Both services
// have the same protocol and role, and a server in common. The names are those after the renames.
type Takeover struct{ From, To ServiceKey }

// findTakeovers pairs the services that an address loses with the services that it gains.
func findTakeovers(from, to *Plan, steps []Step, renamed map[ServiceKey]ServiceKey, servers ServerLister) []Takeover {
	type change struct{ lost, gained []ServiceKey }
	var changes []change
	var all change
	for _, r := range findReplacements(from, to, steps) {
		var c change
		gained := to.reachableFrom(r.opened)
		for _, key := range SortedKeys(from.reachableFrom(r.closed)) {
			if name := cmp.Or(renamed[key], key); gained[name] {
				delete(gained, name)
			} else {
				c.lost = append(c.lost, key)
			}
		}
		c.gained = SortedKeys(gained)
		changes = append(changes, c)
		all.lost = append(all.lost, c.lost...)
		all.gained = append(all.gained, c.gained...)
	}
	if len(all.lost) == 0 {
		return nil
	}
	before, after := from.profiles(all.lost, servers), to.profiles(all.gained, servers)
	found := make(map[Takeover]bool)
	for _, c := range changes {
		profiles := make(map[ServiceKey]*profile)
		for _, key := range c.lost {
			profiles[key] = before[key]
		}
		for _, key := range c.gained {
			profiles[key] = after[key]
		}
		pairs := make(map[ServiceKey]ServiceKey)
		pair(pairs, c.lost, c.gained, func(key ServiceKey) []string { return profiles[key].onlyServers() })
		pair(pairs, c.lost, c.gained, func(key ServiceKey) []string { return profiles[key].anyServer() })
		for old, key := range pairs {
			found[Takeover{cmp.Or(renamed[old], old), key}] = true
		}
	}
	return slices.SortedFunc(maps.Keys(found), func(a, b Takeover) int {
		return cmp.Or(a.To.Compare(b.To), a.From.Compare(b.From))
	})
}

// replacement names a closed and an opened entrypoint whose addresses overlap, but are not the same.
type replacement struct{ closed, opened string }

func findReplacements(from, to *Plan, steps []Step) []replacement {
	closed := make(map[string][]string) // by signature
	for _, s := range steps {
		if s.Kind == CloseEntrypoint {
			for _, signature := range from.Entrypoints[s.Name].overlap(false) {
				closed[signature] = append(closed[signature], s.Name)
			}
		}
	}
	found := make(map[replacement]bool)
	for _, s := range steps {
		if s.Kind != OpenEntrypoint || len(closed) == 0 {
			continue
		}
		for _, signature := range to.Entrypoints[s.Name].overlap(true) {
			for _, name := range closed[signature] {
				found[replacement{name, s.Name}] = true
			}
		}
	}
	return slices.DeleteFunc(slices.Collect(maps.Keys(found)), func(r replacement) bool {
		return slices.Equal(from.Entrypoints[r.closed].Addrs, to.Entrypoints[r.opened].Addrs)
	})
}

// reachableFrom returns the services that the clients of an entrypoint can reach.
func (p *Plan) reachableFrom(entrypoint string) map[ServiceKey]bool {
	found := make(map[ServiceKey]bool)
	for _, key := range p.ServicesOf([]string{entrypoint}) {
		p.walk(key, found)
	}
	return found
}

// withoutTakeovers removes the services that are part of a takeover.
func withoutTakeovers(keys []ServiceKey, takeovers []Takeover) []ServiceKey {
	taken := make(map[ServiceKey]bool)
	for _, t := range takeovers {
		taken[t.From], taken[t.To] = true, true
	}
	return slices.DeleteFunc(keys, func(key ServiceKey) bool { return taken[key] })
}

func closesEntrypoint(s Step) bool { return s.Kind == CloseEntrypoint }
