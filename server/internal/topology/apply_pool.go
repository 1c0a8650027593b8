package topology

import (
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// makePool creates a pool with its backends, or takes back one that is draining.
func (a *applier) makePool(name string) (undo func()) {
	p, back := newPool(name, a.t.wake), a.t.drains.reclaimPool(name)
	if back != nil {
		p = back.pool
	} else {
		p.onFirstFailure(a.t.wake, a.t.probeCallbacks.onProbe != nil)
		p.ordered = a.t.holdBefore(name)
		p.roles = health.RoleCheck{Sessions: a.t.probeCallbacks.sessions, Peers: new(health.Peers)}
		p.roles.Peers.OnChange(a.t.primaries.signal)
	}
	options, members, endpoints := p.options, p.backends, endpointsOf(p.backends)
	reclaimed := a.fill(p, name)
	a.t.pools[name] = p
	before := len(a.t.drains.draining)
	for _, m := range members {
		if p.find(m.live.Addr()) == nil { // the configuration no longer has this backend
			m.live.SetDraining(true, a.now)
			a.t.drains.draining = append(a.t.drains.draining, &draining{from: back.from, until: back.until, backend: m})
		}
	}
	return func() {
		delete(a.t.pools, name)
		for _, l := range a.t.drains.draining[before:] {
			l.backend.live.SetDraining(false, a.now)
		}
		a.t.drains.draining = a.t.drains.draining[:before]
		for _, l := range reclaimed {
			l.kept.Store(false)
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
		back.kept.Store(false)
		a.t.drains.draining = append(a.t.drains.draining, back)
	}
}

// fill sets options and backends of a pool as planned, and records the removed backends.
func (a *applier) fill(p *Pool, name string) (reclaimed []*draining) {
	want := a.to.Pool(name)
	endpoints := p.endpoints(want.Endpoints)
	if len(p.sources) == 0 && len(want.Sources) > 0 { // sources start once all entrypoints are open
		endpoints = discovery.Union(endpoints, a.t.knownEndpoints(want.Sources))
	}
	reclaimed, removed := a.t.fill(p, name, want, endpoints, a.now)
	for _, m := range removed {
		a.removed[m.live.Key()] = m
	}
	return reclaimed
}

func (a *applier) updatePool(name string) { a.fill(a.t.pools[name], name) }

func (a *applier) setSources(name string) {
	var listed []upstream.Endpoint
	if old := a.t.plan.Pool(name); old != nil {
		listed = old.Endpoints
	}
	a.t.updateSources(a.t.pools[name], a.to.Pool(name), listed)
}

func (a *applier) setChecks(name string) {
	a.t.primaries.updateRoles(name, a.t.pools[name], a.to.Pool(name))
	if err := a.t.pools[name].startChecks(a.to.Pool(name).Check, a.t.probeCallbacks, a.now); err != nil {
		// Not reached: compile has created a prober from the same values.
		a.t.log.Error("cannot start health check", "service", name, "error", err)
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

// drainPool starts to drain a pool that no service uses any more.
func (a *applier) drainPool(name string) {
	p := a.t.pools[name]
	p.stopSources()
	p.stopChecks()
	p.stopRebalance()
	a.t.primaries.signal()
	delete(a.t.pools, name)
	a.t.drains.draining = append(a.t.drains.draining, a.t.drains.newDraining(&draining{pool: p}, a.t.plan.Grace(), a.now))
}

func (a *applier) makeService(key string) (undo func()) {
	chooser := a.chooser(key)
	undoChooser := replace(a.t.choosers, key, chooser)
	var undoService func()
	if name, protocol := plan.SplitKey(key); protocol == "udp" {
		undoService = replace(a.t.udpServices, key, a.t.engine.NewUDPService(name, chooser))
	} else {
		undoService = replace(a.t.services, key, a.t.engine.NewService(name, chooser))
	}
	return func() { undoService(); undoChooser() }
}

func (a *applier) chooseService(name string) {
	chooser := a.chooser(name)
	a.t.choosers[name] = chooser
	if s := a.t.udpServices[name]; s != nil {
		s.SetChooser(chooser)
		return
	}
	a.t.services[name].SetChooser(chooser)
}

// chooser returns the new chooser of a service. Choosers that no step replaces stay, with the state of their weighted round robin.
func (a *applier) chooser(name string) upstream.Chooser {
	if !a.replacedChoosers[name] {
		return a.t.choosers[name]
	}
	if c, ok := a.newChoosers[name]; ok {
		return c
	}
	var c upstream.Chooser
	switch p := a.to.Services[name]; {
	case p.Pool != nil:
		c = a.t.pools[name].live
	case p.Failover != nil:
		c = upstream.Failover{Service: a.chooser(p.Failover.Service), Fallback: a.chooser(p.Failover.Fallback)}
	default:
		var children []upstream.Child
		for _, w := range a.t.weighedChildren(name, p.Weighted) {
			children = append(children, upstream.Child{Chooser: a.chooser(w.Service), Weight: w.Weight})
		}
		c = upstream.NewWeighted(children)
	}
	a.newChoosers[name] = c
	return c
}
