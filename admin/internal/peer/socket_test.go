package peer

import (
	"net"
	"net/netip"
	"os"
	"testing"
)

// connected returns both ends of a TCP connection on loopback.
func connected(t *testing.T, address string) (client, server *net.TCPConn) {
	t.Helper()
	ln, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	c, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	s, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = c.Close(), s.Close() })
	return c.(*net.TCPConn), s.(*net.TCPConn)
}

func addressesOf(c *net.TCPConn) (local, remote netip.AddrPort) {
	return unmapped(c.LocalAddr().(*net.TCPAddr).AddrPort()), unmapped(c.RemoteAddr().(*net.TCPAddr).AddrPort())
}

func TestFindSocket(t *testing.T) {
	for _, address := range []string{"127.0.0.1:0", "[::1]:0"} {
		client, _ := connected(t, address)
		local, remote := addressesOf(client)
		s, err := diagSocket(local, remote)
		if err != nil || int(s.uid) != os.Geteuid() || !s.established || !hasSocket(s.inode) {
			t.Errorf("%s: %+v, %v", address, s, err)
		}
		if inProc, found, err := procSocket(local, remote); inProc != s || !found || err != nil {
			t.Errorf("%s: /proc has %+v, %v; sock_diag has %+v", address, inProc, err, s)
		}
		_ = client.Close()
		if closed, found, err := findSocket(local, remote); !found || err != nil || closed.inode != 0 || hasSocket(s.inode) {
			t.Errorf("%s, closed: %+v, %v, %v", address, closed, found, err)
		}
	}
}

// A remote client can choose a source port on which a process of root listens here.
func TestListenerIsNoClientSocket(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	if s, found, err := findSocket(unmapped(ln.Addr().(*net.TCPAddr).AddrPort()), netip.MustParseAddrPort("127.0.0.1:1")); found || err != nil {
		t.Errorf("found %+v, %v", s, err)
	}
}
