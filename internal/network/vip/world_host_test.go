package vip

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/network/vip/internal/core"
	"github.com/weirlb/weir/internal/network/vip/internal/linux"
	"github.com/weirlb/weir/internal/network/vip/internal/wire"
)

// This file implements host for a simulated process. checkHostContract compares it with Linux.

// kernelAddress is what a machine's kernel has for one virtual IP.
type kernelAddress struct {
	onLink, onLoopback time.Duration // the ends of the leases
	withheld           time.Duration // until when resets are dropped
	attracted          time.Duration // when the router last switched to this machine
	draining           bool
	diverts            bool // in a drain, the new clients on this host go to the owner
	translates         bool // it accepts packets without having the address
	rules              core.Forwarding
	sockets            map[Flow]bool     // the TCP sockets, whose packets are not forwarded
	exchanged          map[wire.MAC]bool // the hosts to or from which packets were forwarded
	unchecked          bool              // see drainState
}

func (k *kernelAddress) expiry() time.Duration { return max(k.onLink, k.onLoopback) }
func (k *kernelAddress) HasRules() bool        { return k.draining || !k.rules.Empty() }

func (k *kernelAddress) load(f core.Forwarding, draining bool) {
	if !draining || !k.draining {
		clear(k.exchanged)
	}
	k.rules, k.draining, k.unchecked = f, draining, !draining
}

func (m *machine) kernel(ip netip.Addr) *kernelAddress {
	k := m.addresses[ip]
	if k == nil {
		k = &kernelAddress{sockets: make(map[Flow]bool), exchanged: make(map[wire.MAC]bool)}
		m.addresses[ip] = k
	}
	return k
}

// answers reports whether the kernel replies to ARP, which it also does for an address on the loopback interface.
func (m *machine) answers(ip netip.Addr) bool {
	k := m.kernel(ip)
	silent := m.unassigned && (m.process.dead || m.process.paused)
	return m.now() < k.expiry() && !k.draining && !silent
}

// work is a blocking system call that takes effect within a time limit, unless the process dies.
func (p *process) work(name string, ip netip.Addr, limit time.Duration, effect func()) {
	defer p.lock().Unlock()
	if p.begin(name, ip) && p.wait(p.between(limit/4, limit)) {
		effect()
	}
}

// emit is a system call that does not block.
func (p *process) emit(name string, ip netip.Addr, effect func()) error {
	defer p.lock().Unlock()
	if !p.dead {
		p.lastActive = p.now()
		p.post(p.name+name+ip.String(), effect)
	}
	return nil
}

// transaction changes the rules for a group of addresses.
func (p *process) transaction(a Address, what string, change func(netip.Addr, *kernelAddress)) error {
	p.work("nft", a.IP, p.nftTime, func() {
		p.noteOn(a.IP, p.name, what)
		for _, ip := range a.IPs() {
			change(ip, p.kernel(ip))
		}
	})
	return nil
}

func (p *process) Forward(a Address, f core.Forwarding) error {
	if f.Empty() {
		return p.Prepare(a)
	}
	what := "is forwarded:"
	for _, l := range f.Part(a.IP, true).Lists {
		what += fmt.Sprintf(" %d TCP and %d UDP to %s;", len(l.TCP), len(l.UDP), p.machineAt(l.MAC).name)
	}
	if f.Previous != (wire.MAC{}) {
		what += " unknown TCP to " + p.machineAt(f.Previous).name
	}
	return p.transaction(a, what, func(ip netip.Addr, k *kernelAddress) { k.load(f.Part(ip, true), false) })
}

func (p *process) Drain(a Address, owner core.Forwarding, lease time.Duration) error {
	if a.Unassigned {
		return p.Release(a)
	}
	return p.transaction(a, "drains", func(_ netip.Addr, k *kernelAddress) {
		k.load(core.Forwarding{}, true)
		k.diverts = owner.Diverts
		k.onLink, k.onLoopback = 0, p.now()+lease
	})
}

func (p *process) Prepare(a Address) error {
	if !p.HasRules(a) {
		p.work("nft", a.IP, ms/10, func() {})
		return nil
	}
	return p.transaction(a, "has no rules", func(_ netip.Addr, k *kernelAddress) { k.load(core.Forwarding{}, false) })
}

func (p *process) Release(a Address) error {
	p.Silence(a)
	return p.Prepare(a)
}

