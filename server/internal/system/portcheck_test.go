package system

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestCheckPorts(t *testing.T) {
	tcp := weirtest.Serve(t, weirtest.Echo).AddrPort()
	for address, want := range map[string]bool{
		tcp.String():                       true,
		fmt.Sprint("0.0.0.0:", tcp.Port()): true,
		weirtest.EchoUDP(t).Addr + "/udp":  true,
		netip.AddrPortFrom(netip.MustParseAddr("127.255.0.9"), tcp.Port()).String(): false,
	} {
		cfg, err := config.Parse("weir.yaml", fmt.Appendf(nil, "entryPoints: {db: {address: %q}}", address))
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(checkPorts(cfg, nil)); strings.Contains(got, "db is in use by") != want {
			t.Errorf("%s: got %s, want a conflict: %t", address, got, want)
		}
	}
}

func TestCheckPortsFindsAbsentAddress(t *testing.T) {
	const absent = "entryPoints: {db: {address: '203.0.113.77:7000'}}\n"
	for text, want := range map[string]bool{
		absent: Sysctl("net.ipv4.ip_nonlocal_bind") != 1,
		absent + "cluster: {bind: '127.0.0.1:7946', addresses: [{address: 203.0.113.77}]}": false,
		"entryPoints: {a: {address: '127.0.0.9:0'}, b: {address: ':0/udp'}}":               false,
	} {
		cfg, err := config.Parse("weir.yaml", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(checkPorts(cfg, nil)); strings.Contains(got, "no interface") != want {
			t.Errorf("%s: got %s, want a missing address: %t", text, got, want)
		}
	}
}
