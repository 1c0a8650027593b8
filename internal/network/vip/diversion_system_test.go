//go:build system

package vip

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestDiversion(t *testing.T) {
	t.Parallel()
	for family, ip := range map[string]string{"inet": "10.99.0.200", "inet6": "fd00:99::200"} {
		t.Run(family, func(t *testing.T) { testDiversion(t, family, Address{IP: netip.MustParseAddr(ip)}) })
	}
}

func testDiversion(t *testing.T, family string, a Address) {
	network := weirtest.NewNetwork(t)
	former, owner := network.Host(), network.Host()
	own := map[string]string{"inet": former.Addr.String(), "inet6": "fd00:99::1"}[family]
	weirtest.Run(former.T(t), "ip", "address", "add", "fd00:99::1/64", "dev", "eth0", "nodad")
	weirtest.Run(owner.T(t), "ip", "address", "add", "fd00:99::2/64", "dev", "eth0", "nodad")
	var n *interfaces
	var ownerMAC macAddr
	on := func(h *weirtest.Host, do func() error) {
		t.Helper()
		var err error
		h.Do(func() { err = do() })
		if err != nil {
			t.Fatal(err)
		}
	}
	listeners := make(map[*weirtest.Host]*net.TCPListener)
	for _, h := range []*weirtest.Host{owner, former} {
		n = newInterfaces(Options{Log: slog.New(slog.DiscardHandler)}).(*interfaces)
		defer n.close()
		on(h, func() (err error) {
			n.refresh(nil)
			listeners[h], err = net.ListenTCP("tcp", &net.TCPAddr{Port: 80})
			return errors.Join(err, n.testRules(a), n.assign(a, maxLease))
		})
		defer listeners[h].Close()
		if h == owner {
			ownerMAC = n.mac(a)
		}
	}
	deadline := time.Now().Add(time.Minute)
	var open []net.Conn
	for _, want := range []*weirtest.Host{former, owner, former, owner} {
		on(former, func() error { return n.drain(a, forwarding{previous: ownerMAC, diverts: want == owner}, maxLease) })
		on(former, func() error { // as after an upgrade
			clear(n.aliases)
			n.refresh(nil)
			n.resumeAlias(a.IP)
			return n.assign(a, maxLease)
		})
		awaitLocal(t, former, a.IP)
		conn, err := former.Dial(t.Context(), "tcp", netip.AddrPortFrom(a.IP, 80).String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		_ = conn.SetDeadline(deadline)
		_ = listeners[want].SetDeadline(deadline)
		accepted, err := listeners[want].Accept()
		if err != nil {
			t.Fatalf("connection %d has not reached %s: %v", len(open), want.Name, err)
		}
		defer accepted.Close()
		go func() { _, _ = io.Copy(accepted, accepted) }()
		open = append(open, conn)
		for i, conn := range open {
			_, _ = conn.Write([]byte("x"))
			if _, err := conn.Read(make([]byte, 1)); err != nil {
				t.Fatalf("connection %d of %d: %v", i, len(open), err)
			}
		}
	}
	for _, remove := range []func() error{func() error { return RemoveStale(a) }, func() error { return n.release(a) }} {
		on(former, func() error { return errors.Join(n.assign(a, maxLease), remove()) })
		out, err := former.Command("ip", "-family", family, "route", "show", "table", "local").Output()
		if err != nil || strings.Contains(string(out), a.IP.String()) || !strings.Contains(string(out), own) {
			t.Errorf("local routes after the drain (%v):\n%s", err, out)
		}
	}
}

func TestDiversionLosesNoDatagram(t *testing.T) {
	t.Parallel()
	for _, ip := range []string{"10.99.0.200", "fd00:99::200"} {
		t.Run(ip, func(t *testing.T) { testDiversionLosesNoDatagram(t, Address{IP: netip.MustParseAddr(ip)}) })
	}
}

func testDiversionLosesNoDatagram(t *testing.T, a Address) {
	network := weirtest.NewNetwork(t)
	former, client := network.Host(), network.Host()
	weirtest.Run(former.T(t), "ip", "address", "add", "fd00:99::1/64", "dev", "eth0", "nodad")
	weirtest.Run(client.T(t), "ip", "address", "add", "fd00:99::2/64", "dev", "eth0", "nodad")
	n := newInterfaces(Options{Log: slog.New(slog.DiscardHandler)}).(*interfaces)
	defer n.close()
	drain := func(diverts bool) {
		former.Do(func() {
			n.refresh(nil)
			f := forwarding{previous: macAddr{2}, diverts: diverts}
			if err := errors.Join(n.testRules(a), n.drain(a, f, maxLease)); err != nil {
				t.Error(err)
			}
		})
	}
	drain(false)
	awaitLocal(t, former, a.IP)
	weirtest.Run(client.T(t), "ip", "neighbor", "add", a.IP.String(), "lladdr", n.mac(a).String(), "dev", "eth0")
	server := netip.AddrPortFrom(a.IP, 7).String()
	weirtest.ServeUDPAt(former.T(t), server, func(netip.AddrPort, []byte) [][]byte { return [][]byte{{1}} })
	conn, err := client.Dial(t.Context(), "udp", server)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	exchange := func() error {
		_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
		_, _ = conn.Write([]byte{0}) // after an error, the read fails too
		_, err := conn.Read(make([]byte, 1))
		return err
	}
	err = exchange() // resolves the neighbors
	done := make(chan struct{})
	go func() {
		defer close(done)
		for i := range 200 {
			drain(i%2 == 0)
		}
	}()
	for err == nil && !isClosed(done) {
		err = exchange()
	}
	<-done
	if err != nil {
		t.Error(err)
	}
}

// awaitLocal waits for the route of an address, because the kernel adds IPv6 routes in the background.
func awaitLocal(t *testing.T, h *weirtest.Host, ip netip.Addr) {
	weirtest.Eventually(t, time.Minute, func() bool {
		return strings.HasPrefix(weirtest.Run(h.T(t), "ip", "route", "get", ip.String()), "local")
	}, "the address is local")
}
