package vip

import (
	"net/netip"
	"slices"
	"time"
)

// Address is a virtual address in the configuration.
type Address struct {
	IP        netip.Addr
	With      []netip.Addr // always on the same node, each on the interface whose network has it
	Interface string       // of IP; empty = the one whose network has it
	Prefer    []string     // names of nodes, the first choice first
	Preempt   bool         // it returns to a preferred node that is ready again, and to one with fewer addresses
	Continued bool         // the next node continues the connections through it, so the one before must not
}

// Has reports whether ip is the address, or one that moves with it.
func (a *Address) Has(ip netip.Addr) bool { return a.IP == ip || slices.Contains(a.With, ip) }

// group returns the address and those that move with it, without With.
func (a *Address) group() []Address {
	all := []Address{{IP: a.IP, Interface: a.Interface}}
	for _, ip := range a.With {
		all = append(all, Address{IP: ip})
	}
	return all
}

// address is an address and what this node is to it.
type address struct {
	Address
	role     Role    // Unable is not used here
	usable   bool    // the interface is up
	mac      macAddr // of the interface, if this node can serve connections after another one has taken the address
	failedAt time.Time
	term     uint64 // the highest known
	since    time.Time
	renewed  time.Time

	successor      string    // of Leaving
	giveUpAt       time.Time // when to choose another one
	replaced       time.Time // when the successor was first seen as owner; zero = not yet
	pinned         bool      // an operator has put it here, so it does not return by itself
	drainStart     time.Time // since when the successor has the address, while this node serves the connections that it has; zero = it does not
	previous       string    // the node that does so while this one has the address; empty = none
	forwarded      bool      // packets of such connections have been sent on from one to the other
	forwardChecked time.Time // when that was looked at last, or when the next node has said that it has sent some

	wantedSince   time.Time // when this node found that it should take the address; zero = it should not
	inUse         bool      // another host has answered for long, and that was reported
	querying      bool
	nextQuery     time.Time
	announcements int       // how often, since it was taken
	nextAnnounce  time.Time // when next
	contested     bool      // another node claims it, too
	preemptions   []time.Time

	coverage     Coverage
	shortfall    uint16 // of coverage, or as the previous process has reported it
	connectivity Connectivity
	comparisons  map[string]comparison // by node, while this one has the address

	conflict     conflict
	probed       time.Time // when this node last probed for a conflict
	overlapUntil time.Time // until when a node that is heard may still answer for the address
	lastBid      time.Time // when an unheard node last bid for the address
	bid          dispute   // with that node
}

func (a *address) report() AddressReport {
	return AddressReport{addressID(a.IP), a.shortfall, a.connectivity}
}

// drainMAC returns where this node can go on serving connections after a move, zero if it cannot.
func (a *address) drainMAC() macAddr {
	if a.connectivity == CutOff {
		return macAddr{}
	}
	return a.mac
}

// available reports whether this node could add the address to its interface.
func (a *address) available(now time.Time) bool {
	return a.usable && (a.failedAt.IsZero() || now.Sub(a.failedAt) > retryDelay)
}
