package kernel

import (
	"bytes"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/clustertag"
	"github.com/weirlb/weir/internal/network/offload"
)

// maxNodeAddrs bounds the addresses that a node reports.
const maxNodeAddrs = 64

// nodeAddrs collects the addresses of the nodes' hosts. Connections to a server on such a host must not come from a
// virtual IP. It is safe for concurrent use.
type nodeAddrs struct {
	mu     sync.Mutex
	byNode map[string][]netip.Addr
}

// hostAddrsMessage lists this host's addresses, except for the virtual IPs.
func hostAddrsMessage(e *offload.Engine) ([]byte, error) {
	all, err := net.InterfaceAddrs()
	var list []byte
	for _, a := range all {
		prefix, _ := netip.ParsePrefix(a.String()) // the zero value is skipped
		if ip := prefix.Addr(); ip.IsGlobalUnicast() && e.VirtualIP(ip) == nil {
			wide := ip.As16()
			list = append(list, wide[:]...)
		}
	}
	return append([]byte(clustertag.HostAddrs), list[:min(len(list), maxNodeAddrs*net.IPv6len)]...), err
}

// receive reports whether a message is a valid list of addresses, and stores the list.
func (n *nodeAddrs) receive(from string, message []byte) bool {
	list, ok := bytes.CutPrefix(message, []byte(clustertag.HostAddrs))
	if !ok || len(list)%net.IPv6len != 0 || len(list) > maxNodeAddrs*net.IPv6len {
		return false
	}
	var addrs []netip.Addr
	for wide := range slices.Chunk(list, net.IPv6len) {
		addrs = append(addrs, netip.AddrFrom16([16]byte(wide)).Unmap())
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.byNode == nil {
		n.byNode = make(map[string][]netip.Addr)
	}
	n.byNode[from] = addrs
	return true
}

// of returns all known addresses of the members, and forgets other nodes.
func (n *nodeAddrs) of(members []cluster.MemberView) map[netip.Addr]bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	all := make(map[netip.Addr]bool)
	names := make(map[string]bool)
	for _, m := range members {
		names[m.Name] = true
		all[m.Addr.Addr().Unmap()] = true
		for _, ip := range n.byNode[m.Name] {
			all[ip] = true
		}
	}
	maps.DeleteFunc(n.byNode, func(name string, _ []netip.Addr) bool { return !names[name] })
	return all
}
