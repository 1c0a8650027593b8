package l4

import (
	"maps"
	"time"

	"github.com/weirlb/weir/l4/flow"
)

// UDPSessions returns the approximate idle times of the flows that only a timeout ends. It omits flows whose backend
// has failed. It is safe on any goroutine.
func UDPSessions(s *Server) map[flow.Key]time.Duration {
	return listUDPFlows(s, func(f *flow.Flow, _ time.Time) bool {
		return f.Backend() != nil && !f.BackendFailed() && !f.EndsWithResponses()
	})
}

// UnansweredUDPFlows is like UDPSessions for the flows that flow.Flow.Unanswered selects.
func UnansweredUDPFlows(s *Server) map[flow.Key]time.Duration {
	return listUDPFlows(s, (*flow.Flow).Unanswered)
}

func listUDPFlows(s *Server, selects func(*flow.Flow, time.Time) bool) map[flow.Key]time.Duration {
	now := time.Now()
	var byLoop []map[flow.Key]time.Duration
	s.walk(func(*worker) visitor {
		idle := make(map[flow.Key]time.Duration)
		byLoop = append(byLoop, idle)
		return visitor{
			conn: func(*downstreamConn) {},
			flow: func(f *flowForwarder, fl *flow.Flow) {
				// A client's socket can have several flows.
				if other, seen := idle[fl.Key]; selects(fl, now) && (!seen || f.table.Idle(fl, now) < other) {
					idle[fl.Key] = f.table.Idle(fl, now)
				}
			},
		}
	})
	all := make(map[flow.Key]time.Duration)
	for _, idle := range byLoop {
		maps.Copy(all, idle)
	}
	return all
}