func (p *process) Silence(a Address) {
	p.work("release", a.IP, ms, func() {
		p.noteOn(a.IP, p.name, "is removed")
		k := p.kernel(a.IP)
		k.onLink, k.onLoopback = 0, 0
	})
}

// WithholdResets takes no time if it directly follows another call. Otherwise, the result would depend on how many of
// the Manager's simultaneous changes the first call happens to include.
func (p *process) WithholdResets(ips []netip.Addr) error {
	defer p.lock().Unlock()
	if p.filterLoaded != p.now() && p.begin("filter", p.ip) && p.wait(p.between(p.nftTime/4, p.nftTime)) {
		p.filterLoaded = p.now()
		p.after(0, p.applyFilter)
	}
	p.filter = ips
	return nil
}

func (p *process) applyFilter() {
	for _, ip := range p.ips {
		k := p.kernel(ip)
		before := p.now() < k.withheld
		k.withheld = 0
		if slices.Contains(p.filter, ip) {
			k.withheld = p.now() + linux.FilterExpiry
		}
		if before != (k.withheld > 0) {
			p.noteOn(ip, p.name, fmt.Sprint("withholds resets: ", !before))
		}
	}
}

func (p *process) Assign(a Address, lease time.Duration) error {
	defer p.lock().Unlock()
	switch k := p.kernel(a.IP); {
	case p.dead:
	case k.draining:
		k.onLoopback = p.now() + lease
	default:
		k.onLink, k.translates = p.now()+lease, a.Unassigned
	}
	return nil
}

func (p *process) Resume(a Address) core.KernelState {
	hasRules := p.HasRules(a)
	defer p.lock().Unlock()
	switch k := p.kernel(a.IP); {
	case (a.Unassigned || p.now() < k.onLink) && hasRules:
		return core.KernelForwarding
	case a.Unassigned:
		k.onLink = 0
	case p.now() < k.onLink:
		return core.KernelOwned
	case p.now() < k.onLoopback && hasRules:
		return core.KernelDraining
	}
	return core.KernelNone
}

func (p *process) Has(ip netip.Addr) (present, leased bool) {
	defer p.lock().Unlock()
	present = p.now() < p.kernel(ip).expiry() && !p.unassigned
	return present, present
}

func (p *process) HasRules(a Address) bool {
	defer p.lock().Unlock()
	return slices.ContainsFunc(a.IPs(), func(ip netip.Addr) bool { return p.kernel(ip).HasRules() })
}

func (p *process) SawForwarded(a Address, other wire.MAC) (seen bool, _ error) {
	p.work("nft", a.IP, ms, func() {
		for _, ip := range a.IPs() {
			k := p.kernel(ip)
			if k.unchecked {
				clear(k.exchanged)
			}
			seen = seen || k.exchanged[other]
			k.unchecked = false
		}
	})
	return seen, nil
}

func (p *process) Sessions(addrs []Address) (map[netip.Addr]*wire.SessionList, error) {
	lists := make(map[netip.Addr]*wire.SessionList)
	p.work("sessions", p.ip, 5*ms, func() {
		for _, a := range core.Flatten(addrs) {
			lists[a.IP] = &wire.SessionList{IP: a.IP, MAC: p.MAC(a), TCP: sortedFlows(p.kernel(a.IP).sockets)}
		}
	})
	return lists, nil
}

func (p *process) Refresh([]Address) {
	p.work("refresh", p.ip, ms, func() { p.linkDown = p.suffers(lostCarrier, switchRestart) })
}

func (p *process) Usable(Address) error {
	defer p.lock().Unlock()
	if p.linkDown {
		return errors.New("the interface is down")
	}
	return nil
}

func (p *process) Announce(a Address) error { return p.Redirect(a, p.hardware) }

func (p *process) Redirect(a Address, to wire.MAC) error {
	return p.emit("arp", a.IP, func() { p.announceARP(a.IP, to) })
}

func (p *process) Probe(a Address, mark wire.MAC) error {
	return p.emit("arp", a.IP, func() { p.sendProbe(a.IP, mark) })
}

func (p *process) sendProbe(ip netip.Addr, mark wire.MAC) {
	if mark != (wire.MAC{}) {
		p.broadcastARP(core.Observation{IP: ip, From: p.hardware, Mark: mark})
	}
	p.requestARP(ip)
}

