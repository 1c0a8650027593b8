package vip

// State is a node's state for an address, as operators' commands see it.
type State string

// The states. A Manager never reports StateStopped.
const (
	StateOwner   State = "owner"
	StateStandby State = "standby"
	StateFault   State = "fault"
	StateStopped State = "stopped"
)

// publishStates reports the states that are in effect on this host.
func (m *Manager) publishStates() {
	if m.options.State == nil || m.closing {
		return
	}
	for _, a := range m.elector.addrs {
		switch {
		case len(m.jobs[a.IP]) > 0 || a.pending(): // the address may be about to be added or removed
		case a.role != Standby:
			m.options.State(a.IP, StateOwner)
		case !a.usable || a.conditions.Failure != "":
			m.options.State(a.IP, StateFault)
		case !a.conditions.Unknown:
			m.options.State(a.IP, StateStandby)
		}
	}
}
