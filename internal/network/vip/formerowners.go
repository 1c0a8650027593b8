package vip

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"
)

// The owner of an address gets the packets of its former owners' sessions. It forwards them by the lists of these nodes
// (sessionlist.go). While a former owner is silent, or its list is missing, the owner withholds its resets instead
// (resetfilter.go), and the clients retransmit. In a planned move, even that delay is avoided: until the list arrives,
// the owner forwards all connections that have not begun on its own host. Earlier releases send no lists.

const (
	// listSettleTime is how long resets are withheld after a first list, which can lack the latest connections.
	listSettleTime = 2 * time.Second
	// forwardCheckInterval is how often a node checks whether it has sent or received forwarded packets.
	forwardCheckInterval = 500 * time.Millisecond
	// forwardCheckGap, times the number of addresses, replaces a shorter interval between the owner's checks.
	forwardCheckGap = 10 * time.Millisecond
)

// forwarding says which packets the owner of an address forwards. The zero value means none.
type forwarding struct {
	previous   macAddr        // gets the packets of all other TCP connections that have not begun here; may be zero
	lists      []*sessionList // a list without a MAC address belongs to previous
	remoteOnly bool           // the clients on this host are translated here, whichever node owns the address
	diverts    bool           // in a drain, previous also gets the new clients on this host
}

func (f forwarding) equal(g forwarding) bool {
	return f.previous == g.previous && slices.Equal(f.lists, g.lists)
}

func (f forwarding) empty() bool { return f.equal(forwarding{}) }

// part returns the forwarding for one IP address of a group. The previous owner's MAC address is only known for the
// network of the first address.
func (f forwarding) part(ip netip.Addr, onFirstNetwork bool) (part forwarding) {
	if onFirstNetwork {
		part.previous = f.previous
		part.diverts = f.diverts
	}
	for _, l := range f.lists {
		addressed := *l
		addressed.mac = cmp.Or(l.mac, part.previous)
		if l.ip == ip && addressed.mac != (macAddr{}) {
			part.lists = append(part.lists, &addressed)
		}
	}
	return part
}

// targets returns the MAC addresses to which packets for an IP address can be forwarded.
func (f forwarding) targets(ip netip.Addr) (all []macAddr) {
	if f.previous != (macAddr{}) {
		all = append(all, f.previous)
	}
	for _, l := range f.lists {
		if l.ip == ip && l.mac != (macAddr{}) && !slices.Contains(all, l.mac) {
			all = append(all, l.mac)
		}
	}
	return all
}

// formerOwners is what this node knows about the sessions that other nodes have for an address.
type formerOwners struct {
	lists         receivedLists
	previous      string         // the previous owner in a planned move, until its lists have arrived
	previousFlows []*sessionList // the UDP flows that it has listed before the move

	loaded    forwarding // by the last action
	outdated  bool       // the rules may differ from loaded
	adopted   time.Time  // when this process has adopted the rules of its predecessor; zero once it has replaced them
	forwarded map[macAddr]bool
	checked   time.Time // of the last CheckForwarding action

	recent recentFilter

	withholds     bool
	withholdUntil time.Time // even without a known former owner
}

// resign forgets the rules of an address that this node has given up.
func (f *formerOwners) resign() {
	*f = formerOwners{lists: f.lists, withholds: f.withholds}
}

// exclusive reports whether the owner treats all packets as its own.
func (f *formerOwners) exclusive() bool { return f.settled() && f.loaded.empty() }

// settled reports whether the owner resets the connections that no node has.
func (f *formerOwners) settled() bool { return !f.withholds && f.previous == "" && f.adopted.IsZero() }

// unconfirmed returns a node to which no packet has been forwarded yet, or zero.
func (f *formerOwners) unconfirmed(ip netip.Addr) macAddr {
	for _, target := range f.loaded.targets(ip) {
		if !f.forwarded[target] {
			return target
		}
	}
	return macAddr{}
}

// hasForwarded reports whether every former owner should have received packets.
func (f *formerOwners) hasForwarded(ip netip.Addr) bool {
	return len(f.forwarded) > 0 && f.unconfirmed(ip) == macAddr{}
}

func (f *formerOwners) recordForwarded(target macAddr, seen bool) {
	if seen && f.forwarded == nil {
		f.forwarded = make(map[macAddr]bool)
	}
	if seen {
		f.forwarded[target] = true
	}
}

// load records new rules.
func (f *formerOwners) load(ip netip.Addr, next forwarding) {
	targets := next.targets(ip)
	maps.DeleteFunc(f.forwarded, func(target macAddr, _ bool) bool { return !slices.Contains(targets, target) })
	f.loaded = next
	f.outdated = false
}

// forwarder decides what the owner of an address does for its former owners, at one time.
type forwarder struct {
	elector *Elector
	addr    *address
	now     time.Time
}

