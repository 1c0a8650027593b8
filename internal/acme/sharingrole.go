package acme

import (
	"context"
	"maps"
	"slices"
	"time"
)

// Role is what a node does about the certificates of its cluster.
type Role byte

const (
	Learning Role = iota // it may lack files of the others
	Waiting              // it could order
	Ordering
)

// Standing is what a node tells the others about itself.
type Standing struct {
	Role Role
	Sum  uint64 // checksum of its files
}

// nextRole returns what a node does next. The one that orders goes on with it; the first by name begins.
func nextRole(now Role, complete bool, n Nodes) Role {
	if !complete {
		return Learning
	}
	first := true
	for name, other := range n.Live {
		if other.Role == Ordering && (now != Ordering || name < n.Self) {
			return Waiting
		}
		first = first && (other.Role != Waiting || n.Self < name)
	}
	if now == Ordering || first {
		return Ordering
	}
	return Waiting
}

// isSmallerPart reports whether a cluster has broken into parts and this node is not in the largest one. Of equal halves, the one with the first
// name counts as the larger.
func isSmallerPart(n Nodes) bool {
	if !isHalf(n) {
		return n.Alive < len(n.Failed)
	}
	first := n.Self
	for name := range n.Live {
		first = min(first, name)
	}
	return slices.Min(slices.Collect(maps.Keys(n.Failed))) < first
}

func isHalf(n Nodes) bool { return n.Alive == len(n.Failed) }

// take sets the role of this node.
func (s *sharing) take(role Role, smaller, half bool) {
	s.mu.Lock()
	before, wasSmaller := s.role, !s.smaller.IsZero()
	s.half = half
	if !smaller {
		s.smaller = time.Time{}
	} else if !wasSmaller {
		s.smaller = time.Now()
	}
	if s.role = role; role != before {
		s.since = time.Now()
		s.abdicate()
		if role == Ordering {
			s.reign, s.abdicate = context.WithCancel(context.Background())
		}
	}
	s.mu.Unlock()
	if role != before && role == Ordering {
		s.log.Info("this node orders the certificates of the cluster")
	}
	switch {
	case !smaller || wasSmaller:
	case half:
		s.log.Warn("half of the cluster cannot be reached; this part orders only certificates that are about to expire, and after ten minutes those for names that have none")
	default:
		s.log.Warn("more than half of the cluster cannot be reached; this part orders only certificates that are about to expire")
	}
	if role != before || smaller != wasSmaller {
		for _, own := range s.all() {
			own.wake.signal()
		}
	}
}

// orders reports whether this node orders, and returns a context that ends when it no longer does.
func (s *sharing) orders() (context.Context, bool) {
	if s == nil {
		return context.Background(), true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reign, s.role == Ordering && time.Since(s.since) >= beginPause
}

// allows reports whether a certificate may be ordered or renewed at present; r is nil if there is none.
func (s *sharing) allows(r *Record, now time.Time) bool {
	if s == nil {
		return true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.smaller.IsZero() {
		return true
	}
	if r == nil || r.leaf() == nil {
		return s.half && now.Sub(s.smaller) >= newNamesPause
	}
	return endsSoon(r.leaf(), now)
}

// isComplete reports whether this node has what the others had when it started, or waits no longer for it.
func (s *sharing) isComplete() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.complete
}
