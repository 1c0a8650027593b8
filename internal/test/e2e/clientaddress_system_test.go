//go:build system

package e2e_test

import (
	"context"
	"io"
	"net"
	"net/netip"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestManualClientAddress follows "Transparent proxying" in docs/reference/client-ip.md to the letter: its configuration and its
// commands, on hosts of their own.
func TestManualClientAddress(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../../docs/reference/client-ip.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n## Transparent proxying\n")
	blocks := regexp.MustCompile("(?s)```(yaml weir|sh)\n(.*?)```").FindAllStringSubmatch(section, -1)
	if len(blocks) != 3 {
		t.Fatalf("the section has %d blocks of code, want a configuration and the commands for two machines", len(blocks))
	}
	for name, byHand := range map[string]bool{"weir installs the routing": false, "the operator does": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			followClientAddressPage(t, blocks, byHand)
		})
	}
}

func followClientAddressPage(t *testing.T, blocks [][]string, byHand bool) {
	n := weirtest.NewNetwork(t)
	client, balancer, server := n.Host(), n.Host(), n.Host()
	sh := func(h *weirtest.Host, commands string) string {
		t.Helper()
		out, err := h.Command("sh", "-ec", commands).CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s\n%s", err, out, commands)
		}
		return string(out)
	}
	// Two networks on the same wire, with weir's machine in both.
	sh(client, "ip addr flush dev eth0; ip addr add 192.0.2.9/24 dev eth0; ip addr add 2001:db8:1::9/64 dev eth0 nodad")
	sh(balancer, "ip addr add 192.0.2.1/24 dev eth0; ip addr add 10.0.0.1/24 dev eth0; ip addr add 2001:db8:1::1/64 dev eth0 nodad; ip addr add 2001:db8:2::1/64 dev eth0 nodad")
	sh(server, "ip addr flush dev eth0; ip addr add 10.0.0.2/24 dev eth0; ip addr add 2001:db8:2::2/64 dev eth0 nodad")
	tellClients(t, server, "10.0.0.2:5432")
	tellClients(t, server, "[2001:db8:2::2]:5432")

	config := blocks[0][2] + `  db6: { address: ":5433", keepClientAddress: true, servers: [ "[2001:db8:2::2]:5432" ] }
entryPoints:
  datagrams:  { address: ":5432/udp", keepClientAddress: true, transport: { lifeCycle: { graceTimeOut: 1ms } } }
  more:       { address: ":5434/udp", keepClientAddress: true, transport: { lifeCycle: { graceTimeOut: 1ms } } }
  datagrams6: { address: ":5433/udp", keepClientAddress: true, transport: { lifeCycle: { graceTimeOut: 1ms } } }
udp:
  routers:  { db: { entryPoints: [datagrams, more], service: db }, db6: { entryPoints: [datagrams6], service: db6 } }
  services:
    db:  { loadBalancer: { servers: [ { address: "10.0.0.2:5432" } ] } }
    db6: { loadBalancer: { servers: [ { address: "[2001:db8:2::2]:5432" } ] } }
`
	sh(server, blocks[1][2])
	sh(server, "ip -6 route replace default via 2001:db8:2::1") // the same for IPv6
	if byHand {
		sh(balancer, blocks[2][2])
		for _, line := range strings.SplitN(blocks[2][2], "\n", 3)[:2] {
			sh(balancer, strings.Replace(line, "ip ", "ip -6 ", 1))
		}
	}
	routing := func() string { return sh(balancer, "ip rule; ip -6 rule; nft list ruleset") }
	before := routing()
	w := balancer.Weir(config)
	file := t.TempDir() + "/weir.yaml"
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := balancer.Command(weirtest.Binary(t), "check", "-c", file, "--host").CombinedOutput(); err != nil || strings.Contains(string(out), "keepClientAddress") {
		t.Errorf("weir check --host: %v\n%s", err, out)
	}
	for _, network := range []string{"tcp", "udp"} { // a client on weir's machine is served, too
		ctx, cancel := context.WithTimeout(t.Context(), soon)
		defer cancel()
		conn, err := balancer.Dial(ctx, network, "192.0.2.1:5432")
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(time.Minute))
		_, _ = io.WriteString(conn, "who")
		if k, err := conn.Read(make([]byte, 100)); k == 0 {
			t.Errorf("%s from weir's machine: %v\n%s", network, err, w.Log())
		}
		conn.Close() // a stop waits for it
	}
	for _, to := range []struct{ network, addr, client string }{
		{"tcp", "192.0.2.1:5432", "192.0.2.9"}, {"udp", "192.0.2.1:5432", "192.0.2.9"},
		{"tcp", "[2001:db8:1::1]:5433", "2001:db8:1::9"}, {"udp", "[2001:db8:1::1]:5433", "2001:db8:1::9"},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), soon)
		defer cancel()
		conn, err := client.Dial(ctx, to.network, to.addr)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(time.Minute))
		_, _ = io.WriteString(conn, "who") // PostgreSQL's clients speak first
		b := make([]byte, 100)
		k, err := conn.Read(b)
		host, port, _ := net.SplitHostPort(string(b[:k]))
		if _, own, _ := net.SplitHostPort(conn.LocalAddr().String()); host != to.client || (to.network == "udp" && port != own) {
			t.Errorf("%s to %s: the server sees %q, the client is %v: %v\n%s", to.network, to.addr, b[:k], conn.LocalAddr(), err, w.Log())
		}
		conn.Close()
	}
	askFromOnePort(t, client)

	other := strings.ReplaceAll(config, "keepClientAddress: true", "keepClientAddress: false")
	if byHand {
		w.Stop()
	} else { // the next process cleans up after a killed one
		w.Kill()
		w.Write(other)
		w.Start()
		weirtest.Eventually(t, soon, func() bool { return routing() == before }, "weir removes the routing of the killed process")
		w.Reload(config)
		if !strings.Contains(routing(), "lookup 5757") {
			t.Error("a reload does not install the routing")
		}
		w.Reload(other)
	}
	weirtest.Eventually(t, time.Minute, func() bool { return routing() == before }, "weir leaves the host as it was")
}

