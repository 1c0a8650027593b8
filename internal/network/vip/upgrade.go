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
	IP        netip.Addr  `json:"ip"`
	Owner     bool        `json:"owner,omitempty"`
	Since     time.Time   `json:"since"`
	Term      uint64      `json:"term"`
	Placed    bool        `json:"placed,omitempty"`
	Returns   []time.Time `json:"returns,omitempty"`
	Retired   time.Time   `json:"retired,omitzero"`
	Shortfall uint16      `json:"shortfall,omitempty"`
}

// leftover is what an earlier process has left of an address in the kernel.
type leftover byte

const (
	leftNothing    leftover = iota
	leftOwned               // this host answers for the address
	leftForwarding          // the same, and it sends packets of older connections on to the former owner
	leftRetired             // another host answers for the address, and this one serves older connections
)

// unknownNode is the former or the next owner of an adopted address, until a standing shows which node that is.
const unknownNode = "\x00"

// Memos returns what the next process needs to know.
func (e *Elector) Memos() (all []Memo) {
	for _, a := range e.addrs {
		all = append(all, Memo{a.IP, a.role != Standby, a.since, a.term, a.placed, slices.Clone(a.returns), a.retired, a.shortfall})
	}
	return all
}

// adopt continues with an address where the previous process has stopped. Without a memo of that process, m has only the IP.
func (e *Elector) adopt(m Memo, left leftover, now time.Time) {
	a := e.find(m.IP)
	if a == nil || a.role != Standby {
		return
	}
	a.term, a.returns = m.Term, m.Returns
	if e.fit.Services == nil {
		a.shortfall = m.Shortfall
	}
	switch left {
	case leftNothing:
		return
	case leftRetired:
		if a.retired, a.successor = m.Retired, unknownNode; a.retired.IsZero() {
			a.retired = now
		}
	case leftOwned, leftForwarding:
		a.role, a.announce, a.overlaps = Owner, now, now.Add(releaseTime)
		if m.Owner {
			a.since, a.placed = m.Since, m.Placed
		} else {
			a.term++
		}
		if left == leftForwarding {
			a.former, a.looked = unknownNode, now
		}
	}
	a.renewed = now
	e.do(Renew, a)
	e.news = true
}
