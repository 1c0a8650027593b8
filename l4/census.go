package l4

import (
	"net/netip"
	"slices"

	"github.com/weirlb/weir/upstream"
)

// ConnGroup names what some connections count toward. Fields that do not apply are zero. Its JSON form is a protocol
// between releases.
type ConnGroup struct {
	Entrypoint string         `json:"entrypoint,omitzero"`
	Local      netip.AddrPort `json:"local,omitzero"` // an address of the entrypoint
	Router     string         `json:"router,omitzero"`
	Service    string         `json:"service,omitzero"`
	Backend    upstream.Key   `json:"backend,omitzero"`
	Client     netip.Addr     `json:"client,omitzero"` // only if the router limits each client
}

// Census counts the TCP connections that a server itself has open.
type Census struct {
	Groups    map[ConnGroup]int64
	Waiting   map[*upstream.Pool]int64 // routed connections that have no backend yet, and may get one of the pool
	Offloaded bool                     // at least one connection is offloaded
}

func newCensus() Census {
	return Census{Groups: make(map[ConnGroup]int64), Waiting: make(map[*upstream.Pool]int64)}
}

// Census visits all connections. Loops serve traffic meanwhile.
func (s *Server) Census() Census {
	byLoop := make([]Census, len(s.workers))
	s.walk(func(w *worker) visitor {
		byLoop[w.loop.ID()] = newCensus()
		return visitor{conn: byLoop[w.loop.ID()].add}
	})
	all := newCensus()
	for _, part := range byLoop {
		for g, n := range part.Groups {
			all.Groups[g] += n
		}
		for p, n := range part.Waiting {
			all.Waiting[p] += n
		}
		all.Offloaded = all.Offloaded || part.Offloaded
	}
	return all
}

func (s *Census) add(c *downstreamConn) {
	e := c.settings.entrypoint
	g := ConnGroup{Entrypoint: e.Name()}
	if e.sockets != nil {
		g.Local = e.sockets.Addrs()[0]
	}
	if c.route != nil {
		g.Router, g.Service = c.route.Name, c.route.Service.Name()
		if slices.ContainsFunc(c.route.Middlewares, limitsClients) {
			g.Client = c.source().Addr()
		}
	}
	if c.upstreamState != nil && c.Backend != nil {
		g.Backend = c.Backend.Key()
	} else if c.route != nil && c.phase < relaying {
		for _, p := range upstream.Pools(*c.route.Service.chooser.Load()) {
			s.Waiting[p]++
		}
	}
	s.Groups[g]++
	s.Offloaded = s.Offloaded || c.isOffloaded()
}

func limitsClients(m Middleware) bool {
	_, ok := m.(*InFlightConn)
	return ok
}
