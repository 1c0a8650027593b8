package rollout

import (
	"cmp"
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

// headStart is how long a node with changed files waits for each node whose name sorts before its own. The files may
// have changed on all nodes at once, and only one node should lead their trial.
const headStart = 2 * time.Second

// tryFiles rolls out this node's files, or waits until another node has rolled out the same files.
func (c *Coordinator) tryFiles(cand *reload.Candidate) error {
	sum := history.RolloutSum(cand.Config)
	for {
		if other := c.awaitSame(sum); other != nil {
			return c.followTrial(cand, other)
		}
		_, err := c.rollOut(c.loop.Context(), cand, time.Duration(cand.Config.Rollout.Trial))
		var busy busyError
		if !errors.As(err, &busy) {
			c.reload.RecordFailure(cand, err)
			return err
		}
		if !c.awaitEnd(busy.reservation) {
			return control.ErrStopping
		}
	}
}

// awaitSame returns another node's rollout of the same configuration, or nil if none begins during the head start.
func (c *Coordinator) awaitSame(sum uint64) *reservation {
	end := time.Now()
	if self := c.node.Current(); self != nil {
		peers, _ := c.Peers()
		earlier := slices.DeleteFunc(peers, func(name string) bool { return name > self.Name })
		end = end.Add(time.Duration(len(earlier)) * headStart)
	}
	for {
		now := time.Now()
		r := c.slot.findSame(sum, now)
		if r != nil || !now.Before(end) || backoff.Sleep(c.loop.Context(), reload.TrialPollInterval) != nil {
			return r
		}
	}
}

// followTrial waits for another node's rollout. If it succeeds, this node already runs the configuration, and activates
// its own files so that they no longer count as overridden.
func (c *Coordinator) followTrial(cand *reload.Candidate, other *reservation) error {
	if !c.awaitEnd(other) {
		return control.ErrStopping
	}
	if other.err != nil {
		err := fmt.Errorf("node %s has tried these files: %w", other.leader, other.err)
		c.reload.RecordFailure(cand, err)
		return err
	}
	_, err := c.reload.Activate(c.loop.Context(), cand, 0)
	return err
}

// trafficSample is how long a node measures its traffic before a trial. A trial on a node without clients proves
// nothing, so the trial runs where the clients are.
const trafficSample = 500 * time.Millisecond

// entrypointTraffic is the evidence that clients use an entrypoint on a node, the strongest first: connections and
// requests during the sample, whether the node owns a virtual IP, the rate of the last minute, and open connections.
type entrypointTraffic [4]float64

// measureTraffic samples the traffic of all entrypoints.
func (c *Coordinator) measureTraffic(ctx context.Context) map[string]entrypointTraffic {
	before := c.status.Arrivals()
	_ = backoff.Sleep(ctx, trafficSample) // a shorter sample does no harm
	after, owner := c.status.Arrivals(), 0.0
	if c.announce.OwnsVirtualIP() {
		owner = 1
	}
	traffic := make(map[string]entrypointTraffic)
	for _, e := range c.status.Traffic().Entrypoints {
		arrivals := float64(status.Increase(after[e.Name], before[e.Name]))
		rate := e.Last1m.Connections + e.Last1m.Requests
		traffic[e.Name] = entrypointTraffic{arrivals, owner, rate, float64(e.Active)}
	}
	return traffic
}

// chooseTrialNodes returns a few nodes that together have clients on all used entrypoints. It prefers self, which is
// also the result if there are no clients. A node needs a tenth of the busiest node's traffic, because less traffic
// may be only monitoring.
func chooseTrialNodes(self string, traffic map[string]map[string]entrypointTraffic) (chosen []string) {
	nodes := append([]string{self}, control.SortedKeys(traffic)...)
	for _, entrypoint := range control.SortedKeys(traffic[self]) {
		for kind := range len(entrypointTraffic{}) {
			of := func(node string) float64 { return traffic[node][entrypoint][kind] }
			busiest := slices.MaxFunc(nodes, func(a, b string) int { return cmp.Compare(of(a), of(b)) })
			if of(busiest) == 0 {
				continue
			}
			switch busy := func(node string) bool { return of(node) >= of(busiest)/10 }; {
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
