package vip

import (
	"net/netip"
	"slices"
	"time"
)

// Address is a configured virtual IP.
type Address struct {
	IP        netip.Addr
	With      []netip.Addr // move with IP, each on the interface whose subnet contains it
	Interface string       // for IP; empty means the interface whose subnet contains it
	Prefer    []string     // node names, most preferred first
	Preempt   bool         // move back to a preferred node that is ready again, or to a node with fewer addresses
	Continued bool         // the next owner takes over open flows, so the previous owner must not drain them
}

// Has reports whether ip is the address or one of its secondary addresses.
func (a *Address) Has(ip netip.Addr) bool { return a.IP == ip || slices.Contains(a.With, ip) }

// group returns the address and its secondary addresses as separate entries.
func (a *Address) group() []Address {
	all := []Address{{IP: a.IP, Interface: a.Interface}}
	for _, ip := range a.With {
		all = append(all, Address{IP: ip})
	}
	return all
}

// address is this node's state for a virtual IP.
type address struct {
	Address
	role     Role    // never Unavailable
	usable   bool    // the interface is up
	mac      macAddr // the interface's MAC address; zero if this node cannot drain connections
	failedAt time.Time
	term     uint64 // the highest known term
	since    time.Time
	renewed  time.Time

	successor      string    // the next owner, while Leaving or draining
	giveUpAt       time.Time // when to choose another successor
	replaced       time.Time // when the successor was first seen as owner; zero if not yet
	pinned         bool      // an operator has moved the address here, which disables preemption
	drainStart     time.Time // when this node began to drain its connections; zero if it is not draining
	previous       string    // the previous owner, while it drains; otherwise empty
	forwarded      bool      // packets have been forwarded from the new to the previous owner
	forwardChecked time.Time // when forwarding was last checked, or first reported by the new owner

	wantedSince   time.Time // when this node decided to take the address; zero if it has not
	inUse         bool      // InUse has been reported
	querying      bool
	nextQuery     time.Time
	announcements int // since the address was taken
	nextAnnounce  time.Time
	contested     bool // another node also claims the address
	preemptions   []time.Time

	coverage     Coverage
	shortfall    uint16 // from coverage, or as the previous process reported it
	connectivity Connectivity
	comparisons  map[string]comparison // by node, while this node owns the address

	conflict     conflict
	probed       time.Time // when this node last probed for a conflict
	overlapUntil time.Time // until when a known peer may still answer for the address
	lastBid      time.Time // when an unreachable node last bid for the address
	bid          dispute   // the dispute with the bidder
}

func (a *address) report() AddressReport {
	return AddressReport{addressID(a.IP), a.shortfall, a.connectivity}
}

// drainMAC returns the MAC address at which this node can drain connections after a move, or zero.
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
