package standby

import (
	"time"

	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/topology"
)

// Export implements control.Part.
func (m *Manager) Export(parcel *control.Parcel) {
	if parcel.Stage != control.Offer {
		return
	}
	all := make(progressByService)
	for service, p := range m.pools {
		all[service] = p.service.progress
	}
	parcel.Put(messageProgress, all)
}

// Import implements control.Part.
func (m *Manager) Import(parcel *control.Parcel) { parcel.Get(messageProgress, &m.inherited) }

// Start implements control.Starter. It continues with the active servers of the previous process.
func (m *Manager) Start() {
	m.started = time.Now()
	for service, inherited := range m.inherited {
		if from := topology.InheritStandby(m.topology, service, inherited.Chosen.Addr, inherited.Open); from != nil {
			s := m.add(from).service
			s.progress = inherited
			s.began = m.started
		}
	}
	m.inherited = nil
}

// relay sends the changes to the replaced processes, which may still have connections and waiting clients.
func (m *Manager) relay() {
	if len(m.pools) == 0 || !m.loop.Inherited || m.loop.Phase().Role != control.Active {
		return
	}
	changed := make(progressByService)
	for _, p := range m.pools {
		if p.relayed != p.service.progress {
			p.relayed = p.service.progress
			for _, service := range p.currentNames() {
				changed[service] = p.relayed
			}
		}
	}
	if len(changed) > 0 {
		m.loop.Relay.Send(messageProgress, changed)
	}
}

// followSuccessor applies the changes that the serving process has sent.
func (m *Manager) followSuccessor(decode func(any) error) {
	var changed progressByService
	if decode(&changed) != nil {
		return
	}
	for service, successor := range changed {
		if p := m.pools[service]; p != nil {
			p.service.follow(successor.Chosen, time.Now())
			if successor.Open {
				p.service.open()
			}
		}
	}
}
