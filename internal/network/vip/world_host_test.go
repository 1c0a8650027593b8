package vip

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"
)

// This file implements host for a simulated process. checkHostContract compares it with Linux.

// kernelAddress is what a machine's kernel has for one virtual IP.
type kernelAddress struct {
	onLink, onLoopback time.Duration // the ends of the leases
	withheld           time.Duration // until when resets are dropped
	attracted          time.Duration // when the router last switched to this machine
	draining           bool
	rules              forwarding
	sockets            map[Flow]bool    // the TCP sockets, whose packets are not forwarded
	exchanged          map[macAddr]bool // the hosts to or from which packets were forwarded
	unchecked          bool             // see drainState
}

func (k *kernelAddress) expiry() time.Duration { return max(k.onLink, k.onLoopback) }
func (k *kernelAddress) hasRules() bool        { return k.draining || !k.rules.empty() }

func (k *kernelAddress) load(f forwarding, draining bool) {
	if !draining || !k.draining {
		clear(k.exchanged)
	}
	k.rules, k.draining, k.unchecked = f, draining, !draining
}

func (m *machine) kernel(ip netip.Addr) *kernelAddress {
	k := m.addresses[ip]
	if k == nil {
		k = &kernelAddress{sockets: make(map[Flow]bool), exchanged: make(map[macAddr]bool)}
		m.addresses[ip] = k
	}
	return k
}

// answers reports whether the kernel replies to ARP, which it also does for an address on the loopback interface.
func (m *machine) answers(ip netip.Addr) bool {
	k := m.kernel(ip)
	return m.now() < k.expiry() && !k.draining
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
		for _, ip := range a.ips() {
			change(ip, p.kernel(ip))
		}
	})
	return nil
}

func (p *process) forward(a Address, f forwarding) error {
	if f.empty() {
		return p.prepare(a)
	}
	what := "is forwarded:"
	for _, l := range f.part(a.IP, true).lists {
		what += fmt.Sprintf(" %d TCP and %d UDP to %s;", len(l.tcp), len(l.udp), p.machineAt(l.mac).name)
	}
	if f.previous != (macAddr{}) {
		what += " unknown TCP to " + p.machineAt(f.previous).name
	}
	return p.transaction(a, what, func(ip netip.Addr, k *kernelAddress) { k.load(f.part(ip, true), false) })
}

func (p *process) drain(a Address, _ forwarding, lease time.Duration) error {
	return p.transaction(a, "drains", func(_ netip.Addr, k *kernelAddress) {
		k.load(forwarding{}, true)
		k.onLink, k.onLoopback = 0, p.now()+lease
	})
}

func (p *process) prepare(a Address) error {
	if !p.hasRules(a) {
		p.work("nft", a.IP, ms/10, func() {})
		return nil
	}
	return p.transaction(a, "has no rules", func(_ netip.Addr, k *kernelAddress) { k.load(forwarding{}, false) })
}

func (p *process) release(a Address) error {
	p.work("release", a.IP, ms, func() {
		p.noteOn(a.IP, p.name, "is removed")
		k := p.kernel(a.IP)
		k.onLink, k.onLoopback = 0, 0
	})
	return p.prepare(a)
}

// withholdResets takes no time if it directly follows another call. Otherwise, the result would depend on how many of
// the Manager's simultaneous changes the first call happens to include.
func (p *process) withholdResets(ips []netip.Addr) error {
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
			k.withheld = p.now() + filterExpiry
		}
		if before != (k.withheld > 0) {
			p.noteOn(ip, p.name, fmt.Sprint("withholds resets: ", !before))
		}
	}
}

func (p *process) assign(a Address, lease time.Duration) error {
	defer p.lock().Unlock()
	switch k := p.kernel(a.IP); {
	case p.dead:
	case k.draining:
		k.onLoopback = p.now() + lease
	default:
		k.onLink = p.now() + lease
	}
	return nil
}

func (p *process) resume(a Address) kernelState {
	hasRules := p.hasRules(a)
	defer p.lock().Unlock()
	switch k := p.kernel(a.IP); {
	case p.now() < k.onLink && hasRules:
		return stateForwarding
	case p.now() < k.onLink:
		return stateOwned
	case p.now() < k.onLoopback && hasRules:
		return stateDraining
	}
	return stateNone
}

func (p *process) has(ip netip.Addr) (present, leased bool) {
	defer p.lock().Unlock()
	present = p.now() < p.kernel(ip).expiry()
	return present, present
}

func (p *process) hasRules(a Address) bool {
	defer p.lock().Unlock()
	return slices.ContainsFunc(a.ips(), func(ip netip.Addr) bool { return p.kernel(ip).hasRules() })
}

