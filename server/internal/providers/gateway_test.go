package providers

import (
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestPortChecker(t *testing.T) {
	l, err := net.Listen("tcp", weirtest.FreeAddr(t))
	if err != nil {
		t.Fatal(err)
	}
	taken := netip.MustParseAddrPort(l.Addr().String())
	c := &portChecker{isOwn: func(netip.AddrPort) bool { return false }, isVirtual: func(netip.Addr) bool { return false }}
	if err := c.check(taken, false); err == nil || !strings.Contains(err.Error(), "another program") {
		t.Errorf("a port of another program: %v", err)
	}
	if err := c.check(netip.MustParseAddrPort("192.0.2.1:0"), true); err == nil || !strings.Contains(err.Error(), "does not have") {
		t.Errorf("an address of another machine: %v", err)
	}
	l.Close()
	if err := c.check(taken, false); err != nil {
		t.Errorf("a free port: %v", err)
	}
}
