package plan

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
)

// Renames maps the former names of entrypoints and services to their new names.
type Renames struct {
	Entrypoints map[string]string
	Services    map[ServiceKey]ServiceKey
	Pools       map[ServiceKey]ServiceKey // pools that move without their service; see poolmove.go
	Takeovers   []Takeover
}

// Empty reports whether nothing is renamed, merged or split.
func (r Renames) Empty() bool {
	return len(r.Entrypoints)+len(r.Services)+len(r.Pools)+len(r.Takeovers) == 0
}

// Inverse returns the renames that undo r.
func (r Renames) Inverse() Renames {
	return Renames{Entrypoints: invert(r.Entrypoints), Services: invert(r.Services), Pools: invert(r.Pools)}
}

func invert[K comparable](m map[K]K) map[K]K {
	inverse := make(map[K]K, len(m))
	for from, to := range m {
		inverse[to] = from
	}
	return inverse
}

// ServerLister returns the addresses and discovery sources of a pool in a plan, as text.
type ServerLister func(*Plan, ServiceKey) []string

// FindRenames pairs the objects that some steps remove with the objects that they add. A renamed entrypoint has the
// same address, or else an overlapping address. A renamed service has the same protocol and role, and one of the
// signatures of profile.
func FindRenames(from, to *Plan, steps []Step, servers ServerLister) Renames {
	r := findNames(from, to, steps, servers)
	if _, patched := to.PatchScope(from); !patched {
		r.Pools = findPoolMoves(from, to, steps, r, servers)
	}
	return r
}

func findNames(from, to *Plan, steps []Step, servers ServerLister) Renames {
	var closed, opened []string
	var dropped, made []ServiceKey
	_, patched := to.PatchScope(from) // a rename would make a provider's small change cost as much as a full reload
	for _, s := range steps {
		switch http := HTTP.Key(s.Name); {
		case s.Kind == CloseEntrypoint && to.Entrypoints[s.Name].Addrs == nil:
			closed = append(closed, s.Name)
		case s.Kind == OpenEntrypoint && from.Entrypoints[s.Name].Addrs == nil:
			opened = append(opened, s.Name)
		case s.Kind == DropService:
			dropped = append(dropped, s.Key)
		case s.Kind == MakeService:
			made = append(made, s.Key)
		case s.Kind == DropHTTPService && !patched && from.Pool(http) != nil:
			dropped = append(dropped, http)
		case s.Kind == MakeHTTPService && len(from.HTTP.Services) > 0 && to.Pool(http) != nil:
			made = append(made, http)
		}
	}
	r := Renames{Entrypoints: make(map[string]string), Services: make(map[ServiceKey]ServiceKey)}
	pair(r.Entrypoints, closed, opened, func(name string) []string {
		return slices.Concat(from.Entrypoints[name].signatures(), to.Entrypoints[name].signatures())
	})
	if len(r.Entrypoints) < min(len(closed), len(opened)) {
		pair(r.Entrypoints, closed, opened, func(name string) []string {
			return slices.Concat(from.Entrypoints[name].overlap(false), to.Entrypoints[name].overlap(true))
		})
	}
	readdressed := slices.ContainsFunc(steps, closesEntrypoint)
	if len(made) == 0 && !readdressed {
		return r
	}
	replaced := dropped
	if !patched {
		replaced = slices.Concat(dropped, unrouted(from, to))
	}
	if len(replaced) == 0 && !readdressed {
		return r
	}
	all, added := from.profiles(replaced, servers), to.profiles(made, servers)
	maps.Copy(all, added)
	pair(r.Services, replaced, made, func(key ServiceKey) []string { return all[key].exact() })
	pair(r.Services, dropped, made, func(key ServiceKey) []string { return all[key].overlap() })
	if readdressed {
		pair(r.Services, dropped, made, func(key ServiceKey) []string {
			return all[key].nearby(all[key].onlyServers(), added[key] != nil)
		})
		pair(r.Services, dropped, made, func(key ServiceKey) []string {
			return all[key].nearby(all[key].servers, added[key] != nil)
		})
		r.Takeovers = findTakeovers(from, to, steps, r.Services, servers)
		dropped = withoutTakeovers(dropped, r.Takeovers)
		made = withoutTakeovers(made, r.Takeovers)
	}
	pair(r.Services, dropped, made, func(key ServiceKey) []string { return all[key].onlyServers() })
	pair(r.Services, dropped, made, func(key ServiceKey) []string {
		_, isNew := to.Services[key]
		return all[key].onlyPlace(isNew)
	})
	return r
}

