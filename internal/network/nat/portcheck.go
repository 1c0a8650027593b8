package nat

import (
	"encoding/binary"
	"math"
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
	network    string
	addr       netip.AddrPort
	redirected bool
}

// ICMPv6 is the network for which Blocked examines neighbor discovery, and ignores the address.
const ICMPv6 = "ICMPv6"

// Blocked reports whether a chain drops all clients of a port. In doubt, it returns false. redirected means that
// the clients call another port.
func (c *PortCheck) Blocked(network string, addr netip.AddrPort, redirected bool, now time.Time) bool {
	if now.Sub(c.read) >= portCheckInterval {
		c.read = now
		if c.rules.refresh() || c.results == nil {
			c.results = make(map[checkedPort]bool)
		}
	}
	port := checkedPort{network, addr, redirected}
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
		remote := addrSpan(netip.MustParseAddr("64::"), netip.MustParseAddr("ffff::")) // includes multicast
		return []packetClass{{family: f, protocol: unix.IPPROTO_ICMPV6, source: remote, dest: remote}}
	}
	return nil
}

func (c *PortCheck) dropsAll(port checkedPort) bool {
	for i, f := range families {
		for _, chain := range c.rules.chains[i] {
			var all fates
			for _, p := range port.packets(f) {
				if !port.redirected {
					p.status = exactly(native32(0)...)
				}
				all |= runWithoutLoopback(chain, p)
			}
			if all == dropped {
				return c.rules.reader.err == nil
			}
		}
	}
	return false
}

// runWithoutLoopback runs a chain on the interfaces that sort before and after lo, which most firewalls accept. It stops
// as soon as some packet may pass.
func runWithoutLoopback(chain inputChain, p packetClass) fates {
	index := func(n uint32) []byte { return binary.BigEndian.AppendUint32(nil, n) }
	name := func(s string) []byte { return append([]byte(s), make([]byte, unix.IFNAMSIZ-len(s))...) }
	lo := binary.BigEndian.Uint32(native32(1))
	for _, p.linkIndex = range []span{{index(0), index(lo - 1)}, {index(lo + 1), index(math.MaxUint32)}} {
		for _, p.linkName = range []span{{name(""), name("ln\xff")}, {name("lo\x01"), name("\xff")}} {
			if f := chain.run(p); f != dropped {
				return f
			}
		}
	}
	return dropped
}
