package config

import (
	"fmt"
	"net/netip"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Limits of package cluster; a test in package server compares them.
const (
	MaxClusterName = 128 // bytes
	MaxNodeName    = 255 // bytes

	clusterPort = 7946
	maxPeers    = 128 // in cluster.join
)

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
		c.warn("cluster.keyFile", "everybody on this host can read "+n.KeyFile+", and so join the cluster", "chmod o= "+n.KeyFile)
	}
}

// checkPrintableName checks the length of a name and that it is printable.
func checkPrintableName(c *checker, at, name string, maxLen int) {
	switch {
	case len(name) > maxLen:
		c.failf(at, "has more than %d bytes", maxLen)
	case !utf8.ValidString(name) || strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsGraphic(r) }):
		c.failf(at, "%q has characters that cannot be printed", abbreviated(name))
	}
}

// checkBind checks the addresses of this node, and that a key file is set
// unless all traffic between nodes stays on loopback.
func (n *Cluster) checkBind(c *checker) {
	socket, err := netip.ParseAddrPort(n.Bind)
	bind, bound := socket.Addr().Unmap(), err == nil
	if n.Bind != "" && !bound {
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
		c.failf("cluster.advertise", "%q is not an address at which the other nodes reach this one", abbreviated(n.Advertise))
	}
	switch {
	case !bound || n.KeyFile != "":
	case bind.IsLoopback() && advertise.IsLoopback():
		c.warn("cluster.keyFile", "missing, so every user of this host can join the cluster and run programs as weir's user",
			"create a key with `openssl rand -base64 32` and name its file here")
	default:
		c.fail("cluster.keyFile", "missing", "traffic between nodes must be encrypted unless it stays on loopback")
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

func (n *Cluster) checkJoin(c *checker) {
	if len(n.Join) > maxPeers {
		c.fail(fmt.Sprintf("cluster.join[%d]", maxPeers), fmt.Sprintf("more than %d nodes", maxPeers),
			"a few are enough: they know the other nodes")
	}
	first := map[Peer]int{}
	for i, written := range n.Join {
		at := fmt.Sprintf("cluster.join[%d]", i)
		if written == "" {
			continue // reported as empty
		}
		peer, wrong := parsePeer(written)
		if wrong != nil {
			c.fail(at, wrong.message, wrong.hint)
			continue
		}
		if j, twice := first[peer.folded()]; twice {
			c.failf(at, "%s duplicates join[%d]", written, j)
			continue
		}
		first[peer.folded()] = i
	}
}
