package e2e_test

import (
	"fmt"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestUpgradeAfterNarrowedEntrypoints(t *testing.T) {
	t.Parallel()
	stream := weirtest.Serve(t, weirtest.Echo)
	datagrams := weirtest.ServeUDP(t, func(from netip.AddrPort, _ []byte) [][]byte { return [][]byte{[]byte(from.String())} })
	port := fmt.Sprint(":", weirtest.FreePort(t))
	config := func(ip string, loops int) string {
		return fmt.Sprintf(`entryPoints: { tcp: { address: "%[1]s" }, udp: { address: "%[1]s/udp" } }
engine: { loops: %[2]d }
tcp:
  routers: { r: { entryPoints: [tcp], rule: "HostSNI(`+"`*`"+`)", service: s } }
  services: { s: { loadBalancer: { servers: [ { address: %[3]q } ]%[5]s } } }
udp:
  routers: { r: { entryPoints: [udp], service: s } }
  services: { s: { loadBalancer: { servers: [ { address: %[4]q } ] } } }
`, ip+port, loops, stream.Addr, datagrams.Addr, weirtest.LongTimeouts(""))
	}
	w := weirtest.WeirToUpgrade(t, config("", 3))
	session, sources := dial(t, "127.0.0.1"+port), make(map[net.Conn]string)
	for range 16 {
		conn, err := net.Dial("udp", "127.0.0.1"+port)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		sources[conn] = askDatagram(t, conn)
	}
	check := func(when string) {
		t.Helper()
		if err := echoed(session, "hello"); err != nil {
			t.Fatalf("%s: %v", when, err)
		}
		for conn, want := range sources {
			if got := askDatagram(t, conn); got != want {
				t.Fatalf("%s: a flow has the source %s, want %s", when, got, want)
			}
		}
	}
	check("at first")
	w.Reload(config("127.0.0.1", 3))
	check("after the reload")
	w.Write(config("127.0.0.1", 2))
	upgradeCompletely(t, w)
	check("after the upgrade")
}

func askDatagram(t *testing.T, conn net.Conn) string {
	t.Helper()
	if _, err := conn.Write([]byte("x")); err != nil {
		t.Fatal(err)
	}
	_ = conn.SetReadDeadline(time.Now().Add(soon))
	buf := make([]byte, 64)
	n, err := conn.Read(buf)
	if err != nil {
		t.Fatal(err)
	}
	return string(buf[:n])
}
