package topology

import (
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// makePool creates a pool with its backends, or reclaims a draining pool.
func (a *applier) makePool(key plan.ServiceKey) (undo func()) {
	p, back := newPool(key, a.t.wake), a.t.drains.reclaimPool(key)
	if back != nil {
		p = back.pool
	} else {
		p.onFirstFailure(a.t.wake, a.t.probes.onProbe != nil)
		p.lastHold = a.t.inheritedHold(key)
		p.roles = health.RoleCheck{Sessions: a.t.probes.sessions, Peers: new(health.Peers)}
		p.roles.Peers.OnChange(a.t.primaries.signal)
	}
	options, members, endpoints := p.options, p.backends, endpointsOf(p.backends)
	reclaimed := a.fill(p)
	a.t.pools[key] = p
	before := len(a.t.drains.draining)
	for _, m := range members {
		if p.find(m.live.Addr()) == nil { // the configuration no longer has this backend
			m.live.SetDraining(true, a.now)
			a.t.drains.draining = append(a.t.drains.draining, &draining{from: back.from, until: back.until, backend: m})
		}
	}
	return func() {
		delete(a.t.pools, key)
		for _, l := range a.t.drains.draining[before:] {
			l.backend.live.SetDraining(false, a.now)
		}
		a.t.drains.draining = a.t.drains.draining[:before]
		for _, l := range reclaimed {
			l.reclaimed.Store(false)
			l.backend.live.SetDraining(true, a.now)
			a.t.drains.draining = append(a.t.drains.draining, l)
		}
		if back == nil {
			return
		}
		for i, m := range members {
			m.live.SetEndpoint(endpoints[i])
		}
		p.set(options, members, a.now)
		back.reclaimed.Store(false)
		a.t.drains.draining = append(a.t.drains.draining, back)
	}
}

// fill sets the options and backends of a pool as planned, and records the removed backends.
func (a *applier) fill(p *Pool) (reclaimed []*draining) {
	want := a.to.Pool(p.service)
	endpoints := p.endpoints(want.Endpoints)
	if len(p.sources) == 0 && len(want.Sources) > 0 { // sources start once all entrypoints are open
		endpoints = discovery.Union(endpoints, a.t.knownEndpoints(want.Sources))
	}
	reclaimed, removed := a.t.fill(p, want, endpoints, a.now)
	for _, m := range removed {
		a.removed[m.live.Key()] = m
	}
	return reclaimed
}

func (a *applier) updatePool(key plan.ServiceKey) { a.fill(a.t.pools[key]) }

func (a *applier) setSources(key plan.ServiceKey) {
	var listed []upstream.Endpoint
	if old := a.t.plan.Pool(key); old != nil {
		listed = old.Endpoints
	}
	a.t.updateSources(a.t.pools[key], a.to.Pool(key), listed)
}

func (a *applier) setChecks(key plan.ServiceKey) {
	a.t.primaries.updateRoles(a.t.pools[key], a.to.Pool(key))
	if err := a.t.pools[key].startChecks(a.to.Pool(key).Check, a.t.probes, a.now); err != nil {
		// Not reached: compile has created a prober from the same values.
		a.t.log.Error("cannot start health check", "service", key.String(), "error", err)
	}
}

// drain starts to drain a backend that was removed from the list, unless discovery still has it.
func (a *applier) drain(k upstream.Key) {
	if m := a.removed[k]; m != nil {
		delete(a.removed, k)
		a.t.drains.drain(m, a.now)
	}
}

// drainRemoved does the same for backends of removed discovery sources.
func (a *applier) drainRemoved() {
	for _, m := range a.removed {
		a.t.drains.drain(m, a.now)
	}
}

// drainPool starts to drain a pool that no service uses anymore.
func (a *applier) drainPool(key plan.ServiceKey) {
	p := a.t.pools[key]
	p.stopSources()
	p.stopChecks()
	p.stopRebalance()
	a.t.primaries.signal()
	delete(a.t.pools, key)
	a.t.drains.draining = append(a.t.drains.draining, a.t.drains.newDraining(&draining{pool: p}, a.t.plan.Grace(), a.now))
}

func (a *applier) makeService(key plan.ServiceKey) (undo func()) {
	chooser := a.chooser(key)
	undoChooser := replace(a.t.choosers, key, chooser)
	var undoService func()
	if key.Protocol == plan.UDP {
		undoService = replace(a.t.udpServices, key, a.t.engine.NewUDPService(key.Name, chooser))
	} else {
		undoService = replace(a.t.services, key, a.t.engine.NewService(key.Name, chooser))
	}
	return func() { undoService(); undoChooser() }
}

func (a *applier) chooseService(key plan.ServiceKey) {
	chooser := a.chooser(key)
	a.t.choosers[key] = chooser
	if s := a.t.udpServices[key]; s != nil {
		s.SetChooser(chooser)
		return
	}
	a.t.services[key].SetChooser(chooser)
}

// chooser returns the new chooser of a service. A chooser that no step replaces keeps its round-robin state.
func (a *applier) chooser(key plan.ServiceKey) upstream.Chooser {
	if !a.replacedChoosers[key] {
		return a.t.choosers[key]
	}
	if c, ok := a.newChoosers[key]; ok {
		return c
	}
	child := func(name string) upstream.Chooser { return a.chooser(key.Protocol.Key(name)) }
	var c upstream.Chooser
	switch p := a.to.Services[key]; {
	case p.Pool != nil:
		c = a.t.pools[key].live
	case p.Failover != nil:
		c = upstream.Failover{Service: child(p.Failover.Service), Fallback: child(p.Failover.Fallback)}
	default:
		var children []upstream.Child
		for _, w := range a.t.overriddenChildren(key, p.Weighted) {
			children = append(children, upstream.Child{Chooser: child(w.Service), Weight: w.Weight})
		}
		c = upstream.NewWeighted(children)
	}
	a.newChoosers[key] = c
	return c
}
