package vip

import (
	"net/netip"
	"time"
)

// Diagnosis describes the health of an address for operators.
type Diagnosis struct {
	IP    netip.Addr
	Owned bool   // by any known node
	Rival string // another host that uses the address while this node owns it
	Fault string // why this node cannot own the address
	Delay string // why this node has not taken the address, if it has no owner and there is no Fault
}

// Diagnose returns the health of each address. Secondary addresses count as part of their first address.
func (m *Manager) Diagnose() (all []Diagnosis) {
	m.call(func(now time.Time) {
		owned := make(map[netip.Addr]bool)
		for _, p := range m.Assignments() {
			owned[p.IP] = p.Node != ""
		}
		for _, a := range m.elector.addrs {
			d := m.elector.diagnose(a, now)
			d.Owned = owned[a.IP]
			d.Fault = m.faultOf(a, now)
			all = append(all, d)
		}
	})
	return all
}

// faultOf returns Diagnosis.Fault.
func (m *Manager) faultOf(a *address, now time.Time) string {
	for _, b := range a.group() {
		if err := m.host.usable(b); err != nil {
			return err.Error()
		}
	}
	if a.role == Standby && now.Sub(a.failedAt) < 2*retryDelay {
		return a.failure
	}
	return a.conditions.Failure
}

// FailedWitnesses returns the configured witnesses that do not respond.
func (m *Manager) FailedWitnesses() (all []FailedWitness) {
	m.call(func(now time.Time) {
		if len(m.addrs) > 0 {
			all = m.surroundings.witnesses.failed(now)
		}
	})
	return all
}

func (e *Elector) diagnose(a *address, now time.Time) Diagnosis {
	d := Diagnosis{IP: a.IP, Delay: "the nodes have not elected an owner yet"}
	switch {
	case e.status.Reason != "":
		d.Delay = e.status.Reason
	case e.isolated(now):
		d.Delay = isolatedReason
	case !a.cutOffSince.IsZero():
		d.Delay = "this node receives nothing from other nodes, or from other hosts on the network of the address"
	case a.pending(), now.Before(a.acquisition.benchedUntil):
		d.Delay = `its driver has not acquired it; see "weir events"`
	case a.inUse:
		d.Delay = "a host that is not a reachable member of the cluster uses it"
	}
	if a.role != Owner {
		return d
	}
	if other, claim := e.rival(a, now); other != nil && claim.Role == Owner {
		d.Rival = "node " + other.name
	} else if a.conflict.reported {
		d.Rival = "the host with the MAC address " + a.conflict.from.String()
	}
	return d
}
