package health

import (
	"slices"
	"time"
)

// A PostgreSQL primary that returns from an older snapshot keeps its identity and its timeline. Only a standby that has
// replayed more of that timeline shows the loss, and only until the primary has written as much again. So the finding is
// recorded. All functions here require the lock.

// standbyAhead returns the highest position of a standby that is ahead of a server, or 0. It is proof only if the server
// has reported its position later than the standby. A primary is not compared again until its session ends.
func (p *Peers) standbyAhead(s *peer) (position uint64, proven bool) {
	if s.role != Primary || s.identity == 0 || s.position == 0 || s.screening.verified || !s.responds() {
		return 0, false
	}
	for _, o := range p.servers {
		streams := s.feeds && o.link == linkUp
		ahead := o.position > max(s.position, p.record.Directory.StandbyPosition)
		if ahead && !streams && o.responds() && slices.Contains(o.sources, s.id) {
			position = max(position, o.position)
			proven = proven || s.heard.Sub(o.screening.moved) > sharedFor
		}
	}
	return position, proven
}

// recordRewind records the proof that the primary has lost changes.
func (p *Peers) recordRewind(now time.Time) {
	s := p.servers[p.record.primary()]
	if s == nil {
		return
	}
	if position, proven := p.standbyAhead(s); proven {
		r := p.record
		r.Directory.Rewound = true
		r.Directory.StandbyPosition = position
		r.Revision = nextVersion(r.Revision, now)
		p.setRecord(r)
	}
}

// acceptedPosition returns DataDirectory.StandbyPosition for a server that an operator has chosen.
func (p *Peers) acceptedPosition(s *peer) uint64 {
	position, _ := p.standbyAhead(s)
	return max(position, p.record.Directory.StandbyPosition)
}
