package config

import (
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Cluster makes this process a node of a cluster.
type Cluster struct {
	Name      string   `yaml:"name" need:"true" secret:"no" doc:"Name of the cluster. Nodes with a different cluster name are rejected. A change requires a restart."`
	Node      string   `yaml:"node" secret:"no" doc:"Name of this node, which must be unique in the cluster. Default: the host name. A change requires a restart."`
	Bind      string   `yaml:"bind" secret:"no" doc:"Address for TCP and UDP traffic between nodes, as ip:port or :port. Default: this host's entry in join, or else port 7946 at the address from which it reaches the other nodes. A change requires a restart."`
	Advertise string   `yaml:"advertise" secret:"no" doc:"Address at which other nodes reach this node, as ip:port or ip. Required if bind is 0.0.0.0 or [::]. Default: bind. A change requires a restart."`
	Join      []string `yaml:"join" secret:"no" doc:"Nodes to contact at startup; one reachable node is enough. Each entry is ip:port, ip, host:port, host, or srv+NAME for an SRV record. The default port is 7946. A change requires a restart."`
	KeyFile   string   `yaml:"keyFile" secret:"no" doc:"File with up to 4 cluster keys in base64, one per line, each at least 16 bytes long. The first key encrypts. Required unless all addresses are loopback addresses. A change requires a restart, unless weir cluster keys has rotated to the same keys."`
	Profile   string   `yaml:"profile" enum:"lan|wan" doc:"Speed of failure detection. lan detects a failed node within one or two seconds. wan takes about fifteen seconds, and suits links with high latency. A change requires a restart."`
	StateFile string   `yaml:"stateFile" secret:"no" doc:"File that stores the known nodes, overrides and rotated cluster keys across restarts. Default: cluster-NAME-NODE.json in $STATE_DIRECTORY, or else in /var/lib/weir for root, or else in $XDG_STATE_HOME/weir or ~/.local/state/weir. A change requires a restart."`

	Addresses []ClusterAddress `yaml:"addresses" doc:"Virtual IPs. Each is on one node at a time, and moves to another node when that node fails or stops. All nodes need the same list."`
	Witness   []string         `yaml:"witness" secret:"no" doc:"IP addresses in the clients' network, such as the gateway. A node that cannot reach them passes its virtual IPs to a node that can. If it cannot reach another node either, it releases its virtual IPs. Witnesses that all nodes have lost are ignored."`

	NodeTimeout Duration `yaml:"nodeTimeout" min:"700ms" max:"30s" auto:"true" doc:"How long a node may be silent before its virtual IPs move. Raise it for hosts that pause, for example for snapshots. Every failover then takes that much longer. All nodes need the same value. auto is 700ms, or about 500ms if the host also ignores ARP or NDP."`
}

func (c *Cluster) setDefaults() { c.Name, c.Profile = "weir", "lan" }

func (n *Cluster) check(c *checker) {
	if n == nil {
		return
	}
	checkPrintableName(c, "cluster.name", n.Name, MaxClusterName)
	checkPrintableName(c, "cluster.node", n.Node, MaxNodeName)
	n.checkBind(c)
	n.checkJoin(c)
	n.checkAddresses(c)
	n.checkWitnesses(c)
	c.notContent("cluster.keyFile", n.KeyFile)
	if info, err := os.Stat(n.KeyFile); err == nil && info.Mode().Perm()&0o004 != 0 {
		c.warn("cluster.keyFile", "every user on this host can read "+n.KeyFile+", and so join the cluster", "chmod o= "+n.KeyFile)
	}
}

// checkBind checks the addresses of this node, and that a key file is set
// unless all traffic between nodes stays on loopback.
func (n *Cluster) checkBind(c *checker) {
	socket, err := netip.ParseAddrPort(n.Bind)
	bind, bound := socket.Addr().Unmap(), err == nil
	port, hasNoHost := strings.CutPrefix(n.Bind, ":")
	_, portErr := parsePort(port)
	automatic := n.Bind == "" || (hasNoHost && portErr == nil)
	if !automatic && !bound {
		c.fail("cluster.bind", fmt.Sprintf("%q is not ip:port", abbreviated(n.Bind)), `write it like "10.0.0.11:7946"`)
	}
	advertise, written := parseAdvertise(n.Advertise)
	switch {
	case n.Advertise == "" && bound && bind.IsUnspecified():
		c.fail("cluster.advertise", "missing", "bind is "+bind.String()+", which other nodes cannot connect to")
	case n.Advertise == "":
		advertise = bind
	case !written:
		c.fail("cluster.advertise", fmt.Sprintf("%q is neither ip:port nor ip", abbreviated(n.Advertise)), `write it like "10.0.0.11:7946"`)
	case advertise.IsUnspecified() || advertise.IsMulticast():
		c.failf("cluster.advertise", "%q is not an address at which other nodes can reach this node", abbreviated(n.Advertise))
	}
	if advertise.Zone() != "" {
		c.fail("cluster.advertise", "other nodes cannot use "+advertise.String(), "write an address without % and an interface")
	}
	if n.occupies(c.cfg.Admin.socket()) {
		c.fail("admin.address", c.cfg.Admin.Address+" clashes with the cluster port", clusterPortHint)
	}
	switch {
	case (!bound && !automatic) || n.KeyFile != "":
	case bind.IsLoopback() && advertise.IsLoopback():
		c.warn("cluster.keyFile", "missing, so every user of this host can join the cluster and run programs as weir's user",
			"create a key with `openssl rand -base64 32` and name its file here")
	default:
		c.fail("cluster.keyFile", "missing", "traffic between nodes must be encrypted unless it stays on loopback")
	}
}

const clusterPortHint = "use another port here, or in cluster.bind and cluster.join"

// occupies reports whether the node's TCP and UDP sockets are certain to overlap with an address. n may be nil.
func (n *Cluster) occupies(l Listen) bool {
	if n == nil {
		return false
	}
	own, _ := ParseListen(n.Bind) // checkBind reports the error
	maySetPort := func(peer string) bool { return strings.ContainsAny(peer, ":_") }
	if n.Bind == "" && !maySetPort(n.Advertise) && !slices.ContainsFunc(n.Join, maySetPort) {
		own.First, own.Last = clusterPort, clusterPort
	}
	own.Network = l.Network
	return own.overlaps(l) && (own.Addr.IsValid() || !l.Addr.IsValid()) // otherwise it depends on the host's address
}

func (n *Cluster) checkJoin(c *checker) {
	if len(n.Join) > maxPeers {
		c.fail(fmt.Sprintf("cluster.join[%d]", maxPeers), fmt.Sprintf("more than %d nodes", maxPeers),
			"a few are enough: they know the other nodes")
	}
	checkDistinct(c, "cluster.join", n.Join, func(written string) (Peer, *valueError) {
		peer, wrong := parsePeer(written)
		return peer.folded(), wrong
	})
}

// checkAddresses checks the virtual addresses.
func (n *Cluster) checkAddresses(c *checker) {
	first, total := make(map[netip.Addr]int), 0
	for i, a := range n.Addresses {
		total += 1 + len(a.With)
		at := fmt.Sprintf("cluster.addresses[%d]", i)
		checkVirtualAddress(c, at+".address", a.Address, i, first)
		for j, with := range a.With {
			checkVirtualAddress(c, fmt.Sprintf("%s.with[%d]", at, j), with, i, first)
		}
		a.Driver.check(c, at+".driver", a)
		checkConditions(c, at+".track", a.Track)
		checkNotifications(c, at+".notify", a.Notify)
	}
	if total > MaxVirtualIPs {
		c.failf("cluster.addresses", "more than %d virtual IPs", MaxVirtualIPs)
	}
}

// checkWitnesses checks the addresses that decide for a node on its own.
func (n *Cluster) checkWitnesses(c *checker) {
	if len(n.Witness) > maxWitnesses {
		c.failf("cluster.witness", "more than %d addresses", maxWitnesses)
	}
	for i, written := range n.Witness {
		at := fmt.Sprintf("cluster.witness[%d]", i)
		ip, err := netip.ParseAddr(written)
		switch {
		case err != nil || ip.Zone() != "" || ip.IsUnspecified() || ip.IsMulticast() || ip.IsLoopback():
			c.fail(at, fmt.Sprintf("%q is not the IP address of another host", abbreviated(written)), `write it like "192.0.2.1"`)
		case slices.ContainsFunc(n.Addresses, func(a ClusterAddress) bool { return a.has(ip.Unmap()) }):
			c.fail(at, fmt.Sprintf("%s is one of the cluster's virtual IPs", ip), "use an address that responds even if all nodes fail")
		}
	}
}

// Limits of package cluster; a test in package server compares them.
const (
	MaxClusterName = 128 // bytes
	MaxNodeName    = 255 // bytes

	clusterPort = 7946
	maxPeers    = 128 // in cluster.join
)

// checkPrintableName checks the length of a name and that it is printable.
func checkPrintableName(c *checker, at, name string, maxLen int) {
	switch {
	case len(name) > maxLen:
		c.failf(at, "has more than %d bytes", maxLen)
	case !utf8.ValidString(name) || strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsGraphic(r) }):
		c.failf(at, "%q has characters that cannot be printed", abbreviated(name))
	}
}

