package standby

import (
	"net/netip"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
)

const (
	// busyInterval is the time between two steps of a service that waits for probes, connections or other nodes.
	busyInterval = 25 * time.Millisecond
	// idleInterval is the time between two steps of other services.
	idleInterval = 250 * time.Millisecond
	// startupWait is how long UDP services without an active server delay readiness. Datagrams cannot be queued.
	startupWait = 2 * time.Second
	// messageProgress is the name of the services' progress in a parcel, and in messages to replaced processes.
	messageProgress = "activeServers"
)

// progressByService is the content of messageProgress.
type progressByService = map[plan.ServiceKey]progress

// Manager runs the services that use one server at a time. Only the control goroutine may call its methods.
type Manager struct {
	loop      *control.Loop
	topology  *topology.Topology
	node      *node.Node
	pools     map[plan.ServiceKey]*pool
	inherited progressByService // cleared by Start
	started   time.Time
	round     uint64 // number of calls of Reconcile
}

// New returns a manager that follows the topology.
func New(loop *control.Loop, t *topology.Topology, n *node.Node) *Manager {
	m := &Manager{loop: loop, topology: t, node: n, pools: make(map[plan.ServiceKey]*pool)}
	n.Subscribe(node.Subscriber{Joined: m.republish, Update: m.handleUpdate})
	loop.Relay.Handle(messageProgress, m.followSuccessor)
	return m
}

func (m *Manager) add(from *topology.StandbyPool) *pool {
	p := &pool{StandbyPool: from, manager: m}
	p.service = newService(p)
	m.pools[from.Service()] = p
	return p
}

// Reconcile implements control.Reconciler.
func (m *Manager) Reconcile(now time.Time) (next time.Time) {
	m.round++
	m.followRenames()
	for from := range topology.StandbyPools(m.topology) {
		p := m.pools[from.Service()]
		if p == nil || p.StandbyPool != from {
			p = m.add(from)
		}
		p.round = m.round
		if !now.Before(p.due) || p.updates != p.Updates() || p.recorded() != p.service.Chosen {
			m.step(p, now)
		}
		next = control.Earlier(next, p.due)
	}
	m.dropRemoved()
	m.relay()
	return next
}

// followRenames keeps the state of the services that a reload has renamed.
func (m *Manager) followRenames() {
	for service, p := range m.pools {
		if service != p.Service() {
			plan.Move(m.pools, service, p.Service())
		}
	}
}

// step runs a service. During an upgrade, neither process changes the active server until the new process serves.
func (m *Manager) step(p *pool, now time.Time) {
	interval := idleInterval
	m.topology.Primaries().Inherit(p.Service())
	if m.loop.Phase().Role != control.Active {
		p.service.closeStrays(now)
		p.service.publish(now)
	} else if p.service.step(now) {
		interval = busyInterval
	}
	p.due = now.Add(interval - now.Sub(m.started)%interval) // aligned, so that all services share one wake-up
	p.updates = p.Updates()
}

// dropRemoved forgets the services that no longer use one server.
func (m *Manager) dropRemoved() {
	for service, p := range m.pools {
		if p.round == m.round {
			continue
		}
		delete(m.pools, service)
		p.withdraw(nil)
	}
}

// republish makes the next steps publish all reports, because the node has restarted.
func (m *Manager) republish() {
	for _, p := range m.pools {
		p.published = nil
	}
}

// handleUpdate probes an active server that another node has lost, because the failover waits for this node.
func (m *Manager) handleUpdate(u cluster.Update) {
	for _, record := range u.Cells {
		if record.Key.Kind() != cluster.KindStandby {
			continue
		}
		p := m.pools[plan.ParseServiceKey(string(record.Key[1:]))]
		if r, ok := decodeReport(record.Value); ok && p != nil && !r.canUse(p.service.Chosen.Addr) {
			p.probe(p.service.Chosen.Addr)
		}
	}
}

// Manages reports whether a service uses one server at a time.
func (m *Manager) Manages(service plan.ServiceKey) bool { return m.pools[service] != nil }

// Appoint makes a server the active server of a service that m manages.
func (m *Manager) Appoint(service plan.ServiceKey, server netip.AddrPort) error {
	return m.pools[service].service.appoint(server)
}

// Pending implements control.Waiter.
func (m *Manager) Pending() (waiting []string) {
	if m.loop.Inherited || time.Since(m.started) > startupWait {
		return nil
	}
	for p := range topology.StandbyPools(m.topology) {
		if p.Service().Protocol == plan.UDP && p.Live().Stats().Switching {
			waiting = append(waiting, "service "+p.Service().Name+": choosing the active server")
		}
	}
	return waiting
}