// begin sets up a new owner. from is the previous owner in a planned move, or empty.
func (w forwarder) begin(from string) {
	e, a, f := w.elector, w.addr, &w.addr.former
	f.previous = from
	f.checked = w.now
	for _, ip := range a.ips() {
		if from != "" && e.flows != nil {
			f.previousFlows = append(f.previousFlows, &sessionList{ip: ip, udp: e.flows(from, ip)})
		}
	}
	f.previousFlows = slices.DeleteFunc(f.previousFlows, func(l *sessionList) bool { return l.size() == 0 })
	f.load(a.IP, w.next())
	e.withholdResets(a, w.waits())
}

// maintain emits the actions that are due.
func (w forwarder) maintain() {
	e, a, f := w.elector, w.addr, &w.addr.former
	e.withholdResets(a, w.waits())
	if !f.adopted.IsZero() && !w.resume() {
		return
	}
	if next := w.next(); f.outdated || !next.equal(f.loaded) {
		if len(a.holders) > 0 && len(next.lists) < len(f.loaded.lists) {
			f.recent = recentFilter{newFlowFilter(a, w.now), w.now}
		}
		f.load(a.IP, next)
		e.actions = append(e.actions, Action{Kind: Forward, Address: a.Address, forwarding: next})
		e.changed = true
	}
	interval := max(forwardCheckInterval, time.Duration(len(e.addrs))*forwardCheckGap)
	if target := f.unconfirmed(a.IP); target != (macAddr{}) && w.now.Sub(f.checked) >= interval {
		f.checked = w.now
		e.actions = append(e.actions, Action{Kind: CheckForwarding, Address: a.Address, MAC: target})
	}
}

// resume reports whether a new process has listened long enough to replace the rules of its predecessor.
func (w forwarder) resume() bool {
	f := &w.addr.former
	if w.now.Sub(f.adopted) < startupDelay {
		return false
	}
	for _, p := range w.addr.drainers {
		if !w.elector.reportOf(p).listsSessions() {
			f.previous = p.name
		}
	}
	if w.needsAdoptedRules() {
		return false
	}
	f.adopted = time.Time{}
	f.outdated = true
	return true
}

// needsAdoptedRules reports whether the only former owner runs an earlier release. Such a node lists its UDP flows once
// before the move, so only the rules of the previous process have them.
func (w forwarder) needsAdoptedRules() bool {
	a, f := w.addr, &w.addr.former
	if len(a.drainers) != 1 || a.drainers[0].name != f.previous {
		return false
	}
	return w.hasSessions(a.drainers[0]) && f.lists.completed(f.previous, &a.Address).IsZero()
}

// next returns the packets to forward. It ends the forwarding to the previous owner when that is due.
func (w forwarder) next() (next forwarding) {
	a, f := w.addr, &w.addr.former
	if a.mac == (macAddr{}) {
		f.previous = ""
		return next
	}
	for _, p := range a.drainers {
		if w.hasSessions(p) {
			next.lists = append(next.lists, f.lists.of(p.name, &a.Address)...)
		}
	}
	p := w.elector.peers[f.previous]
	if p != nil && !p.owns(a.IP) && w.hasSessions(p) && f.lists.completed(p.name, &a.Address).IsZero() {
		next.previous = p.drainMAC(a.IP)
	}
	if next.previous == (macAddr{}) {
		f.previous = ""
		f.previousFlows = nil
		next.previous = w.crashedOwner()
	}
	next.lists = append(next.lists, f.previousFlows...)
	return next
}

// mayReturn reports whether a peer works, or has not been silent for long enough to give up its sessions. Silence
// proves nothing while this node is cut off itself.
func (w forwarder) mayReturn(p *peer) bool {
	a, grace := w.addr, w.elector.timers.grace
	return w.now.Sub(p.lastWorking) < grace || w.elector.upgrading(p, w.now) ||
		(w.now.Sub(a.absent) < grace && a.absentSince.Sub(p.lastWorking) < grace)
}

// confirm handles a probe by which a former owner shows that it is running.
func (w forwarder) confirm(from macAddr) {
	a := w.addr
	for _, p := range a.drainers {
		if a.role != Standby && p.drainMAC(a.IP) == from && w.mayReturn(p) {
			p.lastWorking = w.now
			w.elector.actions = append(w.elector.actions, Action{Kind: Probe, Address: a.Address, MAC: newMark(forwardMark, 0, 0)})
		}
	}
}

// waits reports whether another node may have sessions whose packets this node would not forward.
func (w forwarder) waits() bool {
	a, f := w.addr, &w.addr.former
	if a.mac == (macAddr{}) {
		return false
	}
	unlisted := func(p *peer) bool {
		return w.mayReturn(p) && (!p.fresh(w.now) || f.lists.pending(p.name, &a.Address, w.now))
	}
	return w.now.Before(f.withholdUntil) || f.previous != "" || slices.ContainsFunc(a.holders, w.mayReturn) ||
		slices.ContainsFunc(a.drainers, unlisted)
}

func (e *Elector) withholdResets(a *address, withhold bool) {
	if a.former.withholds == withhold {
		return
	}
	a.former.withholds = withhold
	kind := AllowResets
	if withhold {
		kind = WithholdResets
	}
	e.emit(kind, a)
	e.changed = e.changed || a.role == Owner
}
