// Package inventory shares the lists of containers between the nodes of a cluster. It does no I/O and reads no clock.
package inventory

import (
	"net/netip"
	"slices"

	"github.com/weirlb/weir/internal/provider"
)

// Reach describes how the other nodes reach a node's containers.
type Reach struct {
	Node     string     // name of the node
	Addr     netip.Addr // address of the node's machine
	Networks []string   // networks that all nodes can reach; may include hostNetwork
}

// hostNetwork is the network of containers that share their machine's network stack.
const hostNetwork = "host"

// Share returns an object as its own node sees it and, if shared is true, as the other nodes see it. A shared object
// has the same address on all nodes, so that overrides, health reports and sticky sessions identify the same server.
func (r Reach) Share(o provider.Object) (here, there provider.Object, shared bool) {
	here, there = o, o
	here.Name = nameAt(o.Name, r.Node)
	if common := r.common(o.Networks); len(common) > 0 {
		here.Networks, here.Ports = common, withoutHosts(o.Ports)
		there.Networks, there.Ports = here.Networks, here.Ports
		return here, there, true
	}
	here.Ports = r.publish(o.Ports)
	there.Networks, there.Ports = nil, slices.Clone(here.Ports)
	for i := range there.Ports {
		if there.Ports[i].Public {
			shared = true
		} else {
			there.Ports[i].Host = netip.AddrPort{}
		}
	}
	return here, there, shared
}

// nameAt returns an object's name in the cluster. All nodes must agree on it, because names break ties in conflicts.
func nameAt(name, node string) string { return name + " at " + node }

// common returns the networks on which all nodes reach the object.
func (r Reach) common(networks []provider.Network) (common []provider.Network) {
	for _, n := range networks {
		if slices.Contains(r.Networks, n.Name) {
			if n.Name == hostNetwork {
				n.Addr = r.Addr
			}
			common = append(common, n)
		}
	}
	return common
}

func withoutHosts(ports []provider.Port) []provider.Port {
	ports = slices.Clone(ports)
	for i := range ports {
		ports[i].Host = netip.AddrPort{}
	}
	return ports
}

// publish removes duplicate ports, and gives each port the address at which all nodes reach it, if there is one.
func (r Reach) publish(ports []provider.Port) (once []provider.Port) {
	for _, p := range ports {
		if host := r.published(p.Host); host.IsValid() {
			p.Host, p.Public = host, true
		}
		i := slices.IndexFunc(once, func(q provider.Port) bool { return q.Number == p.Number && q.UDP == p.UDP })
		switch {
		case i < 0:
			once = append(once, p)
		case p.Public && !once[i].Public:
			once[i] = p
		}
	}
	return once
}

// published returns the address at which other nodes reach a listener on this machine, or an invalid one. Only the
// node's own address qualifies: others may belong to a bridge that exists on every machine.
func (r Reach) published(at netip.AddrPort) netip.AddrPort {
	ip := at.Addr().Unmap()
	if ip == r.Addr || (ip.IsUnspecified() && ip.Is4() == r.Addr.Is4()) {
		return netip.AddrPortFrom(r.Addr, at.Port())
	}
	return netip.AddrPort{}
}