func (p *process) QueryHost(ip netip.Addr) (core.Reply, error) {
	defer p.lock().Unlock()
	began := p.now()
	if !p.begin("query", ip) || ip.As4()[0] != p.ip.As4()[0] { // the cluster's own network is not simulated
		return core.Reply{}, nil
	}
	p.broadcastARP(core.Observation{IP: p.ip, From: p.hardware})
	p.requestARP(ip)
	for _, d := range []time.Duration{p.between(ms, 2*ms), core.QueryTimeout - ms} {
		if p.wait(d) && p.answered[ip].at > began {
			return core.Reply{Answered: true, From: p.answered[ip].from}, nil
		}
	}
	return core.Reply{}, nil
}

func (p *process) Query(a Address, mark wire.MAC) (bool, error) {
	defer p.lock().Unlock()
	began := p.now()
	p.begin("query", a.IP)
	if p.busy && slices.Contains(p.ips, a.IP) {
		p.wait(p.between(0, p.nftTime))
	}
	for unanswered := 0; unanswered < core.QueryAttempts && !p.dead; {
		sent := p.now()
		p.sendProbe(a.IP, mark)
		for _, d := range []time.Duration{p.between(ms, 2*ms), core.QueryRetry - ms} {
			if p.wait(d) && p.answered[a.IP].at > began {
				return true, nil
			}
		}
		if p.now()-sent < 2*core.QueryRetry {
			unanswered++
		}
	}
	return false, nil
}

// arpReply is the last packet in which another host has claimed an IP address.
type arpReply struct {
	at   time.Duration
	from wire.MAC
}

// hear receives an ARP packet.
func (p *process) hear(o core.Observation) {
	p.input(func() {
		p.heard = time.Now()
		if o.Mark == (wire.MAC{}) {
			p.answered[o.IP] = arpReply{p.now(), o.From}
		}
		o.Higher = p.hardware[0] > o.From[0]
		if slices.Contains(p.ips, o.IP) && len(p.observed) < cap(p.observed) {
			p.observed <- o
		}
	})
}

func (p *process) LastHeard(string) time.Time {
	defer p.lock().Unlock()
	return p.heard
}

// IsOwn is where the Manager's goroutine stops during a pause.
func (p *process) IsOwn(mac wire.MAC) bool {
	defer p.lock().Unlock()
	p.awaitResume()
	return mac == p.hardware
}

func (p *process) Responds(neighbor wire.MAC) bool {
	if neighbor == p.stranger.hardware {
		return true
	}
	reply, _ := p.QueryHost(p.machineAt(neighbor).ip)
	return reply.Answered
}

func (p *process) IgnoresPings(ip netip.Addr) bool {
	defer p.lock().Unlock()
	responds := func(m *machine) bool {
		return (ip == m.ip || (m.answers(ip) && !m.unassigned)) && p.reaches(m, clientLane)
	}
	for range core.QueryAttempts {
		if !p.begin("ping", ip) || p.isDuplicate(ip) || slices.ContainsFunc(p.peers, responds) {
			return false
		}
		p.wait(p.between(linux.PingTimeout, linux.PingTimeout+ms))
	}
	return true
}

func (p *process) Neighbors(core.Network) []netip.Addr {
	p.work("neighbors", p.ip, ms, func() {})
	if p.noNeighbors {
		return nil
	}
	return []netip.Addr{routerIP}
}

// Network returns a name that no real interface can have, so the Manager sends no probes of source addresses.
func (p *process) Network(Address) (core.Network, bool) {
	return core.Network{Name: "simulated network", Own: []netip.Prefix{netip.PrefixFrom(p.ip, 24)}}, true
}

func (p *process) MAC(a Address) wire.MAC {
	if !a.CanDrain() {
		return wire.MAC{}
	}
	return p.hardware
}

func (p *process) Observations() <-chan core.Observation   { return p.observed }
func (*process) TestAccess([]Address) map[netip.Addr]error { return nil }
func (*process) TestRules(Address) error                   { return nil }
func (*process) Unnumbered(Address) bool                   { return false }
func (*process) Unrouted() wire.IPVersions                 { return 0 }
func (*process) LinkID(Address) string                     { return "" }
func (*process) ListRules()                                {}
func (*process) Close()                                    {}