// parseAdvertise parses ip:port or ip.
func parseAdvertise(s string) (netip.Addr, bool) {
	if full, err := netip.ParseAddrPort(s); err == nil {
		return full.Addr().Unmap(), full.Port() != 0
	}
	addr, err := netip.ParseAddr(s)
	return addr.Unmap(), err == nil
}

// MaxVirtualIPs is how many virtual IPs a cluster may have.
const MaxVirtualIPs = 512

const maxWitnesses = 8

// ClusterAddress is a virtual IP address of the cluster.
type ClusterAddress struct {
	Address   string   `yaml:"address" need:"true" secret:"no" doc:"The virtual IP, IPv4 or IPv6. With a prefix length, as in 192.0.2.10/24, the owner also gets a route to that subnet. Entrypoints on every node may listen on it."`
	With      []string `yaml:"with" secret:"no" doc:"Additional virtual IPs that always stay on the same node as address, such as the servers' gateway address."`
	Interface string   `yaml:"interface" secret:"no" doc:"Network interface for the virtual IP. Default: the interface whose subnet contains the address, or else lo if the address has a driver."`
	Prefer    []string `yaml:"prefer" secret:"no" doc:"Names of the nodes that should have the virtual IP, in order of preference. Default: the virtual IPs are spread over the nodes that are ready."`
	Preempt   bool     `yaml:"preempt" doc:"Moves the virtual IP back to a preferred node, or to a node that lacks its share of the virtual IPs, once that node has been ready for preemptDelay. By default the virtual IP returns only after a brief fault, because sessions that outlast a move depend on both nodes."`

	Driver *AddressDriver     `yaml:"driver" doc:"Moves the virtual IP in a network that ignores ARP, such as a public cloud. A node counts as the owner once its driver has succeeded."`
	Track  []AddressCondition `yaml:"track" doc:"Conditions that a node must all meet to have the virtual IP. If no node meets them, no node has it. A condition with a penalty only lowers the node's preference."`

	Notify []AddressNotification `yaml:"notify" json:",omitzero" doc:"Commands that run once for each change of this node's state for the virtual IP. Their results do not affect the address."`

	PreemptDelay Duration `yaml:"preemptDelay" json:",omitzero" min:"0s" max:"1h" doc:"With preempt, how long a node must be ready before the owner hands the virtual IP over. 0 means ten seconds, and at most two such moves in three minutes."`
}

