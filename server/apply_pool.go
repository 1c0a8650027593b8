package server

import (
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/upstream"
)

// makePool creates a pool with its backends, or takes back one that is draining.
func (a *applier) makePool(name string) (undo func()) {
	p, back := newPool(name, a.wake), a.reclaimPool(name)
	if back != nil {
		p = back.pool
	} else {
		p.onFirstFailure(a.wake, a.probeCallbacks.onProbe != nil)
		p.ordered = a.holdBefore(name)
		p.roles = health.RoleCheck{Sessions: a.sessions, Peers: new(health.Peers)}
		p.roles.Peers.OnChange(a.primaries.signal)
	}
	options, members, endpoints := p.options, p.backends, endpointsOf(p.backends)
	reclaimed := a.fill(p, name)
	a.pools[name] = p
	before := len(a.draining)
	for _, m := range members {
		if p.find(m.live.Addr()) == nil { // the configuration no longer has this backend
			m.live.SetDraining(true, a.now)
			a.draining = append(a.draining, &draining{from: back.from, until: back.until, backend: m})
		}
	}
	return func() {
		delete(a.pools, name)
		for _, l := range a.draining[before:] {
			l.backend.live.SetDraining(false, a.now)
		}
		a.draining = a.draining[:before]
		for _, l := range reclaimed {
			l.kept.Store(false)
			l.backend.live.SetDraining(true, a.now)
			a.draining = append(a.draining, l)
		}
		if back == nil {
			return
		}
		for i, m := range members {
			m.live.SetEndpoint(endpoints[i])
		}
		p.set(options, members, a.now)
		back.kept.Store(false)
		a.draining = append(a.draining, back)
	}
}

// fill sets options and backends of a pool as planned, and records the removed backends.
func (a *applier) fill(p *pool, name string) (reclaimed []*draining) {
	want := a.to.pool(name)
	endpoints := p.endpoints(want.endpoints)
	if len(p.sources) == 0 && len(want.sources) > 0 { // sources start once all entrypoints are open
		endpoints = discovery.Union(endpoints, a.knownEndpoints(want.sources))
	}
	reclaimed, removed := a.topology.fill(p, name, want, endpoints, a.now)
	for _, m := range removed {
		a.removed[m.live.Key()] = m
	}
	return reclaimed
}

func (a *applier) updatePool(name string) { a.fill(a.pools[name], name) }

func (a *applier) setSources(name string) {
	var listed []upstream.Endpoint
	if old := a.plan.pool(name); old != nil {
		listed = old.endpoints
	}
	a.updateSources(a.pools[name], a.to.pool(name), listed)
}

func (a *applier) setChecks(name string) {
	a.updateRoles(name, a.pools[name], a.to.pool(name))
	if err := a.pools[name].startChecks(a.to.pool(name).check, a.probeCallbacks, a.now); err != nil {
		// Not reached: compile has created a prober from the same values.
		a.log.Error("cannot start health check", "service", name, "error", err)
	}
}

// drain starts to drain a backend that was removed from the list, unless discovery still has it.
func (a *applier) drain(k upstream.Key) {
	if m := a.removed[k]; m != nil {
		delete(a.removed, k)
		a.topology.drain(m, a.now)
	}
}

// drainRemoved does the same for backends of removed discovery sources.
func (a *applier) drainRemoved() {
	for _, m := range a.removed {
		a.topology.drain(m, a.now)
	}
}

// drainPool starts to drain a pool that no service uses any more.
func (a *applier) drainPool(name string) {
	p := a.pools[name]
	p.stopSources()
	p.stopChecks()
	p.stopRebalance()
	a.primaries.signal()
	delete(a.pools, name)
	a.draining = append(a.draining, a.newDraining(&draining{pool: p}, a.plan.grace(), a.now))
}
