package vip

import (
	"cmp"
	"net/netip"
	"slices"
	"time"
)

// Address is a configured virtual IP.
type Address struct {
	IP            netip.Addr
	Secondary     []netip.Addr   // move with IP, each on the interface whose subnet contains it
	Subnets       []netip.Prefix // the subnets of the addresses that have a prefix length
	Interface     string         // for IP; empty means the interface whose subnet contains it
	Prefer        []string       // node names, most preferred first
	Preempt       bool           // move back to a preferred node that is ready again, or to a node with fewer addresses
	PreemptDelay  time.Duration  // if not zero, replaces preemptDelay and lifts maxPreemptions
	FlowsFailOver bool           // connections depend on the packets of their servers reaching the owner, so they cannot drain
	Translated    bool           // destination NAT carries connections to the address
	Unassigned    bool           // the owner only answers ARP or NDP; requires Translated, and excludes Secondary
	Beside        netip.Addr     // an address of this host, whose interface is used if no subnet contains IP
	InterfaceKey  string         // the setting for Interface in messages; empty means cluster.addresses.interface
	Driver        *Driver        // nil means that ARP or NDP moves the address

	// Conditions returns whether this node meets the conditions for the address. It must not block, and may be nil.
	Conditions func() Conditions

	fallback string // the interface for a secondary address that is in no interface's subnet
}

// Conditions is the state of the conditions for an address. The zero value means that all are met.
type Conditions struct {
	Failure string // why a condition has failed; the owner must give up the address
	Unknown bool   // a first result is missing; an owner keeps the address, but no other node takes it
	Penalty uint16 // the sum for the failed conditions that only lower the node's preference
	Proven  bool   // the penalty is known to be this node's own, so a move needs no delay
}

// canDrain reports whether the previous owner can serve its connections after a move.
func (a *Address) canDrain() bool {
	return !a.FlowsFailOver && a.Driver == nil
}

// Has reports whether ip is the address or one of its secondary addresses.
func (a *Address) Has(ip netip.Addr) bool { return a.IP == ip || slices.Contains(a.Secondary, ip) }

// ips returns the address and its secondary addresses.
func (a *Address) ips() []netip.Addr { return append([]netip.Addr{a.IP}, a.Secondary...) }

// group returns the address and its secondary addresses as separate entries.
func (a *Address) group() []Address {
	all := []Address{{
		IP: a.IP, Subnets: a.Subnets, Interface: a.Interface, Driver: a.Driver, Unassigned: a.Unassigned, Beside: a.Beside,
		InterfaceKey: a.InterfaceKey,
	}}
	for _, ip := range a.Secondary {
		all = append(all, Address{IP: ip, Subnets: a.Subnets, Driver: a.Driver, fallback: a.Interface})
	}
	return all
}

// address is this node's state for a virtual IP.
type address struct {
	Address
	id         uint32  // see addressID
	counted    bool    // a live node without a table has it; see compareShares
	advertised entry   // by the last heartbeat
	slot       int     // in the table
	holders    []*peer // whose last heartbeat has the role Owner or Leaving, sorted by name
	drainers   []*peer // whose last heartbeat reports a drain, sorted by name

	role       Role    // never Unavailable
	usable     bool    // the interface is up
	mac        macAddr // the interface's MAC address; zero if this node cannot drain connections
	failedAt   time.Time
	failure    string // why the node has stood back at failedAt
	term       uint64 // the highest known term
	since      time.Time
	lease      lease
	unnumbered bool // see host.unnumbered
	claims     int  // see Tenure.Claims

	requested   string // the node to which an operator moves the address, while the move waits
	requestedAt time.Time
	deferred    time.Time // since when a planned move waits; zero if none does
	successor   string    // the next owner, while Leaving
	giveUpAt    time.Time // when to choose another successor
	replaced    time.Time // when the successor was first seen as owner; zero if not yet

	pinned    bool              // an operator has moved the address here, which disables preemption
	pinUntil  time.Time         // a takeover before this time pins the address
	lastMoves map[nodeID]uint32 // the ID of each peer's last move request

	drain      drain
	former     formerOwners
	superseded time.Time // when another owner returned from a silence in which it may have reset this node's clients
	unverified bool      // another owner may have reset the clients of sessions that this host still has

	answeredBy macAddr   // the last other host that has answered for the address, or probed as its owner
	ownerMAC   macAddr   // like answeredBy, but not for secondary addresses, which may be on other networks
	claimed    time.Time // when another host has last announced the address, or probed as its owner

	contact             Contact
	cutOffSince         time.Time // since when this node hears neither a peer nor a host on the network, or zero
	absentSince, absent time.Time // the last period in which this node was cut off or paused

	offered       time.Time // since when this standby sees the owner leaving, or zero
	freeSince     time.Time // since when this node leaves the free address to another node, or zero
	wantedSince   time.Time // when this node decided to take the address; zero if it has not
	awaited       time.Time // see awaitsPeers
	inUse         bool      // InUse has been reported
	querying      bool
	nextQuery     time.Time
	announcements int // since the address was taken
	nextAnnounce  time.Time
	contested     bool      // another node also claims the address
	rivalSince    time.Time // since when another node also owns it; zero if none does
	preemptions   []time.Time

	vacancy vacancy
	remnant remnant
	standIn standIn

	acquisition acquisition // only with a driver
	conditions  Conditions

	coverage     Coverage
	shortfall    uint16 // from coverage, or as the previous process reported it
	connectivity Connectivity
	comparisons  map[string]comparison // by node, while this node owns the address

	conflict     conflict
	foreign      foreignUse
	probed       time.Time // when this node last probed for a conflict
	overlapUntil time.Time // until when a known peer may still answer for the address
	lastBid      time.Time // when an unreachable node last bid for the address
	bid          dispute   // the dispute with the bidder
}

