//go:build system

package loopback

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestAddresses(t *testing.T) {
	for _, pair := range [][2]string{{"192.0.2.10", "192.0.2.11"}, {"2001:db8::10", "2001:db8::11"}} {
		t.Run(pair[0], func(t *testing.T) {
			t.Parallel()
			added, own := netip.MustParseAddr(pair[0]), netip.MustParseAddr(pair[1])
			host, now := weirtest.NewNetwork(t).Host(), time.Now()
			sh := func(script string) { weirtest.Run(host.T(t), "sh", "-ec", script) }
			expect := func(what string, ip netip.Addr, want bool) {
				t.Helper()
				var got bool
				host.Do(func() { got = becomesLocal(ip) })
				if got != want {
					t.Fatalf("%s: %s is local: %v, want %v", what, ip, got, want)
				}
			}
			a := new(Addresses)
			set := func(all ...netip.Addr) {
				now = now.Add(linger)
				host.Do(func() {
					for ip, err := range a.Set(all, now) {
						if err != nil {
							t.Errorf("%s: %v", ip, err)
						}
					}
				})
			}
			sh("ip address add " + pair[1] + " dev lo")
			expect("added by the operator", own, true)
			for _, damage := range []string{
				"true", "ip address del " + netip.PrefixFrom(added, added.BitLen()).String() + " dev lo",
				"ip route del local " + pair[0] + " dev lo table local",
			} {
				sh(damage)
				expect(damage, added, false)
				set(added, own)
				expect("after "+damage, added, true)
			}

			addr := netip.AddrPortFrom(added, 80).String()
			weirtest.ServeAt(host.T(t), addr, weirtest.Echo)
			conn, err := host.Dial(t.Context(), "tcp", addr)
			if err != nil {
				t.Fatal(err)
			}
			set()
			expect("with a connection", added, true)
			_ = conn.(*net.TCPConn).SetLinger(0)
			_ = conn.Close()
			set()
			expect("without connections", added, false)

			set(added, own)
			a = new(Addresses) // the next process
			set(added, own)
			host.Do(func() { err = a.Remove() })
			if err != nil {
				t.Error(err)
			}
			expect("after Remove", added, false)
			expect("after Remove", own, true)
		})
	}
}
