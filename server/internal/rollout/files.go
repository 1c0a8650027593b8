package rollout

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/history"
	"github.com/weirlb/weir/server/internal/reload"
)

// filesHeadStart is how long a node waits for each node whose name comes before its own, when files have changed: they may have changed
// on all nodes at once, and one is to try them. A node that nobody offers the same configuration tries it itself.
const filesHeadStart = 2 * time.Second

// tryFiles rolls out this node's files, or waits until another node has done so with the same files.
func (c *Coordinator) tryFiles(l *reload.Candidate) error {
	sum := history.ClusterSum(l.Config)
	for {
		if other := c.awaitSame(sum); other != nil {
			return c.followTrial(l, other)
		}
		_, err := c.rollOut(c.loop.Context(), l, time.Duration(l.Config.Rollout.Trial))
		var busy busyError
		if !errors.As(err, &busy) {
			c.reload.RecordFailure(l, err)
			return err
		}
		if !c.awaitEnd(busy.reservation) {
			return control.ErrStopping
		}
	}
}

// awaitSame returns another node's rollout of the same configuration, or nil if none begins while the nodes before this one could.
func (c *Coordinator) awaitSame(sum uint64) *reservation {
	end := time.Now()
	if self := c.node.Current(); self != nil {
		partners, _ := c.Partners()
		before := slices.DeleteFunc(partners, func(name string) bool { return name > self.Name })
		end = end.Add(time.Duration(len(before)) * filesHeadStart)
	}
	for {
		now := time.Now()
		if r := c.rollouts.sameAs(sum, now); r != nil || !now.Before(end) || backoff.Sleep(c.loop.Context(), reload.TrialCheck) != nil {
			return r
		}
	}
}

// followTrial waits for the end of another node's trial. If it succeeded, this node has the configuration already, and its files count.
func (c *Coordinator) followTrial(l *reload.Candidate, other *reservation) error {
	if !c.awaitEnd(other) {
		return control.ErrStopping
	}
	if other.err != nil {
		err := fmt.Errorf("node %s has tried these files: %w", other.node, other.err)
		c.reload.RecordFailure(l, err)
		return err
	}
	_, err := c.reload.Activate(c.loop.Context(), l, 0)
	return err
}

// awaitEnd waits until a rollout has ended, or its node is considered dead. It returns false if weir stops before.
func (c *Coordinator) awaitEnd(r *reservation) bool {
	timeout := time.NewTimer(time.Until(r.expires))
	defer timeout.Stop()
	select {
	case <-r.ended:
		return true
	case <-timeout.C:
		c.rollouts.finish(r, errSilent)
		return true
	case <-c.loop.Context().Done():
		return false
	}
}
