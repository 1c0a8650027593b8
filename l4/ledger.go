package l4

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"

	"github.com/weirlb/weir/upstream"
)

// Ledger adds the connections of another process to the counters of this process. Limits, strategies and statistics
// read these counters, and so need not know of other processes. Only the owner of the topology may use it.
type Ledger struct {
	server *Server
	added  map[gauge]int64
}

// LedgerEntry is a number of connections with the same target. Any part of the target may be nil.
type LedgerEntry struct {
	ConnTarget
	Client   netip.Addr // invalid if unknown
	Accepted bool       // they count toward the limit of the process
	Open     int64
	Waiting  int64 // how many slots of the backend to keep free for them
}

// NewLedger returns an empty ledger.
func NewLedger(s *Server) *Ledger { return &Ledger{server: s} }

// Set replaces the entries.
func (l *Ledger) Set(entries []LedgerEntry) {
	want := make(map[gauge]int64)
	routes := NewConnReceiver(l.server, nil)
	for _, e := range entries {
		var route *Route
		if e.Entrypoint != nil && e.Client.IsValid() {
			route = routes.route(e.Router, e.ConnTarget)
		}
		for _, g := range gaugesOf(e.ConnTarget, route, e.Client) {
			want[g] += e.Open
		}
		if e.Accepted {
			want[processGauge{l.server}] += e.Open
		}
		if e.Backend != nil && e.Waiting > 0 {
			want[reservationGauge{e.Pool, e.Backend}] += e.Waiting
		}
	}
	changes := maps.Clone(want)
	for g, n := range l.added {
		changes[g] -= n
	}
	byOrder := func(a, b gauge) int { return cmp.Compare(orderOf(a, changes[a]), orderOf(b, changes[b])) }
	for _, g := range slices.SortedFunc(maps.Keys(changes), byOrder) {
		g.add(changes[g])
	}
	l.added = want
	l.server.waiting.serve()
}

// orderOf puts increases first, so that no slot is free in between. Room for new clients comes last, so that they find
// the slots of their predecessors.
func orderOf(g gauge, change int64) int {
	if change > 0 {
		return 0
	}
	switch g.(type) {
	case processGauge, entrypointGauge:
		return 2
	}
	return 1
}

// Open returns the number of connections to a backend.
func (l *Ledger) Open(p *upstream.Pool, b *upstream.Backend) int64 {
	return l.added[backendGauge{p, b}]
}

// Waiting returns the number of slots that are kept free at a backend.
func (l *Ledger) Waiting(p *upstream.Pool, b *upstream.Backend) int64 {
	return l.added[reservationGauge{p, b}]
}

// HandOver empties the ledger, because a successor counts its connections. Their backends' slots stay reserved.
func (l *Ledger) HandOver() {
	for g, n := range l.added {
		if b, ok := g.(backendGauge); ok {
			reservationGauge(b).add(n)
		}
	}
	l.Set(nil)
}

// remove removes a connection that this process has taken over. l may be nil.
func (l *Ledger) remove(t ConnTarget, route *Route, client netip.Addr) {
	if l == nil {
		return
	}
	for _, g := range append(gaugesOf(t, route, client), processGauge{l.server}) {
		if l.added[g] > 0 {
			l.added[g]--
			g.add(-1)
		}
	}
}

// gauge is a count of open connections. Its implementations are comparable.
type gauge interface{ add(n int64) }

// gaugesOf returns the gauges that count a connection, except the process's. route may be nil.
func gaugesOf(t ConnTarget, route *Route, client netip.Addr) (all []gauge) {
	if t.Backend != nil {
		all = append(all, backendGauge{t.Pool, t.Backend})
	}
	if t.Service != nil {
		all = append(all, serviceGauge{t.Service})
		for _, nested := range t.Service.nested.get(t.Pool) {
			all = append(all, serviceGauge{nested})
		}
	}
	if route != nil {
		for _, m := range route.Middlewares {
			if f, ok := m.(*InFlightConn); ok {
				all = append(all, clientGauge{f, client})
			}
		}
	}
	if t.Entrypoint != nil {
		all = append(all, entrypointGauge{t.Entrypoint})
	}
	return all
}

type processGauge struct{ *Server }

func (g processGauge) add(n int64) { g.elsewhere.Add(n) }

type entrypointGauge struct{ *Entrypoint }

func (g entrypointGauge) add(n int64) {
	g.active.Add(n)
	g.loopCounters[len(g.loopCounters)-1].adopted.Add(n)
}

type serviceGauge struct{ *Service }

func (g serviceGauge) add(n int64) { g.loopCounters[len(g.loopCounters)-1].adopted.Add(n) }

type backendGauge struct {
	pool    *upstream.Pool
	backend *upstream.Backend
}

func (g backendGauge) add(n int64) {
	for range n {
		g.pool.Occupy(g.backend)
	}
	for range -n {
		g.pool.Release(g.backend)
	}
}

type reservationGauge backendGauge

func (g reservationGauge) add(n int64) { g.pool.Reserve(g.backend, n) }

type clientGauge struct {
	*InFlightConn
	client netip.Addr
}

func (g clientGauge) add(n int64) {
	for range n {
		g.limit.Occupy(g.client)
	}
	for range -n {
		g.limit.Release(g.client)
	}
}
