package rollout

import (
	"errors"
	"sync"
	"time"

	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/history"
	"github.com/weirlb/weir/server/internal/reload"
)

// slot admits one rollout at a time to this node. Its methods are safe for concurrent use.
type slot struct {
	mu       sync.Mutex
	current  *reservation // nil if no rollout is in progress
	previous *reservation
}

// reservation holds the slot for one rollout.
type reservation struct {
	id        string
	leader    string // empty without a cluster
	local     bool   // this node is the leader
	by        string
	sum       uint64            // the RolloutSum of the configuration
	candidate *reload.Candidate // nil if local is set
	expires   time.Time         // after this time, the leader is considered dead
	ended     chan struct{}     // closed when the rollout ends
	err       error             // why the configuration was not applied; valid once ended is closed

	// slot.mu guards the remaining fields.
	offering    bool                   // this node is still making its offer, so another leader may go first
	commit      chan *history.Revision // nil unless this node runs a trial for another leader
	trialResult error                  // errPending while that trial runs
}

// busyError means that another rollout holds the slot.
type busyError struct{ *reservation }

func (e busyError) Error() string {
	text := "another configuration is being applied"
	if e.by != "" {
		text += " by " + e.by
	}
	if e.leader != "" {
		text += " at " + e.leader
	}
	return text + ": try again when that has finished"
}

var errLeaderGone = errors.New("the rollout was aborted, because the node that led it has stopped responding")

// reserve begins a rollout. If two nodes begin at the same time, the node whose name sorts first continues.
func (s *slot) reserve(r *reservation, now time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.ended = make(chan struct{})
	switch other := s.current; {
	case other == nil:
	case now.After(other.expires):
		s.release(errLeaderGone)
	case other.offering && !r.local && r.leader < other.leader:
		s.release(busyError{r})
	default:
		return busyError{other}
	}
	s.current = r
	return nil
}

// release ends the current rollout. The caller holds s.mu.
func (s *slot) release(err error) {
	s.previous, s.current = s.current, nil
	s.previous.err = err
	close(s.previous.ended)
}

// finishIf ends the current rollout if it matches. err is why the configuration was not applied.
func (s *slot) finishIf(err error, match func(*reservation) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current != nil && match(s.current) {
		s.release(err)
	}
}

// finish ends a rollout, unless it has already ended.
func (s *slot) finish(r *reservation, err error) {
	s.finishIf(err, func(current *reservation) bool { return current == r })
}

// leaderGone ends the rollout of a node that has failed or left.
func (s *slot) leaderGone(name string) {
	s.finishIf(errLeaderGone, func(r *reservation) bool { return !r.local && r.leader == name })
}

// endOffer ends the period in which another leader can go first. It returns an error if one did.
func (s *slot) endOffer(r *reservation) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.offering = false
	return r.err
}

// findSame returns another leader's current or recent rollout of the same configuration, or nil.
func (s *slot) findSame(sum uint64, now time.Time) *reservation {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range []*reservation{s.current, s.previous} {
		if r != nil && !r.local && r.sum == sum && now.Before(r.expires) {
			return r
		}
	}
	return nil
}

// find returns the current rollout if it has this ID and another node as its leader, or nil.
func (s *slot) find(id, leader string) *reservation {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.current; r != nil && r.id == id && r.leader == leader && !r.local {
		return r
	}
	return nil
}

// failure returns why the previous rollout has failed, if it has this ID.
func (s *slot) failure(id string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.previous; r != nil && r.id == id && !errors.Is(r.err, control.ErrUpgrading) {
		return r.err
	}
	return nil
}

func (s *slot) busy() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.current != nil && (s.current.local || s.current.commit != nil)
}

// startTrial reports whether this is the first request for the trial. Otherwise it returns the result so far.
func (s *slot) startTrial(r *reservation) (first bool, result error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if first = r.commit == nil; first {
		r.commit, r.trialResult = make(chan *history.Revision, 1), errPending
	}
	return first, r.trialResult
}

func (s *slot) setTrialResult(r *reservation, result error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.trialResult = result
}

// commitTrial makes this node's trial keep the configuration. It returns false if this node runs no trial.
func (s *slot) commitTrial(r *reservation, revision *history.Revision) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	select {
	case r.commit <- revision:
	default:
	}
	return r.commit != nil
}

// awaitEnd waits until a rollout has ended, or its leader is considered dead. It returns false if weir stops first.
func (c *Coordinator) awaitEnd(r *reservation) bool {
	select {
	case <-r.ended:
	case <-time.After(time.Until(r.expires)):
		c.slot.finish(r, errLeaderGone)
	case <-c.loop.Context().Done():
		return false
	}
	return true
}
