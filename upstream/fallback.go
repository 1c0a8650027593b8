package upstream

import (
	"cmp"
	"maps"
	"slices"
)

// addFallbacks lists the backends for connections that all backends in use have refused: first other zones, then the
// later priorities, then the ejected backends, which may have recovered. With an active health check, only that check
// may send TCP connections to a later priority.
func (s *snapshot) addFallbacks(old *snapshot) {
	if len(s.chosen) == 0 || len(s.chosen) == len(s.all) || s.options.ActiveStandby {
		return
	}
	backups := make(map[int][]WeightedBackend)
	ejected := make(map[int][]WeightedBackend)
	for _, b := range s.remote {
		backups[s.tier] = append(backups[s.tier], WeightedBackend{b, b.Endpoint().Weight * fullPercent})
	}
	for _, b := range s.all {
		status := s.checkIgnored.status(b)
		priority := status.Priority
		switch {
		case !status.inRotation() || status.Unproven || status.Health == Down:
		case priority > s.tier && s.checked():
		case priority == s.tier && s.panicked: // already in use
		case status.usable() && priority > s.tier:
			backups[priority] = append(backups[priority], WeightedBackend{b, status.Weight * fullPercent})
		case status.Ejected() && !s.options.Passive.EjectLast:
			ejected[priority] = append(ejected[priority], WeightedBackend{b, status.Weight * fullPercent})
		}
	}
	s.addGroups(backups, old)
	s.hasBackups = len(backups) > 0
	s.addGroups(ejected, old)
}

// addGroups appends one fallback for each priority.
func (s *snapshot) addGroups(byPriority map[int][]WeightedBackend, old *snapshot) {
	for _, priority := range slices.Sorted(maps.Keys(byPriority)) {
		weighted := byPriority[priority]
		if len(weighted) == 1 { // needs no lookup table
			s.fallbacks = append(s.fallbacks, group{weighted, NewBalancer(WRR, weighted, nil)})
			continue
		}
		previous := &emptySnapshot.group
		if i := len(s.fallbacks); i < len(old.fallbacks) {
			previous = &old.fallbacks[i]
		}
		s.fallbacks = append(s.fallbacks, s.newGroup(weighted, old, previous, nil))
	}
}

// checked reports whether the backends in use keep their clients until a health check fails. There must be such a backend.
func (s *snapshot) checked() bool {
	return !s.options.Datagrams && !s.options.Stateless && (s.options.Probed || s.chosen[0].Health() != Unknown)
}

// groupFor returns the first group with a backend that has not refused the connection and is not suspended. If there is
// none, it returns the backends in use.
func (s *snapshot) groupFor(tried []*Backend) *group {
	if len(s.fallbacks) == 0 || s.accepts(tried) {
		return &s.group
	}
	for i := range s.fallbacks {
		if g := &s.fallbacks[i]; g.accepts(tried) {
			return g
		}
	}
	return &s.group
}

// accepts reports whether the group has a backend that is neither tried nor suspended. The backend may be full.
func (g *group) accepts(tried []*Backend) bool {
	for _, w := range g.weighted {
		if w.Backend.limit.Load() != fullForNow && !slices.Contains(tried, w.Backend) {
			return true
		}
	}
	return false
}

// exhausted reports whether all backends that a connection may use are tried or suspended.
func (s *snapshot) exhausted(tried []*Backend) bool { return !s.groupFor(tried).accepts(tried) }

// ChooseUntried is like c.Choose for a connection that has tried some backends. It passes over a pool that has no
// backend left to try, unless a health check or HoldFor keeps the connection there. The result may be nil.
func ChooseUntried(c Chooser, key uint64, tried []*Backend) *Pool {
	p, ok := c.Choose(key)
	if !ok || len(tried) == 0 {
		return p
	}
	s := p.snapshot.Load()
	if s.waits() || s.options.ActiveStandby || len(s.chosen) == 0 || s.checked() || !s.exhausted(tried) {
		return p
	}
	return cmp.Or(firstUntried(c, tried), p)
}

// firstUntried returns the first pool of c that has a backend left to try, or nil.
func firstUntried(c Chooser, tried []*Backend) *Pool {
	switch c := c.(type) {
	case *Pool:
		if !c.snapshot.Load().exhausted(tried) {
			return c
		}
	case Failover:
		return cmp.Or(firstUntried(c.Service, tried), firstUntried(c.Fallback, tried))
	case *Weighted:
		for _, child := range c.children {
			if p := firstUntried(child, tried); p != nil {
				return p
			}
		}
	}
	return nil
}
