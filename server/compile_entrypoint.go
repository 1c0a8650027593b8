package server

import (
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l4/peek"
)

func (c *compiler) entrypoint(name string) entrypointPlan {
	e := c.cfg.EntryPoints[name]
	p := entrypointPlan{
		addrs: addressesOf(e.Listen()),
		options: l4.EntrypointOptions{
			Proxy:          proxyOf(e.ProxyProtocol),
			SniffTimeout:   time.Duration(e.Transport.SniffTimeout),
			IdleTimeout:    time.Duration(e.Transport.IdleTimeout),
			MaxConnections: e.MaxConnections,
			MaxAge:         time.Duration(e.Transport.MaxConnectionAge),
			StartTLS:       peek.StartTLSNames[e.Protocol],

			KeepClientAddress: e.KeepClientAddress,
			NoAlerts:          !c.cfg.AlertsTLSClients(),
		},
		acceptGrace: time.Duration(e.Transport.LifeCycle.RequestAcceptGraceTimeout),
		grace:       time.Duration(e.Transport.LifeCycle.GraceTimeOut),
		udp:         c.udpEntrypoint(name),
	}
	p.http3 = http3PlanOf(e)
	p.absent = isVirtual(c.cfg.Cluster, e.Listen().Addr)
	for _, router := range sortedKeys(c.cfg.TCP.Routers) {
		if slices.Contains(c.cfg.TCP.Routers[router].EntryPoints, name) {
			p.routers = append(p.routers, router)
		}
	}
	if e.ForwardsInKernel() {
		p.kernel = c.kernelPlan(p, e)
	}
	return p
}

// kernelPlan plans what the kernel does at an entrypoint, nil if that has no router. config allows one at most.
func (c *compiler) kernelPlan(p entrypointPlan, e *config.EntryPoint) *kernelPlan {
	k := &kernelPlan{keepClient: e.KeepClientAddress, direct: e.DirectServerReturn, noEvents: !e.HasConntrackEvents()}
	switch {
	case p.udp != nil && len(p.udp.routers) > 0:
		k.router, k.service = p.udp.routers[0], udpKey(c.udp.Routers[p.udp.routers[0]].Service)
	case len(p.routers) > 0:
		k.router, k.service = p.routers[0], tcpKey(c.cfg.TCP.Routers[p.routers[0]].Service)
	default:
		return nil
	}
	return k
}

// addressesOf returns the addresses of a port range.
func addressesOf(l config.Listen) []netip.AddrPort {
	var addrs []netip.AddrPort
	for port := int(l.First); port <= int(l.Last); port++ {
		addrs = append(addrs, netip.AddrPortFrom(l.Addr, uint16(port)))
	}
	return addrs
}

func proxyOf(p *config.ProxyProtocol) l4.ProxyOptions {
	switch {
	case p == nil:
		return l4.ProxyOptions{}
	case p.Insecure:
		return l4.ProxyOptions{Trusted: anyAddress(), Require: p.Require}
	}
	return l4.ProxyOptions{Trusted: slices.Clone(p.TrustedIPs), Require: p.Require}
}

// anyAddress returns prefixes that contain all addresses.
func anyAddress() []netip.Prefix {
	return []netip.Prefix{netip.PrefixFrom(netip.IPv4Unspecified(), 0), netip.PrefixFrom(netip.IPv6Unspecified(), 0)}
}

// relayedFlowTimeout ends the idle flows of the relay before the kernel forgets them, which takes 30 s by default, and forwards the next datagram
// itself. It would drop the server's replies as long as the relay has a socket with the client's address.
const relayedFlowTimeout = 25 * time.Second

// udpEntrypoint plans the UDP side of an entrypoint, nil if it is one for TCP.
func (c *compiler) udpEntrypoint(name string) *udpPlan {
	e := c.cfg.EntryPoints[name]
	if e.Listen().Network != "udp" {
		return nil
	}
	p := &udpPlan{options: l4.UDPOptions{
		IdleTimeout:       time.Duration(e.UDP.Timeout),
		MaxFlows:          e.UDP.MaxSessions,
		MaxFlowsPerSource: e.UDP.MaxSessionsPerSource,
		Amplification:     e.UDP.MaxAmplification,
		KeepClientAddress: e.KeepClientAddress,
	}}
	if e.ForwardsInKernel() && e.KeepClientAddress {
		p.options.IdleTimeout = min(p.options.IdleTimeout, relayedFlowTimeout)
	}
	for _, router := range sortedKeys(c.udp.Routers) {
		if slices.Contains(c.udp.Routers[router].EntryPoints, name) {
			p.routers = append(p.routers, router)
		}
	}
	return p
}
