package l4

import (
	"net/netip"

	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/l4/flow"
)

// BusyClients returns the ended connections and the bytes of the busiest clients since the last call. A client may be
// listed once for each loop.
func (s *Server) BusyClients() []limit.Client {
	var all []limit.Client
	s.eachWorker(func(w *worker) { all = append(all, w.busiest.Take()...) })
	return all
}

// OpenByClient returns the number of open connections of each client. Loops serve traffic meanwhile.
func (s *Server) OpenByClient() map[netip.Addr]int {
	counts := make([]map[netip.Addr]int, len(s.workers))
	s.walk(func(w *worker) visitor {
		open := make(map[netip.Addr]int)
		counts[w.loop.ID()] = open
		return visitor{
			conn: func(c *downstreamConn) { open[c.source().Addr()]++ },
			flow: func(_ *flowForwarder, f *flow.Flow) { open[f.Key.Client.Addr()]++ },
		}
	})
	all := counts[0]
	for _, open := range counts[1:] {
		for client, n := range open {
			all[client] += n
		}
	}
	return all
}
