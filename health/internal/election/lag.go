package election

import (
	"fmt"
	"time"

	"github.com/weirlb/weir/health/internal/failure"
)

// progress is how far a primary had written at a time.
type progress struct {
	At       time.Time
	Position uint64
}

// maxProgress limits state.Written.
const maxProgress = 128

// noteProgress records how far the primary has written, often enough to measure MaxLag.
func (p *core) noteProgress(position uint64, maxLag time.Duration, now time.Time) {
	p.Asked = now
	if position != 0 && position < p.lastWritten() {
		p.Written = nil // another or a restored primary
	}
	n := len(p.Written)
	if position == 0 || (n > 0 && (position <= p.Written[n-1].Position || now.Sub(p.Written[n-1].At) < maxLag*2/maxProgress)) {
		return
	}
	if n == maxProgress {
		p.Written = append(p.Written[:0], p.Written[1:]...)
	}
	p.Written = append(p.Written, progress{now, position})
}

// judgeLag returns an error if a replica is more than MaxLag behind, or may be because it is not connected to its source.
func (p *core) judgeLag(s *peer, maxLag time.Duration, now time.Time) error {
	s.Behind = max(p.lag(s.Standing), s.Silence, 0)
	if s.Link == LinkDown {
		age := s.Age
		if !s.Linked.IsZero() && (age == 0 || now.Sub(s.Linked) < age) {
			age = now.Sub(s.Linked)
		}
		s.Behind = max(s.Behind, age)
		if maxLag > 0 && (age == 0 || age > maxLag) {
			return &failure.RoleError{Reason: "has no replication link to its primary, so it may be more than maxLag behind", Serves: true}
		}
	}
	switch {
	case maxLag > 0 && s.Stalled != nil:
		return s.Stalled
	case maxLag > 0 && s.Behind > maxLag:
		return &failure.RoleError{Reason: fmt.Sprintf("is %v behind the primary, more than maxLag", s.Behind.Round(time.Millisecond)), Serves: true}
	}
	return nil
}

// lag returns for how long the primary had been ahead of a replica when it last responded. Without a primary to compare with, it is
// the replica's own estimate, which ignores what it has not received.
func (p *core) lag(st Standing) time.Duration {
	if len(p.Written) == 0 || st.Position == 0 {
		return st.Lag
	}
	for _, w := range p.Written {
		if w.Position > st.Position {
			return p.Asked.Sub(w.At)
		}
	}
	return 0
}

// leaderPosition implements Election.LeaderPosition.
func (p *core) leaderPosition(reported uint64, now time.Time) uint64 {
	if reported != 0 {
		p.Written = append(p.Written[:0], progress{now, reported})
	}
	return p.lastWritten()
}
