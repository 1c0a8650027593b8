package vip

import (
	"net/netip"
	"slices"
	"time"
)

// During an upgrade, the addresses and nftables rules stay in the kernel. The new process reads its roles from there,
// because they may change until the old process stops. An AddressState adds what the kernel does not know.

// Memo is the state of an address that a process passes to its successor.
type Memo struct {
	IP          netip.Addr  `json:"ip"`
	Owner       bool        `json:"owner,omitempty"`
	Since       time.Time   `json:"since"`
	Term        uint64      `json:"term"`
	Pinned      bool        `json:"placed,omitempty"`
	Preemptions []time.Time `json:"returns,omitempty"`
	DrainStart  time.Time   `json:"retired,omitzero"`
	Shortfall   uint16      `json:"shortfall,omitempty"`
}

// kernelState is what a previous process has left in the kernel for an address.
type kernelState byte

const (
	stateNone       kernelState = iota
	stateOwned                  // this host answers for the address
	stateForwarding             // this host also forwards older connections to the previous owner
	stateDraining               // another host answers for the address, and this host drains older connections
)

// unknownNode stands for the other node in an adopted drain, until a heartbeat identifies it.
const unknownNode = "\x00"

// ExportState returns the state for the next process.
func (e *Elector) ExportState() (all []Memo) {
	for _, a := range e.addrs {
		all = append(all, Memo{
			a.IP, a.role != Standby, a.since, a.term, a.pinned, slices.Clone(a.preemptions), a.drainStart, a.shortfall,
		})
	}
	return all
}

// adopt resumes an address where the previous process stopped. If that process exported no state, m has only the IP.
func (e *Elector) adopt(m Memo, state kernelState, now time.Time) {
	a := e.find(m.IP)
	if a == nil || a.role != Standby {
		return
	}
	a.term, a.preemptions = m.Term, m.Preemptions
	if e.status.Services == nil {
		a.shortfall = m.Shortfall
	}
	switch state {
	case stateNone:
		return
	case stateDraining:
		if a.drainStart, a.successor = m.DrainStart, unknownNode; a.drainStart.IsZero() {
			a.drainStart = now
		}
	case stateOwned, stateForwarding:
		a.role, a.nextAnnounce, a.overlapUntil = Owner, now, now.Add(releaseGrace)
		if m.Owner {
			a.since, a.pinned = m.Since, m.Pinned
		} else {
			a.term++
		}
		if state == stateForwarding {
			a.previous, a.forwardChecked = unknownNode, now
		}
	}
	a.renewed = now
	e.emit(Renew, a)
	e.changed = true
}
