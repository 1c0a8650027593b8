//go:build system

package nat

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// dialAsClient connects from the balancer with the address of the client, as the relay does.
func (s *tier) dialAsClient(network string, from, to netip.AddrPort) (conn net.Conn) {
	s.t.Helper()
	d := net.Dialer{Timeout: 30 * time.Second, LocalAddr: net.TCPAddrFromAddrPort(from), Control: func(_, _ string, c syscall.RawConn) (err error) {
		_ = c.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), unix.SOL_IP, unix.IP_TRANSPARENT, 1) })
		return err
	}}
	if network == "udp" {
		d.LocalAddr = net.UDPAddrFromAddrPort(from)
	}
	var err error
	s.balancer.Do(func() { conn, err = d.Dial(network, to.String()) })
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { conn.Close() })
	return conn
}

// TestReplyRouting checks that replies arrive as long as some process needs them, and that the last one restores the host.
func TestReplyRouting(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		host      string
		oldKernel bool
	}{
		"plain":          {"true", false},
		"old kernel":     {"true", true},
		"src_valid_mark": {"sysctl -qw net.ipv4.conf.all.src_valid_mark=1 net.ipv4.conf.all.rp_filter=1", false},
		"operator's rules": {`ip rule add fwmark 1 lookup 100; ip route add local default dev lo table 100
			nft 'table inet clients { chain answers { type filter hook prerouting priority mangle; socket transparent 1 meta mark set 1; };
			chain in { type filter hook input priority 0; ip saddr 10.0.0.2 meta mark != 1 drop; }; }'`, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newTier(t)
			state := func() string {
				return s.sh(s.balancer, "ip rule; ip -6 rule; ip route show table all | grep default || true; nft list tables")
			}
			s.sh(s.balancer, tt.host)
			before := state()
			do := func(f func() error) {
				t.Helper()
				var err error
				s.balancer.Do(func() { err = f() })
				if err != nil {
					t.Fatal(err)
				}
			}
			old, next := new(ReplyRouting), new(ReplyRouting)
			old.host.OldKernel = tt.oldKernel
			next.host.OldKernel = tt.oldKernel
			do(func() error { return old.Install(false) })
			owned := !tt.oldKernel && weirtest.KernelAtLeast(t, 5, 12)
			if old.table.Owned() != owned {
				t.Fatalf("the table %s is owned: %v, want %v", old.table.Name(), !owned, owned)
			}
			if owned {
				do(func() error { return errors.Join(next.Install(true), old.Remove()) })
			} else {
				do(old.Remove) // both tables would be named after this process

				s.sh(s.balancer, "nft add table inet weir_replies_pid99999999") // of a killed process
				do(func() error { return next.Install(true) })
			}
			check := func() {
				for _, a := range tierFamilies {
					for _, network := range []string{"tcp", "udp"} {
						awaitEcho(t, s.dialAsClient(network, a.client, a.servers[0].Addr), 10)
					}
				}
			}
			for _, a := range tierFamilies {
				serveEcho(t, s.server, a.servers[0].Addr.String())
			}
			check()
			s.sh(s.balancer, "ip rule del priority 58; ip -6 route flush table 5757")
			do(func() error { return next.Install(true) })
			check()
			do(next.Remove)
			if after := state(); after != before {
				t.Errorf("the host had\n%s\nand has\n%s", before, after)
			}
		})
	}
}

// TestRelayReleasesFlows checks that a client with a fixed port gets replies through the kernel after the relay has forwarded one of its datagrams.
func TestRelayReleasesFlows(t *testing.T) {
	t.Parallel()
	s, a := newTier(t), tierFamilies[0]
	service := a.service(Source)
	service.Network, service.Targets = "udp", nil
	f := s.load(service)
	client, err := s.client.Dial(t.Context(), "udp", a.virtual.String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	from := addrOfEnd(client.LocalAddr())
	relay := s.dialAsClient("udp", from, a.servers[0].Addr)
	for _, conn := range []net.Conn{client, relay} {
		_, _ = conn.Write([]byte("x"))
		_ = conn.SetReadDeadline(time.Now().Add(time.Minute))
	}
	if _, err := client.Read(make([]byte, 1)); !errors.Is(err, unix.ECONNREFUSED) { // the kernel has the flow now
		t.Fatal(err)
	}
	serveEcho(t, s.server, a.servers[0].Addr.String())
	f.hooks.Release = func(flows []RelayedFlow) {
		if slices.Contains(flows, RelayedFlow{from, a.virtual}) {
			relay.Close()
		}
	}
	service.Targets = a.servers[:1]
	f.Set([]Service{service})
	s.balancer.Do(func() { f.step(time.Now()) })
	awaitEcho(t, client, 10)
	if out := s.sh(s.balancer, "conntrack -L -p udp"); !strings.Contains(out, " 1 flow entries") {
		t.Errorf("the entry of the relay takes the client's port:\n%s", out)
	}
}
