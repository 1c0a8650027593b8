package plan

import (
	"fmt"
	"net/netip"
	"testing"
)

func TestDenyLists(t *testing.T) {
	for _, tt := range []struct {
		keys, client, refusedBy string
		hasAllowList            bool
	}{
		{"deny: [192.0.2.1]", "192.0.2.1", "a-deny", false},
		{"deny: [192.0.2.1]", "::ffff:192.0.2.1", "a-deny", false},
		{"deny: ['::ffff:192.0.2.0/120']", "192.0.2.1", "a-deny", false},
		{"deny: [192.0.2.1]", "192.0.2.2", "", false},
		{"deny: [192.0.2.1]", "2001:db8::1", "", false},
		{"deny: ['fe80::/10']", "fe80::1%eth0", "a-deny", false},
		{"deny: [0.0.0.0/0, '::/0']", "192.0.2.1", "a-deny", false},
		{"deny: [192.0.2.1], allow: [192.0.2.0/24]", "192.0.2.1", "a-deny", true},
		{"deny: [192.0.2.1], allow: [192.0.2.0/24]", "192.0.2.2", "", true},
		{"deny: [192.0.2.1], allow: [192.0.2.0/24]", "198.51.100.1", "a-allow", true},
	} {
		const text = "listen: {a: {address: '127.0.0.1:7000%s', servers: [10.0.0.1], %s}}"
		tcp, udp := mustCompile(t, fmt.Sprintf(text, "", tt.keys)), mustCompile(t, fmt.Sprintf(text, "/udp", tt.keys))
		client := netip.MustParseAddr(tt.client)
		overTCP, _ := tcp.Screen(TCP, tcp.Routers["a"].Middlewares, client)
		overUDP, _ := udp.Screen(UDP, udp.UDPRouters["a"].Middlewares, client)
		if overTCP != tt.refusedBy || overUDP != tt.refusedBy {
			t.Errorf("%s: %v is refused by %q and %q, want %q", tt.keys, client, overTCP, overUDP, tt.refusedBy)
		}
		if got := udp.HasAllowList("a"); got != tt.hasAllowList {
			t.Errorf("%s: HasAllowList is %t", tt.keys, got)
		}
	}
}
