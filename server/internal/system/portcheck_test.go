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
