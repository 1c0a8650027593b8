//go:build system

package sweep

import (
	"net"
	"net/netip"
	"slices"
	"testing"

	"golang.org/x/sys/unix"
)

func TestSocketsOfBothIPVersions(t *testing.T) {
	for _, addr := range []string{"127.0.0.1:0", "[::1]:0"} {
		l, err := net.Listen("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		conn, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		end := ClientEnd(netip.MustParseAddrPort(conn.LocalAddr().String()), netip.MustParseAddrPort(l.Addr().String()))
		for states, want := range map[uint32]bool{Unfinished: true, 1 << unix.BPF_TCP_TIME_WAIT: false} {
			all, err := Sockets(states, netip.Addr.IsLoopback)
			listed := slices.ContainsFunc(all, func(s Socket) bool { return s.End == end })
			if err != nil || listed != want {
				t.Errorf("states %#x: %v is listed: %t, want %t; error %v", states, end, listed, want, err)
			}
		}
	}
}
