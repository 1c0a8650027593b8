package vip

import (
	"net/netip"
	"slices"
	"time"
)

// In an upgrade, the addresses and the rules of nftables stay in the kernel. The new process reads its roles from there, because they may
// change until the old process stops. A Memo adds what the kernel does not know.

// Memo is what a process knows of an address, for the process that replaces it.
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

// kernelState is what an earlier process has left of an address in the kernel.
type kernelState byte

const (
	stateNone       kernelState = iota
	stateOwned                  // this host answers for the address
	stateForwarding             // the same, and it sends packets of older connections on to the former owner
	stateDraining               // another host answers for the address, and this one serves older connections
)

// unknownNode is the former or the next owner of an adopted address, until a standing shows which node that is.
const unknownNode = "\x00"

// ExportState returns what the next process needs to know.
func (e *Elector) ExportState() (all []Memo) {
	for _, a := range e.addrs {
		all = append(all, Memo{a.IP, a.role != Standby, a.since, a.term, a.pinned, slices.Clone(a.preemptions), a.drainStart, a.shortfall})
	}
	return all
}

// adopt continues with an address where the previous process has stopped. Without a memo of that process, m has only the IP.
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
