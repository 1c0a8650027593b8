package announce

import (
	"cmp"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/network/bgp"
	"github.com/weirlb/weir/internal/network/nat"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/plan"
)

const selfCheckInterval = 500 * time.Millisecond

// selfCheck keeps checking whether this node could serve its addresses, and publishes the result as offers.
type selfCheck struct {
	announcer *Announcer
	member    *node.Member // that has the published offers
	published []*offer
	firewall  nat.PortCheck
}

// Start implements control.Starter.
func (a *Announcer) Start() {
	if a.topology.Plan().Start.Cluster != nil {
		a.loop.Every(selfCheckInterval, (&selfCheck{announcer: a}).run)
	}
}

func (s *selfCheck) run(now time.Time) {
	a := s.announcer
	self := a.node.Current()
	if self == nil || !a.loop.Phase().Serving() {
		return
	}
	var list []*offer
	if m := a.manager.Load(); m != nil {
		faults := m.Faults()
		a.provided.addConflicts(faults, m)
		for _, c := range a.topology.View().Plan.AddressConfigs {
			if err := checkDriver(c.Driver); err != nil {
				faults[c.IP()] = "its driver cannot run: " + err.Error()
			}
		}
		unrouted := unroutedVersions(a.topology.View().Plan)
		if !a.loop.Call(func() { list = s.collect(faults, unrouted) }) {
			return
		}
	}
	for _, o := range list {
		o.Blocked = s.blockedPorts(o, now)
	}
	if self == s.member && reflect.DeepEqual(list, s.published) {
		return
	}
	if publishOffers(self, list) == nil { // otherwise the next check retries
		s.member, s.published = self, list
	}
}

// unroutedVersions returns the IP versions in use for which this host has no default route. It sends nothing.
func unroutedVersions(p *plan.Plan) (versions []string) {
	addrs := slices.Clone(plan.AnnouncedAddrs(p.BGP))
	for _, a := range p.VirtualIPs {
		addrs = append(addrs, a.IP)
		addrs = append(addrs, a.Secondary...)
	}
	for _, ip := range vip.Unrouted(addrs) {
		versions = append(versions, ipVersion(ip))
	}
	return versions
}

// blockedPorts returns the ports that the firewall closes at an offer's first IPv4 or first IPv6 address.
func (s *selfCheck) blockedPorts(o *offer, now time.Time) (blocked []string) {
	for _, inFamily := range []func(netip.Addr) bool{netip.Addr.Is4, netip.Addr.Is6} {
		i := slices.IndexFunc(o.Addrs, inFamily)
		if i < 0 {
			continue
		}
		for _, text := range o.Ports {
			numbers, network, _ := strings.Cut(text, "/")
			first, _, _ := strings.Cut(numbers, "-")
			port, _ := strconv.Atoi(first) // portsOf has written it
			bound := s.announcer.provided.boundAddr(network, netip.AddrPortFrom(o.Addrs[i], uint16(port)))
			if s.firewall.Blocked(network, bound, int(bound.Port()) != port, now) {
				blocked = append(blocked, text)
			}
		}
	}
	if slices.ContainsFunc(o.Addrs, netip.Addr.Is6) && s.firewall.Blocked(nat.ICMPv6, netip.AddrPort{}, false, now) {
		blocked = append(blocked, nat.ICMPv6)
	}
	slices.Sort(blocked)
	return slices.Compact(blocked)
}

// collect returns the offers, given the faults of the virtual IPs. It runs on the control goroutine.
func (s *selfCheck) collect(faults map[netip.Addr]string, unrouted []string) (list []*offer) {
	a := s.announcer
	var sessions []bgp.State
	if a.routes.speaker != nil {
		sessions = a.routes.speaker.States()
	}
	for _, ip := range plan.AnnouncedAddrs(a.topology.Plan().BGP) {
		faults[ip] = cmp.Or(faults[ip], s.routeFault(ip, sessions))
	}
	for _, g := range a.coverage.groups {
		var missing []string
		for _, o := range g.coverage.Missing[:min(len(g.coverage.Missing), maxMissing)] {
			missing = append(missing, o.Name)
		}
		byFault := make(map[string]*offer)
		for _, ip := range slices.Concat(g.virtual, g.announced) {
			o := byFault[faults[ip]]
			if o == nil {
				o = &offer{Fault: faults[ip], Ports: g.ports, Served: g.coverage.Served, Missing: missing, Unrouted: unrouted}
				byFault[o.Fault] = o
				list = append(list, o)
			}
			o.Addrs = append(o.Addrs, ip)
		}
	}
	return list
}

// routeFault returns why no router has this node's route to an address, or "".
func (s *selfCheck) routeFault(ip netip.Addr, sessions []bgp.State) string {
	a := s.announcer
	carries := func(session bgp.State) bool { return session.Up && session.Peer.Addr().Is4() == ip.Is4() }
	_, sent := a.routes.sent[ip]
	switch hostErr := mapOf(&a.local.faults)[ip]; {
	case a.loop.Phase().Stopping():
		return "stopping"
	case !slices.ContainsFunc(sessions, carries):
		return "it has no BGP session over " + ipVersion(ip)
	case hostErr != nil && mapOf(&a.local.wanted)[ip]:
		return hostErr.Error()
	case !sent:
		return cmp.Or(a.provided.conditions(ip).Failure, "it does not announce the route yet")
	}
	return a.provided.conditions(ip).Failure
}

// portsOf returns the ports of entrypoints, such as 53/udp or 5000-5009/tcp.
func portsOf(p *plan.Plan, entrypoints []string) (ports []string) {
	for _, name := range entrypoints {
		e := p.Entrypoints[name]
		first, last := e.Addrs[0].Port(), e.Addrs[len(e.Addrs)-1].Port()
		text := fmt.Sprint(first)
		if last != first {
			text += fmt.Sprint("-", last)
		}
		if e.UDP == nil {
			ports = append(ports, text+"/tcp")
		} else {
			ports = append(ports, text+"/udp")
		}
	}
	slices.Sort(ports)
	return ports
}
