package core

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/network/vip/internal/wire"
)

// The owner of an address gets the packets of its former owners' sessions. It forwards them by the lists of these nodes
// (sessionlist.go). While a former owner is silent, or its list is missing, the owner withholds its resets instead
// (resetfilter.go), and the clients retransmit. In a planned move, even that delay is avoided: until the list arrives,
// the owner forwards all connections that have not begun on its own host.

const (
	// ListSettleTime is how long resets are withheld after a first list, which can lack the latest connections.
	ListSettleTime = 2 * time.Second
	// forwardCheckInterval is how often a node checks whether it has sent or received forwarded packets.
	forwardCheckInterval = 500 * time.Millisecond
	// forwardCheckGap, times the number of addresses, replaces a shorter interval between the owner's checks.
	forwardCheckGap = 10 * time.Millisecond
)

// formerOwners is what this node knows about the sessions that other nodes have for an address.
type formerOwners struct {
	Previous      string              // the previous owner in a planned move, until its lists have arrived
	PreviousFlows []*wire.SessionList // the UDP flows that it has listed before the move

	Loaded    Forwarding // in the last HostState
	Outdated  bool       // the rules may differ from loaded
	Adopted   time.Time  // since when a new process or group listens with its predecessor's rules; zero afterwards
	Forwarded map[wire.MAC]bool
	Checked   time.Time // of the last CheckForwarding action

	Recent recentFilter
}

// unconfirmed returns a node to which no packet has been forwarded yet, or zero.
func (f *formerOwners) unconfirmed(ip netip.Addr) wire.MAC {
	for _, target := range f.Loaded.Targets(ip) {
		if !f.Forwarded[target] {
			return target
		}
	}
	return wire.MAC{}
}

// hasForwarded reports whether every former owner should have received packets.
func (f *formerOwners) hasForwarded(ip netip.Addr) bool {
	return len(f.Forwarded) > 0 && f.unconfirmed(ip) == wire.MAC{}
}

func (f *formerOwners) recordForwarded(target wire.MAC, seen bool) {
	if seen && f.Forwarded == nil {
		f.Forwarded = make(map[wire.MAC]bool)
	}
	if seen {
		f.Forwarded[target] = true
	}
}

// load records new rules.
func (f *formerOwners) load(ip netip.Addr, next Forwarding) {
	targets := next.Targets(ip)
	maps.DeleteFunc(f.Forwarded, func(target wire.MAC, _ bool) bool { return !slices.Contains(targets, target) })
	f.Loaded = next
	f.Outdated = false
}

// forwarder decides what the owner of an address does for its former owners, at one time.
type forwarder struct {
	elector *Elector
	addr    *address
	now     time.Time
}

// begin sets up a new owner. In a planned move, from is the previous owner, and flows are those that it has listed.
func (w forwarder) begin(from string, flows []*wire.SessionList) {
	f := &w.addr.Former
	f.Previous = from
	f.PreviousFlows = flows
	f.Checked = w.now
	f.load(w.addr.IP, w.next())
	w.elector.reloadRules(w.addr)
}

// maintain updates the rules, and checks that they work.
func (w forwarder) maintain() {
	e, a, f := w.elector, w.addr, &w.addr.Former
	if !f.Adopted.IsZero() && !w.resume() {
		return
	}
	if next := w.next(); f.Outdated || !next.equal(f.Loaded) {
		if len(a.holders) > 0 && len(next.Lists) < len(f.Loaded.Lists) {
			f.Recent = recentFilter{newFlowFilter(a, w.now), w.now}
		}
		f.load(a.IP, next)
		e.reloadRules(a)
		e.out.Changed = true
	}
	interval := max(forwardCheckInterval, time.Duration(len(e.addrs))*forwardCheckGap)
	if target := f.unconfirmed(a.IP); target != (wire.MAC{}) && w.now.Sub(f.Checked) >= interval {
		f.Checked = w.now
		e.act(Action{Kind: CheckForwarding, Address: a.Address, MAC: target})
	}
}

// resume reports whether a new process or group has listened long enough to replace the rules of its predecessor.
func (w forwarder) resume() bool {
	f := &w.addr.Former
	if w.elector.awaitsRegrouping(w.addr, w.now) {
		f.Adopted = w.now
	}
	if w.now.Sub(f.Adopted) < StartupDelay {
		return false
	}
	for _, p := range w.addr.drainers {
		if !w.elector.reportOf(p).SendsLists() {
			f.Previous = p.Name
		}
	}
	f.Adopted = time.Time{}
	f.Outdated = true
	return true
}

// next returns the packets to forward. It ends the forwarding to the previous owner when that is due.
func (w forwarder) next() (next Forwarding) {
	a, f := w.addr, &w.addr.Former
	if a.mac == (wire.MAC{}) {
		f.Previous = ""
		return next
	}
	for _, p := range a.drainers {
		if w.hasSessions(p) {
			next.Lists = append(next.Lists, a.Lists.of(p.Name, &a.Address)...)
		}
	}
	p := w.elector.Peers[f.Previous]
	if p != nil && !p.owns(a.IP) && w.hasSessions(p) && a.Lists.completed(p.Name, &a.Address).IsZero() {
		next.Previous = p.drainMAC(a.IP)
	}
	if next.Previous == (wire.MAC{}) {
		f.Previous = ""
		f.PreviousFlows = nil
		next.Previous = w.crashedOwner()
	}
	next.Lists = append(next.Lists, f.PreviousFlows...)
	return next
}

// confirm handles a probe by which a former owner shows that it is running.
func (w forwarder) confirm(from wire.MAC) {
	a := w.addr
	for _, p := range a.drainers {
		if a.holds() && p.drainMAC(a.IP) == from && p.mayReturn() {
			p.LastWorking = w.now
			w.elector.probe(a, wire.NewMark(wire.ForwardMark, 0, 0), urgent, w.now)
		}
	}
}
