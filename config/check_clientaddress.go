package config

import "slices"

// checkClientAddress reports where a relay cannot keep the addresses of clients.
func (c *forwardingCheck) checkClientAddress() {
	if c.cfg.UDP != nil {
		for _, name := range sortedKeys(c.cfg.UDP.Routers) {
			r := c.cfg.UDP.Routers[name]
			if s := c.cfg.UDP.Services[r.Service]; slices.Contains(r.EntryPoints, c.entrypoint) && s != nil && s.LoadBalancer != nil && s.LoadBalancer.Affinity == "none" {
				c.fail("entryPoints."+c.entrypoint+".keepClientAddress", "cannot be used with affinity: none, which sends the datagrams of all clients from one address",
					"write affinity: source at udp.services."+r.Service+", or remove the key")
			}
		}
	}
	if c.cfg.HTTP == nil {
		return
	}
	for _, name := range sortedKeys(c.cfg.HTTP.Routers) {
		if slices.Contains(c.cfg.HTTP.Routers[name].EntryPoints, c.entrypoint) {
			c.warn("entryPoints."+c.entrypoint+".keepClientAddress", "has no effect for http.routers."+name,
				"HTTP servers find the address in X-Forwarded-For, or in a PROXY header with serversTransport.proxyProtocol")
			return
		}
	}
}