// unrouted returns the TCP and UDP services that are still defined, but have lost their last router.
func unrouted(from, to *Plan) []ServiceKey {
	routed := func(p *Plan) map[ServiceKey]bool {
		seen := make(map[ServiceKey]bool)
		for _, r := range p.Routers {
			p.walk(r.Service, seen)
		}
		for _, r := range p.UDPRouters {
			p.walk(r.Service, seen)
		}
		return seen
	}
	lost, still := routed(from), routed(to)
	maps.DeleteFunc(lost, func(key ServiceKey, _ bool) bool {
		_, was := from.Services[key]
		_, is := to.Services[key]
		return still[key] || !was || !is
	})
	return SortedKeys(lost)
}

// pair adds to pairs the removed and added objects that have a signature in common, and are not paired yet.
func pair[K comparable](pairs map[K]K, removed, added []K, signatures func(K) []string) {
	waiting := make(map[string][]K)
	for _, old := range removed {
		for _, s := range signatures(old) {
			waiting[s] = append(waiting[s], old)
		}
	}
	taken := make(map[K]bool)
	for old, now := range pairs {
		taken[old], taken[now] = true, true
	}
	for _, now := range added {
		for _, s := range signatures(now) {
			for len(waiting[s]) > 0 && !taken[now] {
				old := waiting[s][0]
				waiting[s] = waiting[s][1:]
				if !taken[old] {
					pairs[old] = now
					taken[old], taken[now] = true, true
				}
			}
		}
	}
}

// signatures returns the entrypoint's address, unless the kernel chooses its port.
func (e Entrypoint) signatures() []string {
	if len(e.Addrs) == 0 || e.Addrs[0].Port() == 0 {
		return nil
	}
	first := e.Addrs[0]
	last := e.Addrs[len(e.Addrs)-1]
	return []string{fmt.Sprintln(e.Network(), first.Addr(), first.Port(), last.Addr(), last.Port(), len(e.Addrs), e.PrivatePort)}
}

// overlap returns signatures that an old and a new entrypoint share if an address of either includes an address of the
// other, and both or neither serve HTTP. A signature names the wider address, and which entrypoint has it.
func (e Entrypoint) overlap(isNew bool) (signatures []string) {
	for _, addr := range e.Addrs {
		if addr.Port() == 0 {
			continue
		}
		add := func(wider netip.Addr, newOneHasIt bool) {
			signatures = append(signatures, fmt.Sprintln(e.Network(), e.HTTP != nil, wider, addr.Port(), newOneHasIt))
		}
		ip := addr.Addr().Unmap()
		add(ip, isNew)
		add(ip, !isNew)
		if ip.Is4() {
			add(netip.IPv4Unspecified(), !isNew)
		} else if ip.Is6() {
			add(netip.IPv6Unspecified(), !isNew)
		}
		add(netip.Addr{}, !isNew)
	}
	return signatures
}

// profile is what identifies a service apart from its name.
type profile struct {
	kind        string
	servers     []string // sorted
	entrypoints []string // their signatures
	places      []string // like entrypoints, with the rule, for those whose only router has the service
	discovers   bool

	firstPorts []Entrypoint // the entrypoints, each with only its first address
}