func (p *process) sawForwarded(a Address, other macAddr) (seen bool, _ error) {
	p.work("nft", a.IP, ms, func() {
		k := p.kernel(a.IP)
		if k.unchecked {
			clear(k.exchanged)
		}
		seen, k.unchecked = k.exchanged[other], false
	})
	return seen, nil
}

func (p *process) sessions(addrs []Address) (map[netip.Addr]*sessionList, error) {
	lists := make(map[netip.Addr]*sessionList)
	p.work("sessions", p.ip, 5*ms, func() {
		for _, a := range flatten(addrs) {
			lists[a.IP] = &sessionList{ip: a.IP, mac: p.mac(a), tcp: sortedFlows(p.kernel(a.IP).sockets)}
		}
	})
	return lists, nil
}

func (p *process) refresh([]Address) {
	p.work("refresh", p.ip, ms, func() { p.linkDown = p.suffers(lostCarrier, switchRestart) })
}

func (p *process) usable(Address) error {
	defer p.lock().Unlock()
	if p.linkDown {
		return errors.New("the interface is down")
	}
	return nil
}

func (p *process) announce(a Address) error { return p.redirect(a, p.hardware) }

func (p *process) redirect(a Address, to macAddr) error {
	return p.emit("arp", a.IP, func() { p.announceARP(a.IP, to) })
}

func (p *process) probe(a Address, mark macAddr) error {
	return p.emit("arp", a.IP, func() { p.sendProbe(a.IP, mark) })
}

func (p *process) sendProbe(ip netip.Addr, mark macAddr) {
	if mark != (macAddr{}) {
		p.broadcastARP(Observation{IP: ip, From: p.hardware, Mark: mark})
	}
	p.requestARP(ip)
}

func (p *process) solicit(node netip.Addr) error {
	if p.twoNetworks {
		return nil
	}
	return p.emit("solicit", node, func() {
		p.broadcastARP(Observation{IP: p.ip, From: p.hardware})
		p.requestARP(node)
	})
}

func (p *process) query(a Address, mark macAddr) (bool, error) {
	defer p.lock().Unlock()
	began := p.now()
	p.begin("query", a.IP)
	for unanswered := 0; unanswered < queryAttempts && !p.dead; {
		sent := p.now()
		p.sendProbe(a.IP, mark)
		for _, d := range []time.Duration{p.between(ms, 2*ms), queryRetry - ms} {
			if p.wait(d) && p.answered[a.IP] > began {
				return true, nil
			}
		}
		if p.now()-sent < 2*queryRetry {
			unanswered++
		}
	}
	return false, nil
}

// hear receives an ARP packet.
func (p *process) hear(o Observation) {
	p.input(func() {
		p.heard = time.Now()
		if o.Mark == (macAddr{}) {
			p.answered[o.IP] = p.now()
		}
		o.Higher = p.hardware[0] > o.From[0]
		if slices.Contains(p.ips, o.IP) && len(p.observed) < cap(p.observed) {
			p.observed <- o
		}
	})
}

func (p *process) lastHeard(string) time.Time {
	defer p.lock().Unlock()
	return p.heard
}

// isOwn is where the Manager's goroutine stops during a pause.
func (p *process) isOwn(mac macAddr) bool {
	defer p.lock().Unlock()
	p.awaitResume()
	return mac == p.hardware
}

func (p *process) responds(neighbor macAddr) bool {
	answered, _ := p.query(Address{IP: p.machineAt(neighbor).ip}, macAddr{})
	return answered
}

func (p *process) neighbors(network) []netip.Addr {
	p.work("neighbors", p.ip, ms, func() {})
	return []netip.Addr{routerIP}
}

// network returns a name that no real interface can have, so the Manager sends no probes of source addresses.
func (p *process) network(Address) (network, bool) {
	return network{name: "simulated network", own: []netip.Prefix{netip.PrefixFrom(p.ip, 24)}}, true
}

func (p *process) mac(a Address) macAddr {
	if !a.canDrain() {
		return macAddr{}
	}
	return p.hardware
}

func (p *process) observations() <-chan Observation        { return p.observed }
func (*process) testAccess([]Address) map[netip.Addr]error { return nil }
func (*process) testRules(Address) error                   { return nil }
func (*process) unnumbered(Address) bool                   { return false }
func (*process) unrouted() ipVersions                      { return 0 }
func (*process) linkID(Address) string                     { return "" }
func (*process) ignoresPings(netip.Addr) bool              { return false }
func (*process) listRules()                                {}
func (*process) silence(Address)                           {}
func (*process) close()                                    {}
