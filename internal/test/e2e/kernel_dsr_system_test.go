//go:build system

package e2e_test

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// The health check of the entry slow takes minutes, and keeps the restarted process from loading its own rules.
func TestDirectReturnLeavesDownServerBeforeOtherChecksEnd(t *testing.T) {
	t.Parallel()
	const addr = secondAddress + ":7000"
	l := newLAN(t, 2)
	s := &kernelScene{t: t, client: l.client}
	s.run(l.balancer, "ip", "address", "add", secondAddress+"/32", "dev", "eth0")
	for i, name := range []string{"a", "b"} {
		host := l.servers[i]
		s.run(host, "sysctl", "-w", "net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.arp_announce=2")
		s.run(host, "ip", "address", "add", secondAddress+"/32", "dev", "lo")
		s.serve(host, ":7000", name)
		serveNameByUDP(t, host, addr, name)
		serveNameByUDP(t, host, host.Addr.String()+":7000", name)
	}
	direct := fmt.Sprintf(`forwarding: kernel, directServerReturn: true, servers: [ %v, %v ],
    healthCheck: { type: tcp, interval: 100ms, timeout: 2s, fall: 1 }`, l.servers[0].Addr, l.servers[1].Addr)
	weir := l.balancer.PrepareWeir(0, fmt.Sprintf(`
admin: { address: "127.0.0.1:9901" }
listen:
  db: { address: "%[1]s", onUnhealthy: close, %[2]s }
  dns: { address: "%[1]s/udp", %[2]s }
  slow: { address: ":7001", forwarding: kernel, servers: [ "%[3]v:7000" ], healthCheck: { type: tcp, timeout: 5m } }
`, addr, direct, l.servers[0].Addr))
	weir.Start()
	defer weir.Kill()
	weirtest.Eventually(t, soon, func() bool {
		return strings.Contains(s.run(l.balancer, "nft", "list", "ruleset"), "map slots_db")
	}, "the rules are loaded")
	weir.Kill()
	toA, toB := s.connectTo(addr, "a"), s.connectTo(addr, "b")
	// The rule drops only the checks, so server a would still respond to forwarded clients.
	s.run(l.balancer, "nft", fmt.Sprintf(
		"table ip checks { chain c { type filter hook output priority 0; ip saddr != %v ip daddr %v drop; }; }",
		l.client.Addr, l.servers[0].Addr))
	weir.Start()
	for _, network := range []string{"tcp", "udp"} {
		weirtest.Await(t, 50*time.Second, func() string {
			for range 30 {
				c, err := s.connect(network, addr)
				if err != nil {
					return err.Error()
				}
				if got, err := c.ask(); got != "b" {
					return fmt.Sprintf("a new %s client got %q, %v, want b", network, got, err)
				}
			}
			return ""
		})
	}
	weirtest.Eventually(t, 50*time.Second, func() bool {
		_, err := toA.ask()
		return err != nil
	}, "the connection to the server that is down ends")
	if got, err := toB.ask(); got != "b" {
		t.Errorf("got %q, %v on the other connection, want b", got, err)
	}
}

func TestCommandsDoNotReportDirectReturnAsIdle(t *testing.T) {
	t.Parallel()
	const addr = secondAddress + ":7000"
	l := newLAN(t, 1)
	s, server := &kernelScene{t: t, client: l.client}, l.servers[0]
	s.run(l.balancer, "ip", "address", "add", secondAddress+"/32", "dev", "eth0")
	s.run(server, "sysctl", "-w", "net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.arp_announce=2")
	s.run(server, "ip", "address", "add", secondAddress+"/32", "dev", "lo")
	s.serve(server, ":7000", "a")
	weir := l.balancer.Weir(fmt.Sprintf(`
admin: { address: "127.0.0.1:9901" }
listen: { db: { address: %q, forwarding: kernel, directServerReturn: true, servers: [ %v ] } }
`, addr, server.Addr))
	weirtest.Eventually(t, soon, func() bool {
		return strings.Contains(s.run(l.balancer, "nft", "list", "ruleset"), "map slots_db")
	}, "the rules are loaded")
	c := s.connectTo(addr, "a")
	run := func(line string) result {
		return resultOf(t, l.balancer.Command(weirtest.Binary(t), strings.Fields(line+" --admin "+weir.Admin)...))
	}
	for _, line := range []string{"hold db", "drain db --wait"} {
		if r := run(line); r.code == 0 || !strings.Contains(r.stderr, "cannot count") {
			t.Errorf("%s: got %+v, want an error about uncounted connections", line, r)
		}
	}
	if _, err := c.ask(); err != nil {
		t.Fatal(err)
	}
	if r := run("drain db --over 2s --wait"); r.code != 0 {
		t.Fatalf("the timed drain failed: %+v", r)
	}
	if _, err := c.ask(); err == nil {
		t.Error("the connection is open after the timed drain")
	}
}

func serveNameByUDP(t *testing.T, host *weirtest.Host, addr, name string) {
	t.Helper()
	var conn net.PacketConn
	var err error
	host.Do(func() { conn, err = net.ListenPacket("udp", addr) })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	go func() {
		for {
			_, from, err := conn.ReadFrom(make([]byte, 64))
			if err != nil {
				return
			}
			_, _ = conn.WriteTo([]byte(name+"\n"), from)
		}
	}()
}
