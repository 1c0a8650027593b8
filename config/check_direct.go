package config

import (
	"fmt"
	"net/netip"
	"slices"
)

// checkDirectReturn reports what cannot be had if servers answer clients themselves: packets reach them unchanged, and this machine sees no answers.
func (c *forwardingCheck) checkDirectReturn(e *EntryPoint) {
	at, l := "entryPoints."+c.entrypoint, e.Listen()
	if l.Network != "udp" {
		c.fail(at+".directServerReturn", "is for entrypoints of UDP", "remove it")
		return
	}
	if !l.Addr.IsValid() || l.Addr.IsUnspecified() {
		c.fail(at+".address", "has no IP address, and with directServerReturn the servers need to have the same one", "name an address that is for this purpose")
	}
	if c.written(at+".keepClientAddress") && !e.KeepClientAddress {
		c.fail(at+".keepClientAddress", "cannot be false with directServerReturn: servers need the address of the client to answer", "remove it")
	}
	if c.cfg.UDP == nil {
		return
	}
	for _, router := range sortedKeys(c.cfg.UDP.Routers) {
		r := c.cfg.UDP.Routers[router]
		if s := c.cfg.UDP.Services[r.Service]; s != nil && s.LoadBalancer != nil && slices.Contains(r.EntryPoints, c.entrypoint) {
			c.checkDirectService("udp.services."+r.Service+".loadBalancer", s.LoadBalancer, l)
		}
	}
}

func (c *forwardingCheck) checkDirectService(at string, b *UDPLoadBalancer, l Listen) {
	for i, s := range b.Servers {
		addr, err := netip.ParseAddrPort(s.Address)
		if err == nil && !b.KeepPort && (addr.Port() != l.First || l.First != l.Last) {
			c.fail(fmt.Sprintf("%s.servers[%d].address", at, i), fmt.Sprintf("has another port than entryPoints.%s, and directServerReturn cannot change ports", c.entrypoint),
				"use the same port, or keepPort: true if the port is only for health checks")
		}
	}
}
