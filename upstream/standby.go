package upstream

import "time"

// IsStandby reports whether Options.ActiveStandby keeps all connections away from a backend.
func (p *Pool) IsStandby(b *Backend) bool {
	o := p.snapshot.Load().options
	return o.ActiveStandby && b != o.Active
}

// chooseActive restricts the selection to Options.Active. Connections wait while another backend could take over.
func (s *snapshot) chooseActive(now time.Time) {
	s.selection = selection{usable: s.usable}
	if b := s.options.Active; b != nil && !s.options.Switching {
		if status := b.status.Load(); status.usable() && !status.Unproven {
			s.chosen = []*Backend{b}
			s.tier, s.lastResort = status.Priority, status.LastResort
			return
		}
	}
	if s.usable > 0 || s.expectsBackends() {
		s.awaitingSince = now
	}
}
