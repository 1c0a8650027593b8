package rollout

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/history"
	"github.com/weirlb/weir/server/internal/reload"
)

// A node misses a rollout while it is down or partitioned, and forgets one if it loses its disk. It then fetches the
// configuration from a peer.
const (
	catchUpInterval = 500 * time.Millisecond
	catchUpRetry    = 5 * time.Second // after this node has refused the configuration
	fetchTimeout    = 5 * time.Second
)

// StaleConfiguration returns why this node cannot activate the cluster's configuration, or "". Such a node must not
// attract clients. The control goroutine may call it.
func (c *Coordinator) StaleConfiguration() string {
	reason, _ := c.stale.Load().(string)
	return reason
}

// Start implements control.Starter.
func (c *Coordinator) Start() {
	if self := c.node.Current(); self != nil {
		c.loop.Go(func() { c.catchUp(c.loop.Context(), self.Settled()) })
	}
}

// Pending implements control.Waiter.
func (c *Coordinator) Pending() []string {
	if self := c.node.Current(); self != nil && !c.loop.Inherited && !c.compared.Load() {
		return self.WaitingFor("the configuration")
	}
	return nil
}

// catchUp waits until settled is closed, and then fetches missed rollouts until ctx ends.
func (c *Coordinator) catchUp(ctx context.Context, settled <-chan struct{}) {
	select {
	case <-settled:
	case <-ctx.Done():
		return
	}
	// A running node fetches only if it is still behind after one interval, because the commit usually arrives by then.
	for wasBehind, wait := true, time.Duration(0); backoff.Sleep(ctx, c.loop.Grid.Adjust(wait)) == nil; {
		peer := c.history.Revision().NewestPeer(history.PeerRevisions(c.node.Current()))
		wait = catchUpInterval
		switch {
		case peer == "":
			c.stale.Store("")
		case wasBehind && !c.Busy():
			if err := c.fetch(ctx, peer); errors.As(err, new(reload.Refusal)) {
				reason := fmt.Sprintf("cannot activate the configuration of node %s: %v", peer, err)
				if c.StaleConfiguration() != reason {
					c.log.Error("cluster: this node has missed a rollout, "+
						"and takes no virtual IP until it can activate it", "error", reason)
				}
				c.stale.Store(reason)
				wait = catchUpRetry
			} else if err != nil {
				c.log.Warn("cluster: cannot fetch the configuration that this node has missed", "node", peer,
					"error", err)
				continue // a starting node is not ready yet
			}
		}
		wasBehind = peer != ""
		if !c.compared.Swap(true) {
			c.loop.Wake() // the process may be ready now
		}
	}
}

// fetch activates the configuration of a peer. The error is a reload.Refusal if this node cannot run it.
func (c *Coordinator) fetch(ctx context.Context, peer string) error {
	m := message{ID: "fetch-" + strconv.FormatInt(time.Now().UnixNano(), 36), Kind: kindFetch}
	resp := c.request(ctx, []string{peer}, m, fetchTimeout, nil)[peer]
	if resp.err != nil || resp.Revision == nil {
		return resp.err
	}
	record := history.PeerRevisions(c.node.Current())[peer]
	record.Revision = *resp.Revision
	if !c.history.Revision().IsBehind(record) {
		return nil // the files of one of the two nodes have changed in the meantime
	}
	cand, err := c.compile(resp.message, c.history.LocalFiles())
	if err != nil {
		return reload.Refusal{Cause: err}
	}
	cand.Origin, cand.Confirmed, cand.Revision = "catch-up from "+peer, true, resp.Revision
	_, err = c.reload.Activate(ctx, cand, 0)
	if err != nil && !errors.Is(err, control.ErrUpgrading) && !errors.Is(err, control.ErrStopping) {
		return reload.Refusal{Cause: err}
	}
	// Stop waiting for the commit of this configuration.
	sum := history.RolloutSum(cand.Config)
	c.slot.finishIf(nil, func(r *reservation) bool { return !r.local && r.sum == sum })
	return err
}

// handleFetch returns the last recorded configuration, which is never one on trial.
func (c *Coordinator) handleFetch() (message, error) {
	var record history.Record
	var revision history.Revision
	// History.Record updates the two values separately, on the control goroutine.
	if !c.loop.Call(func() { record, revision = c.history.Active() }) {
		return message{}, control.ErrStopping
	}
	local := c.history.LocalFiles()
	cfg, err := record.Snapshot.Config(local)
	if err != nil {
		return message{}, err
	}
	same := sameAddresses(local, cfg)
	return message{By: record.By, Snapshot: &record.Snapshot, SameAddress: same, Revision: &revision}, nil
}
