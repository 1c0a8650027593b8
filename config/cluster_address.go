package config

import (
	"fmt"
	"net/netip"
	"slices"
)

// MaxClusterAddresses is how many virtual addresses a cluster may have; a test in package server compares it with that of package vip.
const MaxClusterAddresses = 24

const maxWitnesses = 8

// ClusterAddress is a virtual IP address of the cluster.
type ClusterAddress struct {
	Address   string   `yaml:"address" need:"true" secret:"no" doc:"IPv4 or IPv6 address. Entrypoints may listen on it at every node."`
	With      []string `yaml:"with" secret:"no" doc:"Further addresses that are always on the same node, such as the gateway of the servers."`
	Interface string   `yaml:"interface" secret:"no" doc:"Network interface for the address. Default: the one whose network contains it."`
	Prefer    []string `yaml:"prefer" secret:"no" doc:"Names of nodes that should have the address, the first choice first. Default: the node with the fewest addresses."`
	Preempt   bool     `yaml:"preempt" doc:"The address returns to a preferred node, or to one with fewer addresses, ten seconds after that is ready. By default, it stays where it is, because the former node serves open connections for at most a minute after a move."`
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
	}
	if total > MaxClusterAddresses {
		c.failf("cluster.addresses", "more than %d virtual addresses", MaxClusterAddresses)
	}
}

// checkVirtualAddress checks one address. first has the number of the entry for those before it.
func checkVirtualAddress(c *checker, at, written string, entry int, first map[netip.Addr]int) {
	if written == "" {
		return // reported as missing
	}
	ip, err := netip.ParseAddr(written)
	ip = ip.Unmap()
	bind, _ := netip.ParseAddrPort(c.cfg.Cluster.Bind)
	j, twice := first[ip]
	switch {
	case err != nil || ip.Zone() != "":
		c.fail(at, fmt.Sprintf("%q is not an IP address", abbreviated(written)), `write it like "192.0.2.10", without a port or the length of a network`)
	case ip.IsUnspecified() || ip.IsLoopback() || ip.IsMulticast() || ip.IsLinkLocalUnicast() || ip == netip.AddrFrom4([4]byte{255, 255, 255, 255}):
		c.failf(at, "%s cannot move between hosts", ip)
	case twice:
		c.failf(at, "%s duplicates addresses[%d]", ip, j)
	case ip == bind.Addr().Unmap():
		c.fail(at, fmt.Sprintf("%s is where the other nodes reach this one", ip), "a virtual address is one more address, which no host has of its own")
	default:
		first[ip] = entry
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
		same := func(other string) bool {
			o, err := netip.ParseAddr(other)
			return err == nil && o.Unmap() == ip.Unmap()
		}
		switch {
		case err != nil || ip.Zone() != "" || ip.IsUnspecified() || ip.IsMulticast() || ip.IsLoopback():
			c.fail(at, fmt.Sprintf("%q is not the IP address of another host", abbreviated(written)), `write it like "192.0.2.1"`)
		case slices.ContainsFunc(n.Addresses, func(a ClusterAddress) bool { return same(a.Address) || slices.ContainsFunc(a.With, same) }):
			c.fail(at, fmt.Sprintf("%s is a virtual address of the nodes themselves", ip), "name one that answers whatever happens to them")
		}
	}
}
