//go:build system

package ecmp

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// announced has the addresses that all nodes share.
var announced = []netip.Addr{netip.MustParseAddr("192.0.2.10"), netip.MustParseAddr("2001:db8:a::10")}

// site has a router between a client and the nodes' segment. The path to the client has a smaller MTU than its ends.
type site struct {
	*testing.T
	segment        *weirtest.Network
	router, client *weirtest.Host
}

func newSite(t *testing.T) *site {
	outside := weirtest.NewNetwork(t)
	s := &site{T: t, segment: weirtest.NewNetwork(t), client: outside.Host()}
	s.router = s.host()
	outside.Connect(s.router, "eth1")
	s.sh(s.router, `ip address add 10.98.0.1/24 dev eth1; ip address add 2001:db8:98::1/64 dev eth1 nodad
		ip address add fe80::1/64 dev eth1 nodad
		ip route add 10.98.0.2 dev eth1 mtu lock 1300; ip route add 2001:db8:98::2 dev eth1 mtu lock 1300`)
	s.sh(s.client, `ip -4 address flush dev eth0
		ip address add 10.98.0.2/24 dev eth0; ip address add 2001:db8:98::2/64 dev eth0 nodad
		ip route add default via 10.98.0.1; ip route add default via 2001:db8:98::1`)
	return s
}

func (s *site) host() *weirtest.Host {
	h := s.segment.Host()
	s.sh(h, `ip address add %s/64 dev eth0 nodad; ip address add fe80::%d/64 dev eth0 nodad
		sysctl -w net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv4.conf.all.rp_filter=1`,
		addrOf(h, announced[1]), h.Addr.As4()[3])
	return h
}

// node adds a host with the announced addresses.
func (s *site) node() *weirtest.Host {
	h := s.host()
	for _, addr := range announced {
		s.sh(h, "ip address add %s dev lo nodad; ip route add default via %s", addr, addrOf(s.router, addr))
	}
	return h
}

// addrOf returns a host's address in the family of like.
func addrOf(h *weirtest.Host, like netip.Addr) netip.Addr {
	if like.Is4() {
		return h.Addr
	}
	return netip.MustParseAddr(fmt.Sprintf("2001:db8:99::%d", h.Addr.As4()[3]))
}

func (s *site) sh(h *weirtest.Host, format string, args ...any) string {
	s.Helper()
	script := fmt.Sprintf(format, args...)
	out, err := h.Command("sh", "-ec", "PATH=$PATH:/usr/sbin:/sbin; "+script).CombinedOutput()
	if err != nil {
		s.Fatalf("%s: %v: %s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}