// IP returns Address without its prefix length.
func (a ClusterAddress) IP() netip.Addr { return parseHostPrefix(a.Address).Addr() }

func (a ClusterAddress) has(ip netip.Addr) bool {
	return a.IP() == ip || slices.ContainsFunc(a.With, func(s string) bool { return parseHostPrefix(s).Addr() == ip })
}

// checkVirtualAddress checks one address. first has the number of the entry for those before it.
func checkVirtualAddress(c *checker, at, written string, entry int, first map[netip.Addr]int) {
	if written == "" {
		return // reported as missing
	}
	prefix := parseHostPrefix(written)
	ip := prefix.Addr()
	bind, _ := netip.ParseAddrPort(c.cfg.Cluster.Bind)
	j, twice := first[ip]
	switch {
	case prefix.Bits() <= 0:
		c.fail(at, fmt.Sprintf("%q is not an IP address", abbreviated(written)), `write it like "192.0.2.10" or "192.0.2.10/24", without a port`)
	case ip.IsUnspecified() || ip.IsLoopback() || ip.IsMulticast() || ip.IsLinkLocalUnicast() || ip == netip.AddrFrom4([4]byte{255, 255, 255, 255}):
		c.failf(at, "%s cannot move between hosts", ip)
	case twice:
		c.failf(at, "%s duplicates addresses[%d]", ip, j)
	case ip == bind.Addr().Unmap():
		c.fail(at, fmt.Sprintf("%s is this node's cluster.bind address", ip), "use an additional address that is not assigned to any host")
	default:
		first[ip] = entry
	}
}
