//go:build system

package kubetest

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/mdlayher/arp"
	"github.com/mdlayher/ndp"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// askARP returns the MAC addresses that answer for each IPv4 address.
func (h *host) askARP(addrs ...string) map[string][]string {
	h.t.Helper()
	var conn *arp.Client
	var err error
	h.Do(func() {
		var link *net.Interface
		if link, err = net.InterfaceByName("eth0"); err == nil {
			conn, err = arp.Dial(link)
		}
	})
	if err != nil {
		h.t.Fatal(err)
	}
	defer conn.Close()
	replies := make(map[string][]string)
	for batch := range slices.Chunk(addrs, 50) { // the socket's buffer is small
		for _, ip := range batch {
			_ = conn.Request(netip.MustParseAddr(ip)) // fails for IPv6
		}
		_ = conn.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
		for p, _, err := conn.Read(); err == nil; p, _, err = conn.Read() {
			if p.Operation == arp.OperationReply {
				ip := p.SenderIP.String()
				replies[ip] = append(replies[ip], p.SenderHardwareAddr.String())
			}
		}
	}
	return replies
}

// awaitOwners waits until exactly one of some nodes answers for each address, and returns these nodes. For IPv6, it looks
// for the multicast group of the address.
func awaitOwners(nodes []*host, addrs ...string) (owners []*host) {
	t := nodes[0].t
	t.Helper()
	weirtest.Await(t, soon, func() string {
		replies := nodes[0].site.pod.askARP(addrs...)
		owners = nil
		for _, ip := range addrs {
			isSilent := func(n *host) bool { return !slices.Contains(replies[ip], n.mac) }
			if group, err := ndp.SolicitedNodeMulticast(netip.MustParseAddr(ip)); err == nil {
				isSilent = func(n *host) bool {
					return !slices.Contains(strings.Fields(n.run("ip maddress show eth0")), group.String())
				}
			}
			found := slices.DeleteFunc(slices.Clone(nodes), isSilent)
			if len(found) != 1 {
				return fmt.Sprintf("%d nodes answer for %s", len(found), ip)
			}
			owners = append(owners, found[0])
		}
		return ""
	})
	return owners
}
