package rollout

import (
	"context"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/status"
)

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
