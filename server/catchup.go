package server

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"
)

// A node misses a rollout while it is down or cut off, and forgets it when it loses its disk. It then fetches the configuration from a peer.

const (
	catchUpInterval = 500 * time.Millisecond
	catchUpRetry    = 5 * time.Second // after a failure
	fetchTimeout    = 5 * time.Second
)

// catchUp is the state that other goroutines read.
type catchUp struct {
	compared atomic.Bool            // this process has compared its configuration with those of its peers
	failure  atomic.Pointer[string] // why it cannot activate the cluster's configuration; nil = nothing has failed
}

// staleConfiguration returns why this node must not attract clients, or "".
func (c *catchUp) staleConfiguration() string {
	if why := c.failure.Load(); why != nil {
		return *why
	}
	return ""
}

// followRollouts fetches missed rollouts until the context ends.
func (s *Server) followRollouts(ctx context.Context) {
	c := &s.rollouts.catchUp
	member := s.rollouts.member.Load()
	if member == nil {
		return
	}
	select {
	case <-member.node.Settled():
	case <-ctx.Done():
		return
	}
	// A running node waits for one interval, because the rollout itself usually arrives meanwhile.
	for wasBehind, wait := true, time.Duration(0); pause(ctx, wait) == nil; {
		member = s.rollouts.member.Load()
		peer := s.history.revision().newestPeer(peerRevisions(member.node, member.name))
		wait = catchUpInterval
		switch {
		case peer == "":
			c.failure.Store(nil)
		case wasBehind && !s.rollouts.working():
			err := s.fetchFrom(ctx, peer)
			if errors.As(err, new(refusal)) {
				why := fmt.Sprintf("cannot activate the configuration of node %s: %v", peer, err)
				if c.staleConfiguration() != why {
					s.log.Error("cluster: this node has missed a rollout, and takes no virtual IP until it can activate it", "error", why)
				}
				c.failure.Store(&why)
				wait = catchUpRetry
			} else if err != nil {
				s.log.Warn("cluster: cannot fetch the configuration that this node has missed", "node", peer, "error", err)
				continue // a starting node is not ready yet
			}
		}
		if wasBehind = peer != ""; !c.compared.Swap(true) {
			s.do(ctx, func() {}) // Run then checks whether it is ready
		}
	}
}

// fetchFrom activates the configuration of a peer. The error is a refusal if this node cannot run it.
func (s *Server) fetchFrom(ctx context.Context, peer string) error {
	id := "fetch-" + strconv.FormatInt(time.Now().UnixNano(), 36)
	answers, forget := s.rollouts.listen(id, 1)
	defer forget()
	got := s.ask(ctx, []string{peer}, rolloutMessage{ID: id, Kind: fetchConfig}, answers, fetchTimeout, nil)[peer]
	if got.err != nil {
		return got.err
	}
	if got.Revision == nil || !s.history.revision().isBehind(revisionRecord{*got.Revision, peerFiles(s.rollouts.member.Load(), peer)}) {
		return nil // the files of one of the two nodes have changed meanwhile
	}
	l, err := s.loadOffer(got.rolloutMessage, s.history.ownFiles())
	if err != nil {
		return refusal{err}
	}
	l.origin, l.confirmed, l.revision = "catch-up from "+peer, true, got.Revision
	if _, err = s.putInForce(ctx, l, 0); err != nil && !errors.Is(err, errUpgrading) && !errors.Is(err, errStopping) {
		return refusal{err}
	}
	s.rollouts.overtaken(clusterConfigSum(l.cfg))
	return err
}

func peerFiles(m *rolloutMember, peer string) uint64 {
	return peerRevisions(m.node, m.name)[peer].files
}

// activeRollout returns the answer to a fetch: the last recorded configuration, which is never one on trial.
func (s *Server) activeRollout() (rolloutMessage, error) {
	var record configRecord
	var at revision
	if !s.do(s.lifetime, func() { record, at = s.history.active() }) { // not between the two updates of remember
		return rolloutMessage{}, errStopping
	}
	own := s.history.ownFiles()
	cfg, err := record.Snapshot.config(own)
	if err != nil {
		return rolloutMessage{}, err
	}
	return rolloutMessage{By: record.By, Snapshot: &record.Snapshot, Same: sameAddresses(own, cfg), Revision: &at}, nil
}

// publishRevision tells the other nodes how recent this node's configuration is. Only Run's goroutine calls it.
func (s *Server) publishRevision() {
	if s.cluster != nil {
		s.rollouts.member.Store(&rolloutMember{s.cluster.node, s.cluster.plan.node})
		_ = s.cluster.node.Set(revisionKey, s.history.revision().encode()) // fails only if the node has stopped
	}
}
