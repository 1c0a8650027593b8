package standby

import (
	"bytes"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// pool connects a service to the topology and the cluster. It implements environment.
type pool struct {
	*topology.StandbyPool
	manager *Manager
	service *service

	names     []plan.ServiceKey // under which the last report was published
	due       time.Time         // when the next step is due although nothing has changed
	updates   uint64            // Pool.Updates after the last step
	round     uint64            // the last Reconcile that has found the pool
	published []byte            // the last report
	relayed   progress          // as last sent to the replaced processes
}

func reportKey(service plan.ServiceKey) cluster.Key {
	return cluster.Key(cluster.KindStandby) + cluster.Key(service.String())
}

// Complete also waits for the providers if the active server is missing, because one of them may still list it.
func (p *pool) Complete() bool {
	if active := p.recorded().Addr; p.manager.loop.Phase().Startup == control.Waiting && active.IsValid() {
		return p.StandbyPool.Complete() && find(p.servers(), active).state != removed
	}
	return p.StandbyPool.Complete()
}

func (p *pool) servers() []server {
	all := make([]server, len(p.Backends()))
	for i, b := range p.Backends() {
		status := b.Live().Status()
		s := server{addr: status.Addr, state: stateOf(&status, b.Checker() != nil), priority: status.Priority}
		stats := b.Live().Stats()
		s.sessions = uint64(max(stats.Active, 0))
		s.connections = stats.Connections
		if s.state == down && s.addr == p.service.Chosen.Addr {
			v := p.Verdict(b, time.Now())
			s.unproven = v.Unproven
			if v.ProofDue {
				b.ProbeNow()
			}
		}
		if s.state == drained && s.addr == p.service.Chosen.Addr && status.Health != upstream.Down {
			s.finishBy = p.SwitchoverDeadline(p.manager.topology.Overrides(), s.addr, time.Now())
		}
		s.uncounted = (s.unproven || !s.finishBy.IsZero()) && hasUncountedSessions(p.manager.topology.Plan(), p.Service())
		if b.Checker() == nil {
			s.failures = status.Ejections
		} else {
			check := b.Checker().Status()
			s.probed, s.since = check.At, control.Later(check.Since, status.Since)
			if check.Err != nil {
				s.failures = 1
			}
		}
		if s.state == up && status.Ejected() && p.Options().Datagrams {
			s.state = ejected
		}
		if s.state == up && status.LastResort > 0 && p.hasBetterReplica(b) {
			s.state = stale
		}
		all[i] = s
	}
	return all
}

// hasUncountedSessions reports whether a service uses direct server return, or its flows outlive their node.
func hasUncountedSessions(p *plan.Plan, service plan.ServiceKey) bool {
	var keeping []string
	for name, e := range p.Entrypoints {
		if e.Options.KeepConnections {
			keeping = append(keeping, name)
		}
		if k := e.Kernel; k != nil && k.Service == service && (k.DSR || (k.KeepClient && p.SharesAddress(e))) {
			return true
		}
	}
	return len(keeping) > 0 && slices.Contains(p.ServicesOf(keeping), service)
}

// staleAfter is how long a replica may have broken replication before another one replaces it, which closes sessions.
const staleAfter = 10 * time.Second

// hasBetterReplica reports whether a usable server has still replicated staleAfter after the replication of b broke.
func (p *pool) hasBetterReplica(b *topology.Backend) bool {
	if b.Checker() == nil {
		return false
	}
	broken := b.Checker().Status().Replication
	return broken.Fault != "" && slices.ContainsFunc(p.Backends(), func(other *topology.Backend) bool {
		if other.Checker() == nil {
			return false
		}
		status, check := other.Live().Status(), other.Checker().Status()
		return stateOf(&status, true) == up && check.Replication.Fault == "" && check.At.Sub(broken.Since) > staleAfter
	})
}

func stateOf(s *upstream.Status, checked bool) state {
	switch {
	case s.Draining || s.Weight == 0:
		return drained
	case s.Health == upstream.Down:
		return down
	case checked && s.Health == upstream.Unknown:
		return pending
	case !checked && s.Ejected():
		return ejected
	}
	return up
}

func (p *pool) probe(addr netip.AddrPort) {
	if b := p.FindByName(upstream.Show(addr)); b != nil && b.Checker() != nil {
		b.ProbeNow()
	}
}

func (p *pool) recorded() choice {
	r := p.manager.topology.Primaries().Record(p.Service())
	return choice{r.Addr, r.Term, r.Failover}
}

func (p *pool) record(next netip.AddrPort, cause string, failover bool) {
	primaries := p.manager.topology.Primaries()
	r := primaries.Record(p.Service()).Choose(next, time.Now())
	r.Failover = failover
	primaries.Adopt(p.Service(), r)
	p.manager.loop.Log.Info("active server chosen", "service", p.Service().Name, "backend", upstream.Show(next),
		"cause", cause)
}

// peers ignores nodes without a report: they lack the service, are starting, or run an earlier release.
func (p *pool) peers() (all []report) {
	self := p.manager.node.Current()
	if self == nil {
		return nil
	}
	names := p.currentNames()
	// Read fails only if the node has stopped.
	_ = self.Read(func(store *cluster.Store, members cluster.Members, _ *cluster.OperatorOrders) {
		for name, m := range members {
			silent := !m.Heard.IsZero() && time.Since(m.Heard) > cluster.MaxSilence
			if r, ok := findReport(store, name, names); ok && name != self.Name && !silent {
				all = append(all, r)
			}
		}
	})
	return all
}

// currentNames returns the names by which other nodes and processes may know the service.
func (p *pool) currentNames() []plan.ServiceKey {
	return p.manager.topology.Primaries().Names(p.Service())
}

// findReport returns a node's report about a service, under any of the service's names.
func findReport(store *cluster.Store, node string, names []plan.ServiceKey) (report, bool) {
	for _, service := range names {
		stored, _ := store.Get(node, reportKey(service))
		if r, ok := decodeReport(stored.Value); ok {
			return r, true
		}
	}
	return report{}, false
}

func (p *pool) publish(r report) {
	self, value := p.manager.node.Current(), r.encode()
	names := p.currentNames()
	if self == nil || (bytes.Equal(value, p.published) && slices.Equal(names, p.names)) {
		return
	}
	p.withdraw(names)
	p.published, p.names = value, names
	for _, service := range names {
		if err := self.Set(reportKey(service), value); err != nil {
			p.warn("cannot report the active server to the other nodes: " + err.Error())
		}
	}
}

// withdraw deletes the published reports, except under some names, and under the names that other services now have.
func (p *pool) withdraw(except []plan.ServiceKey) {
	self := p.manager.node.Current()
	for _, service := range p.names {
		if self != nil && !slices.Contains(except, service) && p.manager.pools[service] == nil {
			_ = self.Delete(reportKey(service)) // fails only if the node has stopped
		}
	}
}

func (p *pool) warn(text string) {
	p.manager.loop.Log.Warn("active server needs attention", "service", p.Service().Name, "cause", text)
	p.manager.loop.Events.Warning(p.event("role-conflict", text))
}

func (p *pool) event(kind, text string) admin.Event {
	return admin.Event{
		Kind: kind, Service: p.Service().Name, Protocol: string(p.Service().Protocol),
		Backend: upstream.Show(p.service.Chosen.Addr), Text: text,
	}
}
