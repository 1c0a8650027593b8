package l4

import (
	"maps"
	"time"

	"github.com/weirlb/weir/l4/flow"
)

// UDPSessions returns the approximate idle times of the flows that only a timeout ends. It omits flows whose backend
// has failed. It is safe on any goroutine.
func UDPSessions(s *Server) map[flow.Key]time.Duration {
	now := time.Now()
	var byLoop []map[flow.Key]time.Duration
	s.walk(func(*worker) visitor {
		idle := make(map[flow.Key]time.Duration)
		byLoop = append(byLoop, idle)
		return visitor{
			conn: func(*downstreamConn) {},
			flow: func(f *flowForwarder, fl *flow.Flow) {
				if fl.Backend() != nil && !fl.BackendFailed() && fl.Pool().Options().Responses == 0 {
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
