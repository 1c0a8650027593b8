package server

import (
	"context"
	"slices"
	"time"
)

// A trial on a node without clients proves nothing. So each node reports its traffic, and the trial runs where the clients are.

// trafficSample is how long a node counts its traffic before a trial.
const trafficSample = 500 * time.Millisecond

// entrypointUse is the evidence that clients use an entrypoint at a node, the strongest first: connections and requests during the
// sample, whether the node has a virtual IP, the rate of the last minute, and open connections.
type entrypointUse [4]float64

// measureUse samples the traffic of all entrypoints.
func (s *Server) measureUse(ctx context.Context) map[string]entrypointUse {
	before := s.arrivals()
	_ = pause(ctx, trafficSample) // a shorter sample does no harm
	after, owner := s.arrivals(), 0.0
	if m := s.addresses.Load(); m != nil && m.Holds() {
		owner = 1
	}
	use := make(map[string]entrypointUse)
	for _, e := range s.recentTraffic().Entrypoints {
		use[e.Name] = entrypointUse{float64(grown(after[e.Name], before[e.Name])), owner, e.Last1m.Connections + e.Last1m.Requests, float64(e.Active)}
	}
	return use
}

// arrivals returns how many connections, flows and requests each entrypoint has had.
func (s *Server) arrivals() map[string]uint64 {
	v := s.view.Load()
	s.counters.refresh(v.syncCounters, time.Now())
	counts := make(map[string]uint64, len(v.entrypoints))
	for name, e := range v.entrypoints {
		if e.udp != nil {
			counts[name] = totalsOfUDP(e.udp.Stats()).connections
			continue
		}
		counts[name] = totalsOfTCP(e.live.Stats()).connections
		if web := v.http.entrypoints[name]; web != nil {
			counts[name] += requestsOf(web.Stats()).all
		}
	}
	return counts
}

// chooseTrialNodes returns few nodes that together see the clients of all entrypoints. It prefers self, which is also the result if there
// are no clients. A node with a tenth of the busiest node's traffic is busy enough; less may be only monitoring.
func chooseTrialNodes(self string, use map[string]map[string]entrypointUse) (chosen []string) {
	nodes := sortedKeys(use)
	for _, entrypoint := range sortedKeys(use[self]) {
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