// askFromOnePort checks that a client gets answers from both entrypoints although it uses one port, and that of the first entrypoint.
func askFromOnePort(t *testing.T, client *weirtest.Host) {
	t.Helper()
	var conns [2]net.Conn
	for i, to := range []string{"192.0.2.1:5432", "192.0.2.1:5434"} {
		var err error
		client.Do(func() {
			d := net.Dialer{LocalAddr: &net.UDPAddr{Port: 5432}, Control: func(_, _ string, c syscall.RawConn) (err error) {
				_ = c.Control(func(fd uintptr) { err = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1) })
				return err
			}}
			conns[i], err = d.Dial("udp", to)
		})
		if err != nil {
			t.Fatal(err)
		}
		defer conns[i].Close()
	}
	for range 2 {
		for _, conn := range conns {
			_ = conn.SetDeadline(time.Now().Add(time.Minute))
			_, _ = io.WriteString(conn, "who")
			b := make([]byte, 100)
			if n, err := conn.Read(b); err != nil || !strings.HasPrefix(string(b[:n]), "192.0.2.9:") {
				t.Errorf("from port 5432 to %v: the server sees %q, %v", conn.RemoteAddr(), b[:n], err)
			}
		}
	}
}

// tellClients serves clients over TCP and UDP, who get the address that the server sees.
func tellClients(t *testing.T, host *weirtest.Host, addr string) {
	t.Helper()
	var tcp net.Listener
	var udp net.PacketConn
	var err error
	host.Do(func() {
		if tcp, err = net.Listen("tcp", addr); err == nil {
			udp, err = net.ListenPacket("udp", addr)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { tcp.Close(); udp.Close() })
	go func() {
		for {
			conn, err := tcp.Accept()
			if err != nil {
				return
			}
			_, _ = conn.Read(make([]byte, 3))
			_, _ = io.WriteString(conn, conn.RemoteAddr().String())
			conn.Close()
		}
	}()
	go func() {
		for b := make([]byte, 10); ; {
			_, from, err := udp.ReadFrom(b)
			if err != nil {
				return
			}
			_, _ = udp.WriteTo([]byte(from.String()), from)
		}
	}()
}

// The kernel cannot forward without net.ipv4.ip_forward, so weir relays.
func TestFallbackAvoidsClientPorts(t *testing.T) {
	t.Parallel()
	n := weirtest.NewNetwork(t)
	client, balancer, server := n.Host(), n.Host(), n.Host()
	weirtest.Run(balancer.T(t), "sysctl", "-w", "net.ipv4.ip_forward=0")
	weirtest.Run(server.T(t), "ip", "route", "add", client.Addr.String(), "via", balancer.Addr.String())
	tellClients(t, server, server.Addr.String()+":7000")
	balancer.Weir(`listen: { app: { address: ":7000", forwarding: kernel, keepClientAddress: true, servers: [ ` +
		server.Addr.String() + " ] } }\n")
	conn, err := client.Dial(t.Context(), "tcp", balancer.Addr.String()+":7000")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	_, _ = io.WriteString(conn, "who")
	b := make([]byte, 100)
	k, err := conn.Read(b)
	if seen, _ := netip.ParseAddrPort(string(b[:k])); seen.Addr() != client.Addr || seen.Port() >= 32768 {
		t.Errorf("the server sees %q, %v; want %v with a port below 32768", b[:k], err, client.Addr)
	}
}
