package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/history"
	"github.com/weirlb/weir/server/internal/reload"
	"github.com/weirlb/weir/server/internal/status"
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

// A trial on a node without clients proves nothing. So each node reports its traffic, and the trial runs where the clients are.

// trafficSample is how long a node counts its traffic before a trial.
const trafficSample = 500 * time.Millisecond

// entrypointUse is the evidence that clients use an entrypoint at a node, the strongest first: connections and requests during the
// sample, whether the node has a virtual IP, the rate of the last minute, and open connections.
type entrypointUse [4]float64

// measureUse samples the traffic of all entrypoints.
func (c *Coordinator) measureUse(ctx context.Context) map[string]entrypointUse {
	before := c.status.Arrivals()
	_ = backoff.Sleep(ctx, trafficSample) // a shorter sample does no harm
	after, owner := c.status.Arrivals(), 0.0
	if c.announce.OwnsAddress() {
		owner = 1
	}
	use := make(map[string]entrypointUse)
	for _, e := range c.status.Traffic().Entrypoints {
		use[e.Name] = entrypointUse{float64(status.Increase(after[e.Name], before[e.Name])), owner, e.Last1m.Connections + e.Last1m.Requests, float64(e.Active)}
	}
	return use
}

// chooseTrialNodes returns few nodes that together see the clients of all entrypoints. It prefers self, which is also the result if there
// are no clients. A node with a tenth of the busiest node's traffic is busy enough; less may be only monitoring.
func chooseTrialNodes(self string, use map[string]map[string]entrypointUse) (chosen []string) {
	nodes := control.SortedKeys(use)
	for _, entrypoint := range control.SortedKeys(use[self]) {
		for kind := range len(entrypointUse{}) {
			busiest := self
			for _, node := range nodes {
				if use[node][entrypoint][kind] > use[busiest][entrypoint][kind] {
					busiest = node
				}
			}
			most := use[busiest][entrypoint][kind]
			if most == 0 {
				continue
			}
			busy := func(node string) bool { return use[node][entrypoint][kind] >= most/10 }
			switch {
			case slices.ContainsFunc(chosen, busy):
			case busy(self):
				chosen = append(chosen, self)
			default:
				chosen = append(chosen, busiest)
			}
			break
		}
	}
	if len(chosen) == 0 {
		return []string{self}
	}
	return chosen
}