func (a *address) report() AddressReport {
	return AddressReport{a.id, a.shortfall, a.connectivity, a.conditions.Penalty}
}

// exclusive reports whether this node owns the address, and does nothing for its former owners.
func (a *address) exclusive() bool { return a.role == Owner && a.former.exclusive() }

// restartAnnouncements repeats announceSchedule from a time.
func (a *address) restartAnnouncements(at time.Time) {
	a.claims++
	a.announcements = 0
	a.nextAnnounce = at
}

// available reports whether this node could take the address.
func (a *address) available(now time.Time) bool {
	return a.usable && a.cutOffSince.IsZero() && a.conditions.Failure == "" && !a.conditions.Unknown &&
		!now.Before(a.acquisition.benchedUntil) && (a.failedAt.IsZero() || now.Sub(a.failedAt) > retryDelay)
}

// During an upgrade, the addresses and nftables rules stay in the kernel. The new process reads its roles from there,
// because they may change until the old process stops. An AddressState adds what the kernel does not know.

// AddressState is the state of an address that a process passes to its successor.
type AddressState struct {
	IP          netip.Addr  `json:"ip"`
	Owner       bool        `json:"owner,omitempty"`
	Since       time.Time   `json:"since"`
	Term        uint64      `json:"term"`
	Pinned      bool        `json:"placed,omitempty"`
	Preemptions []time.Time `json:"returns,omitempty"`
	DrainStart  time.Time   `json:"retired,omitzero"`
	Shortfall   uint16      `json:"shortfall,omitempty"`
	Successor   string      `json:"successor,omitempty"`  // the next owner, if a move is in progress
	Pending     bool        `json:"pending,omitempty"`    // the driver has not acquired the address yet
	Unreleased  bool        `json:"unreleased,omitempty"` // the driver has not released the address yet
	Withholds   bool        `json:"withholds,omitempty"`  // resets are withheld
	Deaf        bool        `json:"deaf,omitempty"`       // the node receives nothing
	Flows       flowFilter  `json:"flows,omitzero"`
}

// kernelState is what a previous process has left in the kernel for an address.
type kernelState byte

const (
	stateNone       kernelState = iota
	stateOwned                  // this host answers for the address
	stateForwarding             // this host also forwards older connections to the previous owner
	stateDraining               // another host answers for the address, and this host drains older connections
)

// ExportState returns the state for the next process.
func (e *Elector) ExportState() (all []AddressState) {
	for _, a := range e.addrs {
		state := AddressState{
			IP: a.IP, Owner: a.role != Standby, Since: a.since, Term: a.term, Pinned: a.pinned,
			Preemptions: slices.Clone(a.preemptions), DrainStart: a.drain.began, Shortfall: a.shortfall,
			Pending: a.pending(), Unreleased: e.calls[a.IP] != nil && e.calls[a.IP].unreleased,
			Withholds: a.former.withholds, Flows: a.drain.flows, Deaf: e.deaf,
		}
		if a.role == Leaving {
			state.Successor = a.successor
		}
		all = append(all, state)
	}
	return all
}

// adopt resumes an address where the previous process stopped. If that process exported no state, m has only the IP.
func (e *Elector) adopt(m AddressState, state kernelState, now time.Time) {
	a := e.find(m.IP)
	if a == nil || a.role != Standby {
		return
	}
	e.pauseMoves(now)
	if m.Deaf {
		e.inheritDeafness(now)
	}
	a.term, a.preemptions = m.Term, m.Preemptions
	if e.status.Services == nil {
		a.shortfall = m.Shortfall
	}
	if a.Driver != nil {
		e.calls[a.IP] = &driverCalls{Address: a.Address, unreleased: m.Unreleased || state != stateNone}
		a.acquisition.pendingSince = trueSince(time.Time{}, m.Pending || !m.Owner, now)
	}
	if a.Unassigned {
		state = adoptedState(m, state)
	}
	switch state {
	case stateNone:
		if m.Owner || !m.DrainStart.IsZero() {
			a.drain = drain{began: now, suspended: true, flows: m.Flows}
		}
		if m.Term > 0 { // the owner may have fallen silent before this process could hear it
			a.former.withholdUntil = now.Add(e.timers.grace)
		}
		return
	case stateDraining:
		a.drain = drain{began: cmp.Or(m.DrainStart, now), flows: m.Flows}
		e.serveDrain(a, now)
	case stateOwned, stateForwarding:
		a.role, a.nextAnnounce, a.overlapUntil = Owner, now, now.Add(releaseGrace)
		if m.Owner {
			a.since, a.pinned = m.Since, m.Pinned
		} else {
			a.term++
		}
		if m.Successor != "" {
			a.role, a.successor, a.giveUpAt = Leaving, m.Successor, now.Add(successorTimeout)
		}
		if state == stateForwarding {
			a.former.adopted = now
		}
		if m.Withholds || !m.Owner || state == stateForwarding { // this process does not know the silent nodes
			a.former.withholdUntil = now.Add(e.timers.grace)
			e.withholdResets(a, true)
		}
	}
	a.lease = lease{renewed: now}
	e.emit(Renew, a)
	e.changed = true
}
