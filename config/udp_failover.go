package config

import (
	"slices"

	"github.com/weirlb/weir/internal/objectid"
)

// warnOfUnpinnedFlows warns about UDP services behind a virtual IP whose clients change servers in a failover.
func warnOfUnpinnedFlows(c *checker) {
	u := c.cfg.udp()
	// hasFlows reports whether a service keeps long-lived flows, and warns about it once.
	var hasFlows func(name string) bool
	known := make(map[string]bool)
	hasFlows = func(name string) bool {
		s, at := u.Services[name], "udp.services."+name
		if flows, seen := known[name]; seen || s == nil || objectid.HasProvider(name) {
			return flows
		}
		l := s.LoadBalancer
		known[name] = l != nil && l.Affinity != "none" && l.Responses == 0
		for _, r := range serviceRefs(at, s.Weighted, s.Failover) {
			known[name] = hasFlows(*r.name) || known[name]
		}
		const message = "after a failover of the virtual IP, the clients of open flows can reach other servers"
		switch {
		case !known[name]:
		case l != nil && !l.pinsClients():
			c.warn(at+".loadBalancer", message,
				"set strategy: hrw or a stickTable; for independent requests, set responses: 1 or affinity: none")
		case s.Weighted != nil && len(s.Weighted.Services) > 1:
			c.warn(at+".weighted", message, "use one loadBalancer with weighted servers and strategy: hrw")
		}
		return known[name]
	}
	for name, r := range u.Routers {
		if !objectid.HasProvider(name) && slices.ContainsFunc(r.EntryPoints, func(e string) bool { return onVirtualIP(c.cfg, e) }) {
			hasFlows(r.Service)
		}
	}
}

// onVirtualIP reports whether an entrypoint receives traffic for a virtual IP.
func onVirtualIP(cfg *Config, entryPoint string) bool {
	e := cfg.EntryPoints[entryPoint]
	return e != nil && slices.ContainsFunc(cfg.virtualIPs(), func(a ClusterAddress) bool {
		there := e.Listen()
		there.Addr = a.IP()
		return e.Listen().overlaps(there)
	})
}

// pinsClients reports whether all nodes choose the same server for a client.
func (l *UDPLoadBalancer) pinsClients() bool {
	single := len(l.Discovery) == 0 && len(l.Servers) == 1 && l.Servers[0].AddrPort().IsValid()
	return single || hashes(l.Strategy) || l.StickTable != "" || l.ActiveStandby || len(l.QUICLB) > 0
}
