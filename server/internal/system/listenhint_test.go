package system

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"syscall"
	"testing"
)

func TestExplainListen(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	conn, err := net.ListenPacket("udp", "[::1]:0")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	self := fmt.Sprintf("(PID %d)", os.Getpid())
	used, udp := netip.MustParseAddrPort(ln.Addr().String()), netip.MustParseAddrPort(conn.LocalAddr().String())
	low := netip.MustParseAddrPort("0.0.0.0:80")
	for _, tt := range []struct {
		err     error
		network string
		addr    netip.AddrPort
		want    string
	}{
		{syscall.EADDRINUSE, "tcp", used, self},
		{syscall.EADDRINUSE, "udp", udp, self},
		{syscall.EACCES, "tcp", low, "CAP_NET_BIND_SERVICE"},
		{syscall.EADDRNOTAVAIL, "tcp", low, "ip_nonlocal_bind"},
		{syscall.EACCES, "tcp", used, ""},
		{syscall.EMFILE, "tcp", used, ""},
	} {
		got := ExplainListenError(fmt.Errorf("listen: %w", tt.err), tt.network, tt.addr)
		if !errors.Is(got, tt.err) || !strings.Contains(got.Error(), tt.want) || (tt.want == "" && got.Error() != "listen: "+tt.err.Error()) {
			t.Errorf("%v at %s: %v", tt.err, tt.addr, got)
		}
	}
	if ExplainListenError(nil, "tcp", used) != nil {
		t.Error("an error without a cause")
	}
}
