package server

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// filesHeadStart is how long a node waits for each node whose name comes before its own, when files have changed: they may have changed
// on all nodes at once, and one is to try them. A node that nobody offers the same configuration tries it itself.
const filesHeadStart = 2 * time.Second

// needsTrial reports whether changed files are to be tried by one node first.
func (s *Server) needsTrial(l *loadResult) bool {
	return l.err == nil && l.files != nil && l.ignored == nil && !l.confirmed && l.cfg.Rollout.Trial > 0 && l.hash != s.reload.hash &&
		!s.stop.begun && !s.replaced() && s.successor == nil
}

// tryFiles rolls out this node's files, or waits until another node has done so with the same files.
func (s *Server) tryFiles(l *loadResult) error {
	sum := clusterConfigSum(l.cfg)
	for {
		if other := s.awaitSame(sum); other != nil {
			return s.followTrial(l, other)
		}
		_, err := s.rollOut(s.lifetime, l, time.Duration(l.cfg.Rollout.Trial))
		var busy busyError
		if !errors.As(err, &busy) {
			s.noteUnapplied(l, err)
			return err
		}
		if !s.awaitEnd(busy.reservation) {
			return errStopping
		}
	}
}

// awaitSame returns another node's rollout of the same configuration, or nil if none begins while the nodes before this one could.
func (s *Server) awaitSame(sum uint64) *reservation {
	end := time.Now()
	if self := s.rollouts.member.Load(); self != nil {
		partners, _ := s.partners()
		before := slices.DeleteFunc(partners, func(name string) bool { return name > self.name })
		end = end.Add(time.Duration(len(before)) * filesHeadStart)
	}
	for {
		now := time.Now()
		if r := s.rollouts.sameAs(sum, now); r != nil || !now.Before(end) || pause(s.lifetime, trialCheck) != nil {
			return r
		}
	}
}

// followTrial waits for the end of another node's trial. If it succeeded, this node has the configuration already, and its files count.
func (s *Server) followTrial(l *loadResult, other *reservation) error {
	if !s.awaitEnd(other) {
		return errStopping
	}
	if other.err != nil {
		err := fmt.Errorf("node %s has tried these files: %w", other.node, other.err)
		s.noteUnapplied(l, err)
		return err
	}
	_, err := s.putInForce(s.lifetime, l, 0)
	return err
}

// awaitEnd waits until a rollout has ended, or its node is considered dead. It returns false if weir stops before.
func (s *Server) awaitEnd(r *reservation) bool {
	timeout := time.NewTimer(time.Until(r.expires))
	defer timeout.Stop()
	select {
	case <-r.ended:
		return true
	case <-timeout.C:
		s.rollouts.finish(r, errSilent)
		return true
	case <-s.lifetime.Done():
		return false
	}
}

// noteUnapplied records why changed files are not in force, unless that was done already.
func (s *Server) noteUnapplied(l *loadResult, err error) {
	if err == nil {
		return
	}
	s.do(s.lifetime, func() {
		if s.reload.last.Error != err.Error() {
			s.noteFailure(l.origin, err)
		}
	})
}
