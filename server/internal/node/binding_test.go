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

func TestBetterAddress(t *testing.T) {
	ip, prefix := netip.MustParseAddr, netip.MustParsePrefix
	management, service := prefix("198.51.100.5/24"), prefix("10.0.0.11/24")
	early, both := []netip.Prefix{management}, []netip.Prefix{management, service}
	for _, tt := range []struct {
		name, node, source string // source is that of the route to the node
		before             []netip.Prefix
		want               netip.Addr
	}{
		{"a late address in the node's subnet", "10.0.0.12", "10.0.0.11", early, service.Addr()},
		{"a late address with a route to the node", "10.9.0.12", "10.0.0.11", early, service.Addr()},
		{"a late name, or an inherited guess", "10.0.0.12", "10.0.0.11", both, service.Addr()},
		{"only the route has changed", "10.9.0.12", "10.0.0.11", both, netip.Addr{}},
		{"the guess was right", "10.9.0.12", "198.51.100.5", early, netip.Addr{}},
		{"only the host's own name resolves", "127.0.1.1", "127.0.0.1", early, netip.Addr{}},
	} {
		h := hostAddrs{own: both, sourceFor: func(netip.Addr) netip.Addr { return ip(tt.source) }}
		nodes := []netip.AddrPort{netip.AddrPortFrom(ip(tt.node), 7946)}
		if got := h.better(management.Addr(), nodes, hostAddrs{own: tt.before}).Addr(); got != tt.want {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestReplacementAddress(t *testing.T) {
	lost := netip.MustParseAddrPort("10.0.0.11:7000")
	for _, tt := range []struct {
		name, own     string
		isNew, chosen bool
	}{
		{"renumbered", "10.0.0.31/24", true, true},
		{"moved to another subnet", "10.1.0.11/24", true, true},
		{"a second address remains", "10.0.0.31/24", false, true},
		{"only the management network remains", "198.51.100.5/24", false, false},
	} {
		own := netip.MustParsePrefix(tt.own)
		h := hostAddrs{own: []netip.Prefix{own}, sourceFor: func(netip.Addr) netip.Addr { return own.Addr() }}
		var before hostAddrs
		if !tt.isNew {
			before = h
		}
		var want netip.AddrPort
		if tt.chosen {
			want = netip.AddrPortFrom(own.Addr(), lost.Port())
		}
		if got := h.replacement(lost, []netip.AddrPort{netip.MustParseAddrPort("10.9.0.12:7000")}, before); got != want {
			t.Errorf("%s: got %v, want %v", tt.name, got, want)
		}
	}
}
