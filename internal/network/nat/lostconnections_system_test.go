//go:build system

package nat

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/network/sweep"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// This host has seen only the first SYN of a connection, which another node has completed and then lost.
func TestStaleHandshakeDoesNotHideALostClient(t *testing.T) {
	t.Parallel()
	s, a := newTier(t), tierFamilies[0]
	service := a.service(Source)
	service.KeepClient = false
	f := s.load(service)
	ends := s.connections(a, 2)
	lost, working := ends[0][0], ends[1][0]
	client := addrOfEnd(lost.LocalAddr())
	entry := fmt.Sprintf("-p tcp -s %v -d %v --sport %d --dport 80", client.Addr(), a.virtual.Addr(), client.Port())
	s.sh(s.balancer, fmt.Sprintf("conntrack -D %s; conntrack -I %[1]s --state SYN_SENT -t 120 -m %d", entry, markOwner))

	var err error
	s.balancer.Do(func() {
		err = f.Intercept([]sweep.End{
			sweep.ClientEnd(a.virtual, client), sweep.ClientEnd(a.virtual, addrOfEnd(working.LocalAddr())),
		})
	})
	if err != nil {
		t.Fatal(err)
	}
	passes(t, working, ends[1][1])
	_, _ = io.WriteString(lost, "x\n") // the read shows the result
	_ = lost.SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := lost.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the lost client got %v, want a reset", err)
	}
}

// A client has closed a connection through this host, and has reused its port for one that another node has lost.
func TestEndedConnectionDoesNotHideALostClient(t *testing.T) {
	t.Parallel()
	paths := []string{"kernel", "fault"}
	if weirtest.KernelAtLeast(t, 6, 1) { // it can destroy a socket in TIME_WAIT
		paths = append(paths, "relay")
	}
	for _, path := range paths {
		t.Run(path, func(t *testing.T) {
			s, a := newTier(t), tierFamilies[0]
			service := a.service(Source)
			service.KeepClient = false
			if path != "kernel" { // without a server, a listener on the balancer gets the connection
				service.Targets = nil
				s.server = s.balancer
			}
			f := s.load(service)
			ends := s.connections(a, 1)[0]
			client := addrOfEnd(ends[0].LocalAddr())
			if path == "fault" { // conntrack misses the end
				s.sh(s.balancer, "nft 'table inet t { chain c { type filter hook output priority raw; tcp flags == rst|ack notrack; }; }'")
				weirtest.Reset(ends[1])
			}
			_ = ends[1].Close()
			_, _ = io.Copy(io.Discard, ends[0]) // waits for the FIN, so that the client's port is free at once
			_ = ends[0].Close()
			weirtest.Eventually(t, time.Minute, func() bool { return s.sh(s.client, "ss -Htan") == "" }, "the port is free")

			lost := openWithoutHandshake(t, s.client, client, a.virtual)
			sweeper := sweep.New(sweep.Options{
				Log: slog.New(slog.NewTextHandler(t.Output(), nil)), Broadcast: func([]byte) {}, Flows: func() sweep.Flows { return f },
			})
			sweeper.Lost(sweep.ClientEnd(a.virtual, client))
			s.balancer.Do(sweeper.Flush)
			_ = lost.SetReadDeadline(time.Now().Add(30 * time.Second))
			if _, err := lost.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("the lost client got %v, want a reset", err)
			}
		})
	}
}

// openWithoutHandshake returns a connection that only its own host knows.
func openWithoutHandshake(t *testing.T, h *weirtest.Host, from, to netip.AddrPort) net.Conn {
	setRepair := func(raw syscall.RawConn, mode int) error {
		var failure error
		err := raw.Control(func(fd uintptr) { failure = unix.SetsockoptInt(int(fd), unix.SOL_TCP, unix.TCP_REPAIR, mode) })
		return errors.Join(err, failure)
	}
	d := net.Dialer{
		LocalAddr: net.TCPAddrFromAddrPort(from), KeepAlive: -1,
		Control: func(_, _ string, raw syscall.RawConn) error { return setRepair(raw, unix.TCP_REPAIR_ON) },
	}
	var conn net.Conn
	var err error
	h.Do(func() { conn, err = d.DialContext(t.Context(), "tcp", to.String()) })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	raw, _ := conn.(*net.TCPConn).SyscallConn() // fails only for nil
	if err := setRepair(raw, unix.TCP_REPAIR_OFF_NO_WP); err != nil {
		t.Fatal(err)
	}
	return conn
}

// An entrypoint with kernel forwarding also has relayed connections, such as those that have waited for a server.
func TestVerifyClosesRelayedConnection(t *testing.T) {
	t.Parallel()
	network := weirtest.NewNetwork(t)
	s, client := &scene{t: t, host: network.Host()}, network.Host()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	runLine(t, s.host, "sysctl -w net.ipv4.ip_forward=1")
	f := s.forwarder("weir_test")
	f.Set([]Service{serviceTo("tcp")}) // without a server, the listener gets the connection
	s.step(f)
	address := netip.AddrPortFrom(s.host.Addr, 80)
	var ln net.Listener
	var err error
	s.host.Do(func() { ln, err = (&net.ListenConfig{KeepAlive: -1}).Listen(t.Context(), "tcp", address.String()) })
	must(err)
	defer ln.Close()
	far, err := client.Dial(t.Context(), "tcp", address.String())
	must(err)
	near, err := ln.Accept()
	must(err)
	defer near.Close()

	network.Filter("tcp flags & rst == rst drop")
	must(errors.Join(far.(*net.TCPConn).SetLinger(0), far.Close()))
	network.Filter("")
	sweeper := sweep.New(sweep.Options{
		Log: slog.New(slog.NewTextHandler(t.Output(), nil)), Broadcast: func([]byte) {}, Flows: func() sweep.Flows { return nil },
	})
	sweeper.Verify(address.Addr())
	s.host.Do(sweeper.Flush)
	must(near.SetReadDeadline(time.Now().Add(time.Minute)))
	if _, err := near.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the socket of the lost client got %v, want a reset", err)
	}
}

// The sweeper resets a server from the client's port. An entry that remained would take that port from the client.
func TestServerResetReleasesThePort(t *testing.T) {
	if !weirtest.Isolated(t) {
		return
	}
	weirtest.Run(t, "ip", "route", "add", "local", "192.0.2.0/24", "dev", "lo")
	weirtest.Run(t, "nft", "table inet t { chain c { type filter hook output priority 0; ct state new; }; }")
	ln, err := net.Listen("tcp", "192.0.2.2:80")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	lost, inUse := addr("192.0.2.9:40000"), addr("192.0.2.9:40001")
	dialer := net.Dialer{LocalAddr: net.TCPAddrFromAddrPort(inUse)}
	relayed, err := dialer.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer relayed.Close()

	log := slog.New(slog.NewTextHandler(t.Output(), nil))
	f := New("weir_test", log)
	sweeper := sweep.New(sweep.Options{Log: log, Broadcast: func([]byte) {}, Flows: func() sweep.Flows { return f }})
	for _, client := range []netip.AddrPort{lost, inUse} {
		sweeper.Lost(sweep.End{Local: client, Peer: addrOfEnd(ln.Addr()), Server: true, Via: pinnedAt.Addr()})
	}
	sweeper.Flush()
	var clients []netip.AddrPort
	err = eachMarked(0, func(fl *flow) { clients = append(clients, fl.client) })
	if err != nil || len(clients) != 1 || clients[0] != inUse {
		t.Errorf("conntrack has entries from %v, error %v; want only %v", clients, err, inUse)
	}
}
