package rollout

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/history"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/reload"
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

// StaleConfiguration returns why this node must not attract clients, or "". The control goroutine may call it.
func (c *Coordinator) StaleConfiguration() string {
	if why := c.catchUp.failure.Load(); why != nil {
		return *why
	}
	return ""
}

// Start implements control.Starter.
func (c *Coordinator) Start() {
	if node := c.node.Current(); node != nil {
		c.loop.Go(func() { c.followRollouts(c.loop.Context(), node) })
	}
}

// Pending implements control.Waiter.
func (c *Coordinator) Pending() []string {
	if node := c.node.Current(); node != nil && !c.loop.Inherited && !c.catchUp.compared.Load() {
		return node.WaitingFor("the configuration")
	}
	return nil
}

// followRollouts fetches missed rollouts until the context ends.
func (c *Coordinator) followRollouts(ctx context.Context, first *node.Member) {
	select {
	case <-first.Settled():
	case <-ctx.Done():
		return
	}
	// A running node waits for one interval, because the rollout itself usually arrives meanwhile.
	for wasBehind, wait := true, time.Duration(0); backoff.Sleep(ctx, wait) == nil; {

		peer := c.history.Revision().NewestPeer(history.PeerRevisions(c.node.Current()))
		wait = catchUpInterval
		switch {
		case peer == "":
			c.catchUp.failure.Store(nil)
		case wasBehind && !c.rollouts.working():
			err := c.fetchFrom(ctx, peer)
			if errors.As(err, new(reload.Refusal)) {
				why := fmt.Sprintf("cannot activate the configuration of node %s: %v", peer, err)
				if c.StaleConfiguration() != why {
					c.log.Error("cluster: this node has missed a rollout, and takes no virtual IP until it can activate it", "error", why)
				}
				c.catchUp.failure.Store(&why)
				wait = catchUpRetry
			} else if err != nil {
				c.log.Warn("cluster: cannot fetch the configuration that this node has missed", "node", peer, "error", err)
				continue // a starting node is not ready yet
			}
		}
		if wasBehind = peer != ""; !c.catchUp.compared.Swap(true) {
			c.loop.Wake() // the process may be ready now
		}
	}
}

// fetchFrom activates the configuration of a peer. The error is a refusal if this node cannot run it.
func (c *Coordinator) fetchFrom(ctx context.Context, peer string) error {
	id := "fetch-" + strconv.FormatInt(time.Now().UnixNano(), 36)
	answers, forget := c.rollouts.listen(id, 1)
	defer forget()
	got := c.ask(ctx, []string{peer}, rolloutMessage{ID: id, Kind: fetchConfig}, answers, fetchTimeout, nil)[peer]
	if got.err != nil {
		return got.err
	}
	if got.Revision == nil || !c.history.Revision().IsBehind(history.RevisionRecord{Revision: *got.Revision, Files: history.PeerRevisions(c.node.Current())[peer].Files}) {
		return nil // the files of one of the two nodes have changed meanwhile
	}
	l, err := c.loadOffer(got.rolloutMessage, c.history.OwnFiles())
	if err != nil {
		return reload.Refusal{Cause: err}
	}
	l.Origin, l.Confirmed, l.Revision = "catch-up from "+peer, true, got.Revision
	if _, err = c.reload.Activate(ctx, l, 0); err != nil && !errors.Is(err, control.ErrUpgrading) && !errors.Is(err, control.ErrStopping) {
		return reload.Refusal{Cause: err}
	}
	c.rollouts.overtaken(history.ClusterSum(l.Config))
	return err
}

// activeRollout returns the answer to a fetch: the last recorded configuration, which is never one on trial.
func (c *Coordinator) activeRollout() (rolloutMessage, error) {
	var record history.Record
	var at history.Revision
	if !c.loop.Call(func() { record, at = c.history.Active() }) { // not between the two updates of remember
		return rolloutMessage{}, control.ErrStopping
	}
	own := c.history.OwnFiles()
	cfg, err := record.Snapshot.Config(own)
	if err != nil {
		return rolloutMessage{}, err
	}
	return rolloutMessage{By: record.By, Snapshot: &record.Snapshot, Same: sameAddresses(own, cfg), Revision: &at}, nil
}
