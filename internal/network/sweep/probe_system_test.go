//go:build system

package sweep

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestProbes loses the reset of a connection whose peer is behind a stateful firewall. Before that, a probe is harmless.
func TestProbes(t *testing.T) {
	t.Parallel()
	network := weirtest.NewNetwork(t)
	self, peer := network.Host(), network.Host()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const firewall = "table inet t { chain c { type filter hook input priority 0; meta l4proto tcp ct state invalid drop; }; }"
	addrs := make(map[*weirtest.Host][]string)
	for i, h := range []*weirtest.Host{self, peer} {
		addrs[h] = []string{h.Addr.String(), fmt.Sprint("fd99::", i+1)}
		must(h.Command("ip", "address", "add", addrs[h][1]+"/64", "dev", "eth0", "nodad").Run())
		must(h.Command("nft", firewall).Run())
	}
	for _, tt := range []struct {
		dialer, listener *weirtest.Host
		family           int
	}{{self, peer, 0}, {self, peer, 1}, {peer, self, 0}, {peer, self, 1}} {
		var ln net.Listener
		var err error
		conns := make(map[*weirtest.Host]net.Conn)
		address := net.JoinHostPort(addrs[tt.listener][tt.family], "80")
		tt.listener.Do(func() { ln, err = (&net.ListenConfig{KeepAlive: -1}).Listen(t.Context(), "tcp", address) })
		must(err)
		defer ln.Close()
		tt.dialer.Do(func() { conns[tt.dialer], err = (&net.Dialer{KeepAlive: -1}).Dial("tcp", address) })
		must(err)
		conns[tt.listener], err = ln.Accept()
		must(err)
		near, far := conns[self], conns[peer]
		defer far.Close()
		e := End{Local: netip.MustParseAddrPort(near.LocalAddr().String()), Peer: netip.MustParseAddrPort(far.LocalAddr().String())}
		probe := func() { err = ProbeClients([]End{e}) }
		if tt.listener == peer {
			probe = func() { _, err = resetServer(t.Context(), e) }
		}

		self.Do(probe)
		_, err = io.WriteString(near, "x")
		must(err)
		must(far.SetDeadline(time.Now().Add(time.Minute)))
		_, err = far.Read(make([]byte, 1))
		must(err)

		network.Filter("tcp flags & rst == rst drop")
		must(errors.Join(near.(*net.TCPConn).SetLinger(0), near.Close()))
		network.Filter("")
		read := make(chan error, 1)
		go func() {
			_, err := far.Read(make([]byte, 1))
			read <- err
		}()
		weirtest.Await(t, time.Minute, func() string {
			self.Do(probe)
			if err != nil || len(read) == 0 {
				return fmt.Sprintf("%+v is open: %v", e, err)
			}
			return ""
		})
		if err := <-read; !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("%+v: got %v, want a reset", e, err)
		}
	}
}

// Masquerading can give a connection the port of one of this host's listeners.
func TestResetFromThePortOfAListener(t *testing.T) {
	t.Parallel()
	network := weirtest.NewNetwork(t)
	self, peer := network.Host(), network.Host()
	e := End{Local: netip.AddrPortFrom(self.Addr, 7946), Peer: netip.AddrPortFrom(peer.Addr, 80), Server: true}
	var err error
	on := func(h *weirtest.Host, f func()) {
		t.Helper()
		h.Do(f)
		if err != nil {
			t.Fatal(err)
		}
	}
	var server, own net.Listener
	var near, far net.Conn
	on(peer, func() { server, err = (&net.ListenConfig{KeepAlive: -1}).Listen(t.Context(), "tcp", ":80") })
	defer server.Close()
	dialer := net.Dialer{LocalAddr: net.TCPAddrFromAddrPort(e.Local)}
	on(self, func() { near, err = dialer.Dial("tcp", e.Peer.String()) })
	on(peer, func() { far, err = server.Accept() })
	defer far.Close()

	network.Filter("tcp flags & rst == rst drop")
	on(self, func() { err = errors.Join(near.(*net.TCPConn).SetLinger(0), near.Close()) })
	network.Filter("")
	on(self, func() { own, err = net.Listen("tcp", e.Local.String()) })
	defer own.Close()

	self.Do(func() { _, _ = resetServer(t.Context(), e) }) // the result depends on the kernel's version
	on(peer, func() { err = far.SetDeadline(time.Now().Add(time.Minute)) })
	if _, err := far.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the server got %v, want a reset", err)
	}
}
