package kernel

import (
	"cmp"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/weirlb/weir/internal/network/nat"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// origin is an entrypoint that has sent flows to a server. The kernel knows a flow by that entrypoint's name. So an
// origin lasts as long as its flows, even if the entrypoint is renamed, is removed, or begins to relay.
type origin struct {
	path                 topology.Path        // with the present names
	entrypoint           *topology.Entrypoint // the last entrypoint of the path; nil if there has been none
	keepClient, noEvents bool
	direct               bool
	counters             *counters // nil if the path has never led to a backend

	former  bool           // it opens no new flows
	pool    *topology.Pool // of a former origin whose flows may continue; otherwise nil
	counted *atomic.Bool   // all flows of a former origin have been counted; nil until that is requested
}

// hasEnded reports whether an origin has no flows, and gets none.
func (o *origin) hasEnded() bool {
	return o.counted != nil && o.counted.Load() && (o.counters == nil || o.counters.flows.open.Load() == 0)
}

// updateCounters returns the counters of all backends that may have flows in the kernel. It keeps existing counters.
func (k *Forwarder) updateCounters() map[nat.Server]nat.Counters {
	previous := k.origins
	k.origins = k.configuredOrigins()
	configured := make(map[*upstream.Backend]*origin)
	for _, o := range k.origins {
		configured[o.counters.backend] = o
	}
	for server, o := range previous {
		if k.origins[server] == nil && !o.direct && !o.hasEnded() {
			k.relocate(server, o, configured)
			k.origins[server] = o
		}
	}
	all, used := make(map[nat.Server]nat.Counters), make(map[*upstream.Backend]bool)
	k.counters = make(map[route]*counters)
	for server, o := range k.origins {
		if c := o.counters; c != nil {
			k.counters[c.route], all[server], used[c.backend] = c, c, true
		}
	}
	k.index = indexCounters(k.counters)
	maps.DeleteFunc(k.flows, func(b *upstream.Backend, f *backendFlows) bool {
		return !used[b] && f.open.Load() == 0 && f.inherited.Load() <= 0
	})
	return all
}

// configuredOrigins returns the origins of the entrypoints with kernel forwarding.
func (k *Forwarder) configuredOrigins() map[nat.Server]*origin {
	all := make(map[nat.Server]*origin)
	for name, e := range k.topology.Entrypoints() {
		p, pool := k.topology.Plan().Entrypoints[name].Kernel, k.poolOf(name)
		if pool == nil {
			continue
		}
		path := topology.Path{Local: e.Addrs()[0], Entrypoint: name, Router: p.Router, Service: p.Service, Pool: p.Service}
		backends := k.topology.Drains().Backends(p.Service)
		for _, b := range pool.Backends() {
			backends = append(backends, b.Live())
		}
		for _, b := range backends {
			path.Server = b.Addr()
			server := nat.Server{Service: name, Addr: b.Addr()}
			o := &origin{path: path, entrypoint: e, keepClient: p.KeepClient, noEvents: p.NoEvents, direct: p.DSR}
			o.counters = k.countersOf(server, o, pool.Live(), b)
			all[server] = o
		}
	}
	return all
}

// relocate finds a former origin in the configuration. Without a place there, its flows end within the grace period,
// and keep their last backend until then.
func (k *Forwarder) relocate(server nat.Server, o *origin, configured map[*upstream.Backend]*origin) {
	o.former, o.pool = true, nil
	if k.poolOf(server.Service) != nil {
		return // the entrypoint forwards to other servers
	}
	o.path = topology.Locate(k.topology, o.path)
	if k.topology.Entrypoint(o.path.Entrypoint) == nil && o.entrypoint != nil {
		o.path.Entrypoint = o.entrypoint.Name() // the address does not lead to a renamed entrypoint that has lost it
		o.path = topology.Locate(k.topology, o.path)
	}
	_, found := k.topology.LiveBackend(upstream.Key{Service: o.path.Pool.String(), Addr: server.Addr})
	if c := o.counters; c != nil && c.backend != found && k.poolOf(o.path.Entrypoint) != nil {
		// After a merge or split, the flows that no entrypoint adopts stay with their backend, or end with it.
		if configured[c.backend] == nil {
			return
		}
		o.path = configured[c.backend].path
	}
	o.path.Service = o.path.Pool
	e := k.topology.Entrypoint(o.path.Entrypoint)
	o.entrypoint = cmp.Or(e, o.entrypoint)
	pool, b := k.topology.LiveBackend(upstream.Key{Service: o.path.Pool.String(), Addr: server.Addr})
	if e != nil && b != nil && (e.UDP() != nil) == (o.path.Pool.Protocol == plan.UDP) {
		o.pool, o.counters = k.topology.Pool(o.path.Pool), k.countersOf(server, o, pool, b)
	}
}

func (k *Forwarder) countersOf(server nat.Server, o *origin, pool *upstream.Pool, b *upstream.Backend) *counters {
	p := o.path
	r := route{
		server: server, entrypoint: p.Entrypoint, router: p.Router, service: p.Service.Name, pool: pool, backend: b,
		udp: p.Service.Protocol == plan.UDP, noEvents: o.noEvents, tallies: k.topology.Tallies(p.Entrypoint, p.Service),
	}
	if c := k.counters[r]; c != nil {
		return c
	}
	return &counters{route: r, flows: k.flowsOf(pool, b), log: k.records, full: k.reviewShares}
}

// moveCounts counts the flows of removed services and replaced entrypoints toward the objects that have taken over
// their origins.
func (k *Forwarder) moveCounts(before map[route]*counters) {
	heir := func(c *counters) *counters {
		o := k.origins[c.server]
		if o == nil || o.counters == nil || (o.counters.backend == c.backend && o.counters.tallies == c.tallies) {
			return c
		}
		if o.counters.backend != c.backend && k.topology.Pool(o.path.Pool.Protocol.Key(c.service)) != nil {
			return c
		}
		return o.counters
	}
	if !slices.ContainsFunc(slices.Collect(maps.Values(before)), func(c *counters) bool { return heir(c) != c }) {
		return
	}
	k.nat.Load().ReplaceCounters(func(old nat.Counters) nat.Counters {
		from := old.(*counters)
		to := heir(from)
		from.MoveTo(to)
		return to
	})
}

// formerServices returns services without addresses, which let the flows of former origins continue, and their pools.
func (k *Forwarder) formerServices() (all []nat.Service, pools []*topology.Pool) {
	var kept []nat.Server
	for server, o := range k.origins {
		if o.pool != nil {
			kept = append(kept, server)
		}
	}
	slices.SortFunc(kept, func(a, b nat.Server) int {
		return cmp.Or(cmp.Compare(a.Service, b.Service), a.Addr.Compare(b.Addr))
	})
	for i, server := range kept {
		o := k.origins[server]
		if i == 0 || kept[i-1].Service != server.Service {
			all = append(all, k.formerService(server.Service, o))
		}
		s := &all[len(all)-1]
		addInactive(s, o.counters.backend)
		if s.Network == "udp" && slices.Contains(k.drainingSessions(o.pool), server.Addr) {
			s.Inactive = append(s.Inactive, server.Addr)
			s.Draining = append(s.Draining, server.Addr)
		}
		if i == len(kept)-1 || kept[i+1].Service != server.Service {
			k.claimRelayed(s, o)
		}
		pools = append(pools, o.pool)
	}
	return all, slices.Compact(pools)
}

func (k *Forwarder) formerService(name string, o *origin) nat.Service {
	p := k.topology.Plan().Entrypoints[o.path.Entrypoint]
	s := nat.Service{
		Name: name, Network: p.Network(), Grace: p.Grace, KeepClient: o.keepClient, NoEvents: o.noEvents,
		KeepPort: o.pool.Options().KeepPort, Floating: k.topology.Plan().SharesAddress(p),
	}
	if k.poolOf(o.path.Entrypoint) == o.pool {
		s.RenamedTo = o.path.Entrypoint
	}
	return s
}

// countFormer requests a count of the flows of origins that have just stopped to open flows.
func (k *Forwarder) countFormer() {
	for _, o := range k.origins {
		if o.former && o.counted == nil {
			counted := new(atomic.Bool)
			o.counted = counted
			k.nat.Load().AfterReconcile(func() { counted.Store(true) })
		}
	}
}
