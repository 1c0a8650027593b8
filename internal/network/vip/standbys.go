package vip

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"sync"
	"time"
)

// The obstacles in Candidates, which follow the name of a node.
const (
	// Unheard applies to a node that is not in Candidates.Obstacles.
	Unheard = "sends no heartbeats that arrive here; allow UDP on the cluster port"
	// Unconfigured applies to a node that does not know the address.
	Unconfigured = "does not have the address in its configuration"

	unhearing   = "receives no heartbeats from the owner; allow UDP on the cluster port"
	unready     = "is not ready"
	unavailable = "has a failed interface, condition or driver"
	unwitnessed = "reaches no witness, so it would not act alone"
	unconnected = "reaches no host on the network of the address"
	underserved = "has usable servers for fewer services than the owner"
)

// Candidates says which nodes could take an address from its owner, as far as heartbeats show that.
type Candidates struct {
	Owner     string            // empty if none is known
	InUse     bool              // a host answers for the address, or a peer hears an owner that this node does not hear
	Obstacles map[string]string // for this node and its live peers; empty for a node that could take the address
	Stranded  bool              // this node still serves sessions that began during a brief fault of the owner
}

// Candidates returns the candidates for each address.
func (m *Manager) Candidates() map[netip.Addr]Candidates {
	all := make(map[netip.Addr]Candidates)
	m.call(func(now time.Time) {
		for _, a := range m.elector.addrs {
			all[a.IP] = candidatesFor(m.elector, a, now)
		}
	})
	return all
}

// candidacy is what decides whether one node could take an address.
type candidacy struct {
	obstacle      string
	report        AddressReport
	witnessSilent bool
}

func candidatesFor(e *Elector, a *address, now time.Time) Candidates {
	c := Candidates{Obstacles: make(map[string]string)}
	c.InUse = (a.inUse && !a.wantedSince.IsZero()) || e.ownerUnreachable(a, now)
	if a.role != Standby {
		c.Owner = e.self
	} else if p, _ := e.owner(a, now); p != nil {
		c.Owner = p.name
	}
	c.Stranded = a.standIn.returned && a.drain.serving() && a.drain.empty.IsZero()
	own := candidacy{report: a.report(), witnessSilent: e.isolation.Silent}
	if !e.status.Ready {
		own.obstacle = unready
	} else if !a.available(now) {
		own.obstacle = unavailable
	}
	nodes := map[string]candidacy{e.self: own}
	for _, p := range e.live(now) {
		nodes[p.name] = candidacyOf(e, p, a, c.Owner)
	}
	owner := nodes[c.Owner]
	// A failed witness, or a network that ignores ARP, makes all nodes seem cut off.
	untestable := owner.report.Connectivity == CutOff && (owner.witnessSilent || a.Driver != nil)
	for name, s := range nodes {
		switch {
		case s.obstacle != "":
		case s.witnessSilent && !owner.witnessSilent && len(nodes) == 2:
			s.obstacle = unwitnessed
		case s.report.Connectivity == CutOff && !untestable:
			s.obstacle = unconnected
		case s.report.Shortfall > owner.report.Shortfall && owner.report.ID != 0:
			s.obstacle = underserved
		}
		c.Obstacles[name] = s.obstacle
	}
	return c
}

func candidacyOf(e *Elector, p *peer, a *address, owner string) (s candidacy) {
	r := e.reportOf(p)
	s.report, _ = e.reportOn(p, a)
	s.witnessSilent = r != nil && r.WitnessSilent
	switch {
	case a.unknownTo(p):
		s.obstacle = Unconfigured
	case !p.Ready:
		s.obstacle = unready
	case !p.sees(idOf(owner)) && !p.peersFull():
		s.obstacle = unhearing
	case !p.canTake(a):
		s.obstacle = unavailable
	case r == nil && p.Health == 0:
		s.obstacle = underserved
	}
	return s
}

// Faults returns why this node could not own addresses. It also tests what only a takeover would otherwise use.
func (m *Manager) Faults() map[netip.Addr]string {
	faults := make(map[netip.Addr]string)
	var rest []Address
	m.call(func(now time.Time) {
		for _, a := range m.elector.addrs {
			switch fault, calls := m.faultOf(a, now), m.elector.calls[a.IP]; {
			case fault != "":
				faults[a.IP] = fault
			case !m.elector.status.Ready:
				faults[a.IP] = m.elector.ineligible(now)
			case calls != nil && (calls.failures > 0 || now.Before(a.acquisition.benchedUntil)):
				faults[a.IP] = "its driver has failed: " + calls.failure
			default:
				rest = append(rest, a.Address)
			}
		}
	})
	for ip, err := range m.host.testAccess(rest) {
		faults[ip] = err.Error()
	}
	return faults
}

func (n *interfaces) testAccess(all []Address) map[netip.Addr]error {
	type socket struct {
		*segment
		is6 bool
	}
	tested := make(map[socket]error)
	test := func(a Address) error {
		s, err := n.segment(a)
		if err != nil || a.Driver != nil {
			return err
		}
		key := socket{s, a.IP.Is6()}
		switch _, done := tested[key]; {
		case done:
		case key.is6:
			_, tested[key] = s.openNDP()
		default:
			_, tested[key] = s.openARP()
		}
		return tested[key]
	}
	failures, denied := make(map[netip.Addr]error), checkNetAdmin()
	for _, a := range all {
		for _, b := range a.group() {
			if denied != nil {
				failures[a.IP] = denied
			} else if err := test(b); err != nil {
				failures[a.IP] = err
			}
		}
	}
	return failures
}

// checkNetAdmin returns an error if this process is known to lack the capability to add addresses.
var checkNetAdmin = sync.OnceValue(func() error {
	const netAdmin = 1 << 12
	status, _ := os.ReadFile("/proc/self/status") // an empty text does not parse
	_, mask, _ := strings.Cut(string(status), "CapEff:")
	var effective uint64
	if _, err := fmt.Sscanf(mask, "%x", &effective); err == nil && effective&netAdmin == 0 {
		return errors.New("weir lacks CAP_NET_ADMIN, see weir check --host")
	}
	return nil
})