func (p *Plan) profiles(keys []ServiceKey, servers ServerLister) map[ServiceKey]*profile {
	all := make(map[ServiceKey]*profile, len(keys))
	for _, key := range keys {
		s := &profile{kind: string(key.Protocol)}
		if pool := p.Pool(key); pool != nil {
			s.kind += " pool " + pool.Check.Role()
		}
		for child := range p.Reachable(key) {
			if p.Pool(child) != nil {
				s.servers = append(s.servers, servers(p, child)...)
				s.discovers = s.discovers || slices.ContainsFunc(p.Pool(child).Sources, func(s Source) bool { return s.Provided == nil })
			}
		}
		slices.Sort(s.servers)
		all[key] = s
	}
	for name, e := range p.Entrypoints {
		signatures, seen := e.signatures(), make(map[ServiceKey]bool)
		if key, rule := p.onlyRoute(e); all[key] != nil && signatures != nil {
			all[key].places = append(all[key].places, signatures[0]+rule)
		}
		e.Addrs = e.Addrs[:min(len(e.Addrs), 1)]
		for _, routed := range p.ServicesOf([]string{name}) {
			for _, key := range p.walk(routed, seen) {
				if s := all[key]; s != nil {
					s.entrypoints = append(s.entrypoints, signatures...)
					s.firstPorts = append(s.firstPorts, e)
				}
			}
		}
	}
	return all
}

// onlyRoute returns the service and the rule of an entrypoint with one TCP or UDP router, and otherwise zero values.
func (p *Plan) onlyRoute(e Entrypoint) (service ServiceKey, rule string) {
	if len(e.Routers) == 1 {
		return p.Routers[e.Routers[0]].Service, p.Routers[e.Routers[0]].Text
	}
	if names := e.udpRouters(); len(names) == 1 {
		return p.UDPRouters[names[0]].Service, p.UDPRouters[names[0]].Text
	}
	return service, ""
}

// onlyPlace matches services that get the same clients, if their servers cannot be compared because either of them
// looks its servers up.
func (s *profile) onlyPlace(isNew bool) (signatures []string) {
	for _, place := range slices.Sorted(slices.Values(s.places)) {
		signature := func(newOneDiscovers bool) string { return fmt.Sprint(s.kind, place, newOneDiscovers) }
		signatures = append(signatures, signature(!isNew))
		if s.discovers {
			signatures = append(signatures, signature(isNew))
		}
	}
	return signatures
}

func (s *profile) onlyServers() []string {
	if len(s.servers) == 0 {
		return nil
	}
	return []string{fmt.Sprintln(s.kind, s.servers)}
}

func (s *profile) anyServer() []string { return s.at([]string{" "}, s.servers) }
func (s *profile) exact() []string     { return s.at(s.entrypoints, s.onlyServers()) }
func (s *profile) overlap() []string   { return s.at(s.entrypoints, s.servers) }

// nearby matches services that have one of some servers, and whose entrypoints have overlapping addresses.
func (s *profile) nearby(servers []string, isNew bool) []string {
	var entrypoints []string
	for _, e := range s.firstPorts {
		entrypoints = append(entrypoints, e.overlap(isNew)...)
	}
	return s.at(entrypoints, servers)
}

func (s *profile) at(entrypoints, servers []string) (signatures []string) {
	for _, entrypoint := range slices.Sorted(slices.Values(entrypoints)) {
		for _, server := range servers {
			signatures = append(signatures, s.kind+entrypoint+server)
		}
	}
	return signatures
}

// applyNames returns a copy of a plan with the new names of entrypoints and services. Its routers are blank, so that
// all routing tables are built again.
func (r Renames) applyNames(p *Plan) *Plan {
	renamed := *p
	renamed.Entrypoints = maps.Clone(p.Entrypoints)
	renamed.Services = maps.Clone(p.Services)
	renamed.HTTP.Services = maps.Clone(p.HTTP.Services)
	for old, now := range r.Entrypoints {
		Move(renamed.Entrypoints, old, now)
	}
	for old, now := range r.Services {
		Move(renamed.Services, old, now)
		if old.Protocol == HTTP {
			Move(renamed.HTTP.Services, old.Name, now.Name)
		}
	}
	renamed.Routers, renamed.UDPRouters = nil, nil
	renamed.HTTP.Routers = make(map[string]HTTPRouter, len(p.HTTP.Routers))
	for name := range p.HTTP.Routers {
		renamed.HTTP.Routers[name] = HTTPRouter{}
	}
	return &renamed
}

// Move gives the entry of a map another key, and returns its value. It does nothing if there is no such entry.
func Move[K comparable, V any](m map[K]V, from, to K) V {
	v, ok := m[from]
	if ok {
		delete(m, from)
		m[to] = v
	}
	return v
}
