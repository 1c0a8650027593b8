package config

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"
)

// BGP announces addresses to routers while this node is ready.
type BGP struct {
	AS          int       `yaml:"as" need:"true" min:"1" max:"4294967295" doc:"Autonomous system number of this node."`
	RouterID    string    `yaml:"routerID" secret:"no" doc:"IPv4 address that identifies this node to its BGP peers. Default: the local address of the connection to the peer."`
	HoldTime    Duration  `yaml:"holdTime" min:"3s" doc:"Time without a message after which a BGP session fails. The shorter hold time of the two sides applies."`
	Communities []string  `yaml:"communities" secret:"no" doc:"BGP communities to attach to the routes, such as 64512:100."`
	Addresses   []string  `yaml:"addresses" secret:"no" doc:"IP addresses to announce. weir adds each address that the host lacks to lo, which needs CAP_NET_ADMIN. Required without providers.kubernetesService."`
	Peers       []BGPPeer `yaml:"peers" need:"true" doc:"BGP peers. Each peer receives the addresses of its own address family."`

	KeepConnections *bool `yaml:"keepConnections" default:"true" doc:"Keeps connections when routers change their paths: the nodes of a cluster forward packets to the node that has the connection. Needs CAP_NET_ADMIN and a shared network segment, and enables connection tracking."`
}

// BGPPeer is a router.
type BGPPeer struct {
	Address      string `yaml:"address" need:"true" secret:"no" doc:"Address of the BGP peer, as ip or ip:port. The default port is 179."`
	AS           int    `yaml:"as" need:"true" min:"1" max:"4294967295" doc:"Autonomous system number of the peer."`
	PasswordFile string `yaml:"passwordFile" secret:"no" doc:"File that contains the password for TCP MD5 signatures, at most 80 bytes long."`
	BFD          *BFD   `yaml:"bfd" doc:"Enables BFD, which detects failures faster than the hold time. {} uses the defaults."`
}

// BFD is how the peers watch each other.
type BFD struct {
	Interval   Duration `yaml:"interval" min:"10ms" max:"1m" doc:"Time between BFD packets."`
	Multiplier int      `yaml:"multiplier" min:"1" max:"255" doc:"Number of consecutive missing BFD packets after which the session fails."`
	Hops       string   `yaml:"hops" enum:"auto|single|multi" default:"\"auto\"" doc:"Selects single-hop or multihop BFD. auto uses the kind to which the peer responds."`
}

func (b *BGP) setDefaults() { b.HoldTime = Duration(9 * time.Second) }

func (b *BGP) check(c *checker) {
	if b == nil {
		return
	}
	if id, err := netip.ParseAddr(b.RouterID); b.RouterID != "" && (err != nil || !id.Is4()) {
		c.fail("bgp.routerID", fmt.Sprintf("%q is not an IPv4 address", abbreviated(b.RouterID)), "")
	}
	for i, written := range b.Communities {
		if _, ok := ParseCommunity(written); !ok {
			c.fail(fmt.Sprintf("bgp.communities[%d]", i), fmt.Sprintf("%q is not a community", abbreviated(written)), "write it like 64512:100, both numbers at most 65535")
		}
	}
	if len(b.Addresses) > maxBGPAddresses {
		c.failf(fmt.Sprintf("bgp.addresses[%d]", maxBGPAddresses), "more than %d addresses", maxBGPAddresses)
	}
	if len(b.Peers) > maxBGPPeers {
		c.failf(fmt.Sprintf("bgp.peers[%d]", maxBGPPeers), "more than %d peers", maxBGPPeers)
	}
	families := b.checkPeers(c)
	b.checkAddresses(c, families)
	for _, e := range c.cfg.EntryPoints {
		if t := &e.Transport.LifeCycle.RequestAcceptGraceTimeout; *t == 0 {
			*t = bgpGrace
		}
	}
}

// checkPeers checks the peers and returns which address families they have: 4 and 6.
func (b *BGP) checkPeers(c *checker) map[int]bool {
	families, first := map[int]bool{}, map[netip.Addr]int{}
	for i, p := range b.Peers {
		at := fmt.Sprintf("bgp.peers[%d]", i)
		c.notContent(at+".passwordFile", p.PasswordFile)
		if p.Address == "" {
			continue // reported as missing
		}
		addr, ok := p.AddrPort()
		if !ok || addr.Addr().IsUnspecified() || addr.Addr().IsMulticast() {
			c.fail(at+".address", fmt.Sprintf("%q is not the address of a router", abbreviated(p.Address)), `write it like "10.0.0.1"`)
			continue
		}
		if j, twice := first[addr.Addr()]; twice {
			c.failf(at+".address", "%s duplicates peers[%d]", addr.Addr(), j)
		}
		first[addr.Addr()] = i
		families[familyOf(addr.Addr())] = true
	}
	return families
}

func (b *BGP) checkAddresses(c *checker, families map[int]bool) {
	if len(b.Addresses) == 0 && !c.cfg.HasServicePools() {
		c.fail("bgp.addresses", "missing", "")
	}
	first := map[netip.Addr]int{}
	for i, written := range b.Addresses {
		at := fmt.Sprintf("bgp.addresses[%d]", i)
		if written == "" {
			continue // reported as empty
		}
		ip, err := netip.ParseAddr(written)
		ip = ip.Unmap()
		j, twice := first[ip]
		switch {
		case err != nil || ip.Zone() != "":
			c.fail(at, fmt.Sprintf("%q is not an IP address", abbreviated(written)), `write it like "192.0.2.10", without a port or the length of a network`)
		case ip.IsUnspecified() || ip.IsLoopback() || ip.IsMulticast() || ip.IsLinkLocalUnicast():
			c.failf(at, "routers do not forward to %s", ip)
		case twice:
			c.failf(at, "%s duplicates addresses[%d]", ip, j)
		case len(families) > 0 && !families[familyOf(ip)]:
			c.fail(at, fmt.Sprintf("no peer learns of %s", ip), fmt.Sprintf("add a peer with an IPv%d address", familyOf(ip)))
		default:
			first[ip] = i
		}
	}
}

func (b *BFD) setDefaults() { *b = BFD{Interval: Duration(300 * time.Millisecond), Multiplier: 3} }

const (
	maxBGPPeers     = 32
	maxBGPAddresses = 1024
	bgpPort         = 179
	// bgpGrace is how long entrypoints accept connections after a stop has begun, unless their configuration says otherwise: until the
	// routers send them elsewhere.
	bgpGrace = Duration(2 * time.Second)
)

func familyOf(ip netip.Addr) int {
	if ip.Is4() {
		return 4
	}
	return 6
}

// AddrPort returns the parsed address.
func (p BGPPeer) AddrPort() (netip.AddrPort, bool) {
	addr, err := netip.ParseAddrPort(p.Address)
	if err != nil {
		var ip netip.Addr
		ip, err = netip.ParseAddr(p.Address)
		addr = netip.AddrPortFrom(ip, bgpPort)
	}
	return netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port()), err == nil && addr.Port() != 0
}

// ParseCommunity parses a community such as 64512:100.
func ParseCommunity(s string) (uint32, bool) {
	high, low, ok := strings.Cut(s, ":")
	h, err1 := strconv.ParseUint(high, 10, 16)
	l, err2 := strconv.ParseUint(low, 10, 16)
	return uint32(h<<16 | l), ok && err1 == nil && err2 == nil
}
