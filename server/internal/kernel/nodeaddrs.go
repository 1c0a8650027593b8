package kernel

import (
	"bytes"
	"encoding/binary"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/clustertag"
	"github.com/weirlb/weir/internal/network/offload"
	"github.com/weirlb/weir/server/internal/topology"
)

const (
	// maxNodeAddrs bounds the addresses that a node reports.
	maxNodeAddrs = 64
	// maxNodeServers bounds the servers that it reports. Each is an IPv6 address and a port.
	maxNodeServers = 1024
	serverSize     = net.IPv6len + 2
)

// A list begins with completeList if it includes the virtual IPs of a host, and otherwise with partialList.
var (
	completeList = netip.IPv6Unspecified()
	partialList  = netip.IPv6Loopback()
)

// nodeAddrs collects the addresses and servers of the nodes' hosts. Connections to a server on such a host must not
// come from a virtual IP that the host has. It is safe for concurrent use.
type nodeAddrs struct {
	mu     sync.Mutex
	byNode map[string]offload.Node
}

// hostAddrsMessage lists this host's addresses. If they are too many, it omits the virtual IPs first.
func hostAddrsMessage(e *offload.Engine) ([]byte, error) {
	addrs, err := topology.HostAddrs()
	addrs = slices.DeleteFunc(addrs, func(ip netip.Addr) bool { return !ip.IsGlobalUnicast() })
	if len(addrs) < maxNodeAddrs {
		addrs = slices.Insert(addrs, 0, completeList)
	} else {
		addrs = slices.DeleteFunc(addrs, func(ip netip.Addr) bool { return e.VirtualIP(ip) != nil })
		addrs = slices.Insert(addrs, 0, partialList)
	}
	message := []byte(clustertag.HostAddrs)
	for _, ip := range addrs[:min(len(addrs), maxNodeAddrs)] {
		wide := ip.As16()
		message = append(message, wide[:]...)
	}
	return message, err
}

func localServersMessage(servers []netip.AddrPort) []byte {
	message := []byte(clustertag.LocalServers)
	for _, server := range servers[:min(len(servers), maxNodeServers)] {
		wide := server.Addr().As16()
		message = append(message, wide[:]...)
		message = binary.BigEndian.AppendUint16(message, server.Port())
	}
	return message
}

// receive reports whether a message is a valid list of addresses or servers, and stores the list.
func (n *nodeAddrs) receive(from string, message []byte) bool {
	return n.receiveAddrs(from, message) || n.receiveServers(from, message)
}

func (n *nodeAddrs) receiveServers(from string, message []byte) bool {
	list, ok := bytes.CutPrefix(message, []byte(clustertag.LocalServers))
	if !ok || len(list)%serverSize != 0 || len(list) > maxNodeServers*serverSize {
		return false
	}
	var servers []netip.AddrPort
	for b := range slices.Chunk(list, serverSize) {
		ip := netip.AddrFrom16([16]byte(b)).Unmap()
		servers = append(servers, netip.AddrPortFrom(ip, binary.BigEndian.Uint16(b[net.IPv6len:])))
	}
	n.update(from, func(node *offload.Node) { node.Servers = servers })
	return true
}

func (n *nodeAddrs) receiveAddrs(from string, message []byte) bool {
	list, ok := bytes.CutPrefix(message, []byte(clustertag.HostAddrs))
	if !ok || len(list)%net.IPv6len != 0 || len(list) > maxNodeAddrs*net.IPv6len {
		return false
	}
	var addrs []netip.Addr
	for wide := range slices.Chunk(list, net.IPv6len) {
		addrs = append(addrs, netip.AddrFrom16([16]byte(wide)).Unmap())
	}
	if len(addrs) == 0 || (addrs[0] != completeList && addrs[0] != partialList) {
		return false
	}
	n.update(from, func(node *offload.Node) { node.Addrs, node.Complete = addrs[1:], addrs[0] == completeList })
	return true
}

func (n *nodeAddrs) update(name string, change func(*offload.Node)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.byNode == nil {
		n.byNode = make(map[string]offload.Node)
	}
	node := n.byNode[name]
	change(&node)
	n.byNode[name] = node
}

// of returns the hosts of the running members by their addresses, and forgets other nodes.
func (n *nodeAddrs) of(members []cluster.MemberView, running []string) map[netip.Addr]offload.Node {
	n.mu.Lock()
	defer n.mu.Unlock()
	all := make(map[netip.Addr]offload.Node)
	for _, m := range members {
		if !slices.Contains(running, m.Name) {
			continue
		}
		node := n.byNode[m.Name]
		all[m.Addr.Addr().Unmap()] = node
		for _, ip := range node.Addrs {
			all[ip] = node
		}
	}
	maps.DeleteFunc(n.byNode, func(name string, _ offload.Node) bool { return !slices.Contains(running, name) })
	return all
}
