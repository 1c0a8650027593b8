//go:build system

package portfilter

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestOnlyDeclaredPortsAreReachable(t *testing.T) {
	t.Parallel()
	t.Run("IPv4", func(t *testing.T) { testPorts(t, netip.MustParseAddr("192.0.2.10"), "10.99.0.1", 0) })
	t.Run("IPv6", func(t *testing.T) { testPorts(t, netip.MustParseAddr("2001:db8::10"), "fd99::1", 61080) })
}

func testPorts(t *testing.T, ip netip.Addr, nodeIP string, private uint16) {
	network := weirtest.NewNetwork(t)
	node, client := network.Host(), network.Host()
	sh := func(h *weirtest.Host, script string) string { return weirtest.Run(h.T(t), "sh", "-ec", script) }
	sh(node, "ip address add fd99::1/64 dev eth0 nodad")
	sh(client, fmt.Sprintf("ip address add fd99::2/64 dev eth0 nodad; ip route add %s via %s", ip, nodeIP))
	weirtest.ServeAt(node.T(t), fmt.Sprint(":", max(80, private)), weirtest.Echo)

	f := New("weir_test", nil)
	defer f.Close()
	set := func(a Address) {
		a.IP, a.Routed = ip, true
		node.Do(func() {
			if faults, err := f.Set([]Address{a}, time.Now()); err != nil || faults[ip] != nil {
				t.Errorf("Set(%+v) = %v, %v", a, faults, err)
			}
		})
	}
	send := func(network string, port uint16) {
		t.Helper()
		conn, err := client.Dial(t.Context(), network, netip.AddrPortFrom(ip, port).String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if _, err := conn.Write([]byte("x")); err != nil {
			t.Fatal(err)
		}
	}
	awaitDrops := func(chain string, want int) {
		t.Helper()
		weirtest.Eventually(t, time.Minute, func() bool {
			return strings.Contains(sh(node, "nft list chain inet weir_test "+chain), fmt.Sprintf("packets %d ", want))
		}, fmt.Sprintf("chain %s has dropped %d packets", chain, want))
	}

	declared := Address{Local: []Listener{{Port{syscall.IPPROTO_TCP, 80}, private}}, Translated: []Port{{syscall.IPPROTO_UDP, 53}}}
	declared.Refused = []Port{{syscall.IPPROTO_TCP, 81}}
	declared.Translated = append(declared.Translated, declared.Refused...)
	set(declared)
	if _, err := client.Dial(t.Context(), "tcp", netip.AddrPortFrom(ip, 81).String()); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a port without servers gives %v", err)
	}
	for range 2 { // the second round uses the restored table
		send("udp", 80) // the wrong protocol
		send("udp", 54)
		awaitDrops("declared", 2)
		send("udp", 53) // no program translates it
		awaitDrops("local", 1)
		send("tcp", 80)
		sh(node, "nft flush ruleset")
		weirtest.Eventually(t, time.Minute, f.table.Current, "the table is restored")
	}

	if weirtest.KernelAtLeast(t, 5, 12) {
		// The table of a successor is not replaced, so only the backup can drop the datagram.
		sh(node, fmt.Sprintf(`nft 'flush ruleset; table inet weir_test { chain version { return comment "%d"; }; }'`,
			time.Now().UnixNano()))
		send("udp", 54)
		weirtest.Eventually(t, time.Minute, func() bool { return strings.Contains(sh(node, "nft list ruleset"), "packets 1 ") },
			"the backup has dropped the datagram")
	}

	sh(node, fmt.Sprintf("ip route del local %s dev lo table local", ip))
	set(declared)
	send("tcp", 80)

	var err error
	node.Do(func() { err = f.Remove() })
	if left := sh(node, "nft list ruleset; ip route show table all"); err != nil || strings.Contains(left, ip.String()) {
		t.Errorf("Remove returned %v and left:\n%s", err, left)
	}
}
