package election

import (
	"slices"
	"time"

	"github.com/weirlb/weir/health/internal/failure"
)

// A PostgreSQL primary that returns from an older snapshot keeps its identity and its timeline. Only a standby that has
// replayed more of that timeline shows the loss, and only until the primary has written as much again. So the finding is
// recorded.

// rewindWatch is how long after the start of its session a primary in use is still compared with its standbys.
const rewindWatch = time.Minute

// standbyAhead returns the highest position of a standby that is ahead of a server, or 0. It is proof only if the server
// has reported its position later than the standby. Without proof, neither a connected standby nor a primary in use is
// suspect, because a healthy standby is often ahead of the primary's last response.
func (p *core) standbyAhead(s *peer) (position uint64, proven bool) {
	settled := s.Screening.Verified && s.Heard.Sub(s.Screening.Since) > rewindWatch
	if s.Role != failure.Primary || s.Identity == 0 || s.Position == 0 || settled || !s.responds() {
		return 0, false
	}
	known := max(s.Position, p.Record.Directory.StandbyPosition, p.Writer.Directory.StandbyPosition)
	for _, o := range p.Servers {
		if o.Position <= known || !o.responds() || !slices.Contains(o.Sources, s.ID) {
			continue
		}
		certain := s.Heard.Sub(o.Screening.Moved) > SharedFor
		needsProof := s.Screening.Verified || (s.Feeds && o.Link == LinkUp)
		if !needsProof || (certain && !p.mayHaveLeft(o, s)) {
			position = max(position, o.Position)
			proven = proven || certain
		}
	}
	return position, proven
}

// mayHaveLeft reports whether a standby may be on a later timeline than the primary that it still names.
func (p *core) mayHaveLeft(standby, primary *peer) bool {
	for _, o := range p.Servers {
		if o.Lineage.Follows(primary.Lineage) {
			return true
		}
	}
	return standby.Link == LinkUp && !primary.Feeds
}

// replays reports whether a standby is level with a primary, or has advanced within its log since they are connected.
// A connection proves nothing: a diverged standby requests the start of its last segment, and then replays none of it.
func (s *peer) replays(primary *peer) bool {
	return s.Position == primary.Position || slices.ContainsFunc(s.Screening.Trail, func(w progress) bool {
		connected := !w.At.Before(s.Screening.Following) && !w.At.Before(primary.Screening.Since)
		return connected && w.Position < min(s.Position, primary.Position)
	})
}

// divergenceFault returns a fault for a standby that still has the changes whose loss an operator has accepted.
func (p *core) divergenceFault(s *peer) string {
	r, _ := p.decidingRecord()
	d := r.Directory
	if d.Rewound || d.StandbyPosition == 0 || s.Position != d.StandbyPosition {
		return ""
	}
	return "it has changes that the primary has lost; save them before it is rebuilt"
}

// recordRewind records the proof that the primary has lost changes.
func (p *core) recordRewind(now time.Time) {
	s := p.Servers[p.Primary]
	if s == nil {
		return
	}
	if position, proven := p.standbyAhead(s); proven {
		r := p.Record
		r.Directory.Rewound = true
		r.Directory.StandbyPosition = position
		r.Revision = nextVersion(r.Revision, now)
		p.setRecord(r)
	}
}

// allRebuilt reports whether all standbys are known to be without the changes whose loss an operator has accepted. That
// acceptance must then end, because it would hide the next loss.
func (p *core) allRebuilt(primary *peer) bool {
	for _, s := range p.Servers {
		if s != primary && !s.isTwin() && (!s.responds() || s.Position > primary.Position) {
			return false
		}
	}
	return p.probedSince(time.Time{}, nil) && !p.copiesDropped(p.Record, p.At)
}

// acceptedPosition returns DataDirectory.StandbyPosition for a server that an operator has chosen.
func (p *core) acceptedPosition(s *peer) uint64 {
	position, _ := p.standbyAhead(s)
	return max(position, p.Record.Directory.StandbyPosition)
}
