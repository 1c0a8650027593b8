//go:build system

package sweep

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// With keepClientAddress, all nodes connect from the same addresses. A node that regains a virtual IP can therefore
// have a socket in TIME_WAIT with the addresses and ports of a connection that another node has lost.
func TestResetFromAPortInTimeWait(t *testing.T) {
	if !weirtest.Isolated(t) { // this process is the owner
		return
	}
	network := weirtest.NewNetwork(t)
	failed, server := network.Host(), network.Host()
	e := End{
		Local: netip.MustParseAddrPort("192.0.2.1:40000"), Peer: netip.AddrPortFrom(server.Addr, 80),
		Server: true, Via: netip.MustParseAddr("192.0.2.200"),
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var ln net.Listener
	var err error
	server.Do(func() { ln, err = (&net.ListenConfig{KeepAlive: -1}).Listen(t.Context(), "tcp", ":80") })
	must(err)
	defer ln.Close()
	client := e.Local.Addr().String()
	weirtest.Run(t, "ip", "link", "add", "eth0", "up", "type", "veth", "peer", "name", "owner", "netns", server.Name)
	weirtest.Run(t, "ip", "address", "add", client, "peer", server.Addr.String(), "dev", "eth0")
	must(server.Command("ip", "link", "set", "owner", "up").Run())
	must(failed.Command("ip", "address", "add", client, "dev", "eth0").Run())
	routeTo := func(device string) { must(server.Command("ip", "route", "replace", client, "dev", device).Run()) }
	var near, far net.Conn
	connect := func() {
		d := net.Dialer{LocalAddr: net.TCPAddrFromAddrPort(e.Local), KeepAlive: -1}
		near, err = d.Dial("tcp", e.Peer.String())
		if err == nil {
			far, err = ln.Accept()
		}
	}

	routeTo("owner")
	connect()
	must(err)
	must(near.Close()) // the side that closes first enters TIME_WAIT
	_, err = io.ReadAll(far)
	must(errors.Join(err, far.Close()))
	weirtest.Await(t, time.Minute, func() string {
		if out, _ := server.Command("ss", "-Htn", "state", "connected").Output(); len(out) > 0 {
			return "the server still has " + string(out)
		}
		return ""
	})
	routeTo("eth0")
	failed.Do(connect)
	must(err)
	defer near.Close()
	defer far.Close()
	routeTo("owner")

	s := New(Options{Log: slog.Default(), Flows: func() Flows { return nil }})
	s.Lost(e)
	for range 2 {
		var running sync.WaitGroup
		s.round(t.Context(), &running)
		running.Wait()
	}
	if s.Pending(time.Time{}) {
		t.Fatal("the connection is still open after two rounds")
	}
	must(far.SetDeadline(time.Now().Add(time.Minute)))
	if _, err := far.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the server got %v, want a reset", err)
	}
}
