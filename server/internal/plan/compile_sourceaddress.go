package plan

import (
	"net"
	"net/netip"
	"slices"

	"github.com/weirlb/weir/internal/network/vip"
)

// sourceAddress returns this host's address for the key sourceAddress of a load balancer, which may be empty.
func (c *compiler) sourceAddress(at, written string) netip.Addr {
	if written == "" {
		return netip.Addr{}
	}
	if c.hostAddrs == nil {
		c.hostAddrs = hostAddrs(VirtualIPs(c.cfg.Cluster))
	}
	ip := parseAddrs(written)[0]
	if slices.Contains(c.hostAddrs, ip) {
		return ip
	}
	network, _ := netip.ParsePrefix(written) // for a single address, it contains nothing
	if i := slices.IndexFunc(c.hostAddrs, network.Contains); i >= 0 {
		return c.hostAddrs[i]
	}
	if !ip.IsLoopback() { // not an error, because the file may be checked on another host
		c.warn(at+".sourceAddress", "matches none of this host's own addresses, so connections to the servers fail",
			"add the address to an interface, then reload")
	}
	return ip
}

// hostAddrs returns the addresses of this host's interfaces, without virtual IPs.
func hostAddrs(virtual []vip.Address) (all []netip.Addr) {
	addrs, _ := net.InterfaceAddrs() // after an error, sourceAddress warns
	for _, a := range addrs {
		ip := parseAddrs(a.String())[0]
		if !slices.ContainsFunc(virtual, func(v vip.Address) bool { return v.Has(ip) }) {
			all = append(all, ip)
		}
	}
	return all
}

// setSource makes the probes come from the same address as the traffic. It differs between nodes, so spec omits it.
func (c *HealthCheck) setSource(source netip.Addr) {
	c.Params.Source = source
	if c.HasAgent() {
		c.Options.Agent.Source = source
	}
}
