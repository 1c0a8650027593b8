package nat

import (
	"net/netip"
	"time"

	"golang.org/x/sys/unix"
)

// portCheckInterval limits how often a PortCheck reads the rules, which can be large.
const portCheckInterval = 2 * time.Second

// PortCheck finds the ports that the host's input rules close to all other hosts. The zero value is ready to use. It is
// not safe for concurrent use.
type PortCheck struct {
	rules   inputMonitor
	read    time.Time
	results map[checkedPort]bool
}

type checkedPort struct {
	network string
	addr    netip.AddrPort
}

// ICMPv6 is the network for which Blocked examines neighbor discovery, and ignores the address.
const ICMPv6 = "ICMPv6"

// Blocked reports whether a chain drops all clients of a port. In doubt, it returns false.
func (c *PortCheck) Blocked(network string, addr netip.AddrPort, now time.Time) bool {
	if now.Sub(c.read) >= portCheckInterval {
		c.read = now
		if c.rules.refresh() || c.results == nil {
			c.results = make(map[checkedPort]bool)
		}
	}
	port := checkedPort{network, addr}
	if _, known := c.results[port]; !known {
		c.results[port] = c.dropsAll(port)
	}
	return c.results[port]
}

func (p checkedPort) packets(f family) []packetClass {
	switch {
	case p.network != ICMPv6:
		return Service{Network: p.network, Addrs: []netip.AddrPort{p.addr}}.firstPackets(f)
	case f.protocol == unix.NFPROTO_IPV6:
		return []packetClass{{family: f, protocol: unix.IPPROTO_ICMPV6}}
	}
	return nil
}

func (c *PortCheck) dropsAll(port checkedPort) bool {
	for i, f := range families {
		for _, chain := range c.rules.chains[i] {
			var all fates
			for _, p := range port.packets(f) {
				all |= chain.run(p)
			}
			if all == dropped {
				return c.rules.reader.err == nil
			}
		}
	}
	return false
}
