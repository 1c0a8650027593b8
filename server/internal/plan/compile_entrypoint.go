package plan

import (
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l4/peek"
	"github.com/weirlb/weir/server/internal/control"
)

func (c *compiler) entrypoint(name string) Entrypoint {
	e := c.cfg.EntryPoints[name]
	p := Entrypoint{
		Addrs: AddressesOf(e.Listen()),
		Options: l4.EntrypointOptions{
			Proxy:          proxyOf(e.ProxyProtocol),
			SniffTimeout:   time.Duration(e.Transport.SniffTimeout),
			IdleTimeout:    time.Duration(e.Transport.IdleTimeout),
			MaxConnections: e.MaxConnections,
			MaxAge:         time.Duration(e.Transport.MaxConnectionAge),
			StartTLS:       peek.StartTLSNames[e.Protocol],

			KeepClientAddress: e.KeepClientAddress,
			NoAlerts:          !c.cfg.AlertsTLSClients(),
		},
		AcceptGrace: time.Duration(e.Transport.LifeCycle.RequestAcceptGraceTimeout),
		Grace:       time.Duration(e.Transport.LifeCycle.GraceTimeOut),
		UDP:         c.udpEntrypoint(name),
	}
	p.HTTP3 = http3PlanOf(e)
	p.Absent = isVirtual(c.cfg.Cluster, e.Listen().Addr)
	for _, router := range control.SortedKeys(c.cfg.TCP.Routers) {
		if slices.Contains(c.cfg.TCP.Routers[router].EntryPoints, name) {
			p.Routers = append(p.Routers, router)
		}
	}
	if e.ForwardsInKernel() {
		p.Kernel = c.kernelPlan(p, e)
	}
	return p
}

// Kernel plans what the kernel does at an entrypoint, nil if that has no router. config allows one at most.
func (c *compiler) kernelPlan(p Entrypoint, e *config.EntryPoint) *Kernel {
	k := &Kernel{KeepClient: e.KeepClientAddress, Direct: e.DirectServerReturn, NoEvents: !e.HasConntrackEvents()}
	switch {
	case p.UDP != nil && len(p.UDP.Routers) > 0:
		k.Router, k.Service = p.UDP.Routers[0], UDP.Key(c.udp.Routers[p.UDP.Routers[0]].Service)
	case len(p.Routers) > 0:
		k.Router, k.Service = p.Routers[0], TCP.Key(c.cfg.TCP.Routers[p.Routers[0]].Service)
	default:
		return nil
	}
	return k
}

// AddressesOf returns the addresses of a port range.
func AddressesOf(l config.Listen) []netip.AddrPort {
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

// udpEntrypointState plans the UDP side of an entrypoint, nil if it is one for TCP.
func (c *compiler) udpEntrypoint(name string) *UDPEntrypoint {
	e := c.cfg.EntryPoints[name]
	if e.Listen().Network != "udp" {
		return nil
	}
	p := &UDPEntrypoint{Options: l4.UDPOptions{
		IdleTimeout:       time.Duration(e.UDP.Timeout),
		MaxFlows:          e.UDP.MaxSessions,
		MaxFlowsPerSource: e.UDP.MaxSessionsPerSource,
		Amplification:     e.UDP.MaxAmplification,
		KeepClientAddress: e.KeepClientAddress,
	}}
	if e.ForwardsInKernel() && e.KeepClientAddress {
		p.Options.IdleTimeout = min(p.Options.IdleTimeout, relayedFlowTimeout)
	}
	for _, router := range control.SortedKeys(c.udp.Routers) {
		if slices.Contains(c.udp.Routers[router].EntryPoints, name) {
			p.Routers = append(p.Routers, router)
		}
	}
	return p
}

// HTTP3 says how an entrypoint serves HTTP/3.
type HTTP3 struct {
	AdvertisedPort int // 0 = that of the entrypoint
	EarlyData      bool
}

func http3PlanOf(e *config.EntryPoint) *HTTP3 {
	if e.HTTP3 == nil {
		return nil
	}
	return &HTTP3{e.HTTP3.AdvertisedPort, e.HTTP3.EarlyData}
}
