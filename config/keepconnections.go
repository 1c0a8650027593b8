package config

import "slices"

// checkKeepConnections selects offloading for an entrypoint with keepConnections, and reports what prevents its
// connections from moving. checkOffload reports HTTP and TLS termination.
func (c *forwardingCheck) checkKeepConnections(e *EntryPoint) {
	at, listen := "entryPoints."+c.entrypoint, e.Listen()
	key := at + ".keepConnections"
	if listen.Network != "tcp" {
		return // see tcpKeys
	}
	if c.cfg.Written(at+".forwarding") && (e.Forwarding == "relay" || e.Forwarding == "kernel") {
		c.fail(key, "cannot be used with forwarding: "+e.Forwarding, "remove forwarding, or write offload")
	}
	e.Forwarding = "offload"
	if e.KeepClientAddress {
		c.fail(key, "cannot be used with keepClientAddress, because servers must see the virtual IP",
			"send the client's address with proxyProtocol")
	}
	suitable := func(a ClusterAddress) bool {
		return a.Driver == nil && (listen.everywhere() || a.has(listen.Addr.Unmap()))
	}
	if c.cfg.Cluster == nil || !slices.ContainsFunc(c.cfg.Cluster.Addresses, suitable) {
		c.fail(key, "needs a virtual IP that moves by ARP or NDP; BGP and cloud drivers are not supported",
			"listen on an address of cluster.addresses that has no driver")
	}
	for _, r := range sorted(c.tcpRouters) {
		s := c.cfg.TCP.Services[r.Service]
		if s != nil && s.LoadBalancer != nil && s.LoadBalancer.SourceAddress != "" {
			c.warn("tcp.services."+r.Service+".loadBalancer.sourceAddress",
				"keeps the service's connections from moving, although "+key+" is set", "remove it, so that servers see the virtual IP")
		}
	}
}
