package node

import (
	"net/netip"
	"strings"
	"testing"
)

func TestChooseAddress(t *testing.T) {
	ip, prefix := netip.MustParseAddr, netip.MustParsePrefix
	h := hostAddrs{own: []netip.Prefix{prefix("198.51.100.5/24"), prefix("10.0.0.11/24"), prefix("fd00::11/64")}}
	h.sourceFor = func(to netip.Addr) netip.Addr {
		switch {
		case to.IsLoopback():
			return to
		case to.Is6():
			return ip("fd00::10") // a virtual IP
		case to.IsPrivate():
			return ip("10.0.0.11")
		}
		return ip("198.51.100.5")
	}
	for _, tt := range []struct{ name, join, virtual, want string }{
		{"its own entry", "198.51.100.6:1 10.0.0.11:7000", "", "10.0.0.11:7000"},
		{"its name is on loopback", "127.0.1.1:7946 10.0.0.12:7946", "", "10.0.0.11:0"},
		{"a routed node", "10.9.0.12:7946", "198.51.100.10", "10.0.0.11:0"},
		{"the route prefers a virtual IP", "[fd00::12]:7946", "fd00::10", "[fd00::11]:0"},
		{"no name resolves", "", "10.0.0.10", "10.0.0.11:0"},
		{"only a default route", "", "", "198.51.100.5:0"},
	} {
		var nodes []netip.AddrPort
		for node := range strings.FieldsSeq(tt.join) {
			nodes = append(nodes, netip.MustParseAddrPort(node))
		}
		var virtual []netip.Addr
		if tt.virtual != "" {
			virtual = append(virtual, ip(tt.virtual))
		}
		if got := h.choose(nodes, virtual).String(); got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
	h.own = nil
	if got := h.choose(nil, nil); got.IsValid() {
		t.Errorf("without addresses: got %v, want none", got)
	}
}
