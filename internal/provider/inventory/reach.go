// Package inventory is about what runs on the nodes of a cluster: what a node tells the others of its containers, and what it knows of
// theirs. It opens no connections and reads no clock.
package inventory

import (
	"net/netip"
	"slices"

	"github.com/weirlb/weir/internal/provider"
)

// Reach says how the other nodes reach what runs on a node.
type Reach struct {
	Node     string     // name of the node
	Addr     netip.Addr // of its machine
	Networks []string   // on which all nodes reach containers; hostNetwork is that of the machine
}

// hostNetwork is the network of containers that use that of their machine.
const hostNetwork = "host"

// Share returns an object as its own node uses it and, if shared is true, as the other nodes do. What all nodes reach has one address on all of
// them: orders, health reports and sticky sessions then mean the same server everywhere.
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

// nameAt returns the name of an object in messages. It is the same on all nodes, because names decide between objects that contradict each other.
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

// publish returns each port once: with the address by which all nodes reach it, if there is one, else as it was.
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

// published returns the address by which the other nodes reach what the machine listens on at an address. It is invalid if they do not: other
// addresses of the machine may be those of a bridge, which every machine has.
func (r Reach) published(at netip.AddrPort) netip.AddrPort {
	ip := at.Addr().Unmap()
	if ip == r.Addr || ip.IsUnspecified() && ip.Is4() == r.Addr.Is4() {
		return netip.AddrPortFrom(r.Addr, at.Port())
	}
	return netip.AddrPort{}
}
