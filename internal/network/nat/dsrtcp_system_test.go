//go:build system

package nat

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestDirectReturnTCP checks that connections keep their server while the servers and the forwarder change.
func TestDirectReturnTCP(t *testing.T) {
	t.Parallel()
	t.Run("IPv4", func(t *testing.T) { testDirectReturnTCP(t, "10.99.0.") })
	t.Run("IPv6", func(t *testing.T) { testDirectReturnTCP(t, "fd99::") })
}

func testDirectReturnTCP(t *testing.T, prefix string) {
	at := func(host string) netip.AddrPort { return netip.AddrPortFrom(netip.MustParseAddr(prefix+host), 80) }
	sh := func(h *weirtest.Host, script string) string { return weirtest.Run(h.T(t), "sh", "-ec", script) }
	network := weirtest.NewNetwork(t)
	balancer, one, two, client := network.Host(), network.Host(), network.Host(), network.Host()
	sh(client, "ip addr add fd99::4/64 dev eth0 nodad")
	for i, h := range []*weirtest.Host{balancer, one, two} {
		sh(h, fmt.Sprintf(`sysctl -qw net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2
			ip addr add fd99::%d/64 dev eth0 nodad; ip addr add %s100 dev %s nodad`,
			i+1, prefix, []string{"eth0", "lo", "lo"}[i]))
		serveNumber(t, h, at("100"), byte(i+1))
	}
	var f *Forwarder
	name, ports := "web", uint16(1)
	var suspect []netip.AddrPort
	var settled []Target
	restart := func() { f = New("weir_test", slog.New(slog.NewTextHandler(t.Output(), nil))) }
	use := func(hosts ...string) {
		s := Service{Name: name, Network: "tcp", Addrs: []netip.AddrPort{at("100")}, Direct: true, Grace: time.Hour}
		s.KeepPort = ports > 1
		for i := range ports - 1 {
			s.Addrs = append(s.Addrs, netip.AddrPortFrom(at("100").Addr(), 81+i))
		}
		s.Adopting = []netip.AddrPort{at("2"), at("3")}
		s.Suspect = suspect
		s.Settled = settled
		s.Nominal = []Target{{at("2"), 1}}
		for _, host := range hosts {
			s.Targets = append(s.Targets, Target{at(host), 1})
		}
		f.Set([]Service{s})
		balancer.Do(func() { f.step(time.Now()) })
		if len(f.report.loggedErrors) > 0 {
			t.Fatal(f.report.loggedErrors)
		}
	}
	open, ended := make(map[net.Conn]byte), byte(0)
	connect := func(from *weirtest.Host, want byte) {
		t.Helper()
		conn, err := from.Dial(t.Context(), "tcp", at("100").String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		open[conn] = want
		for conn, want := range open {
			if got, err := askNumber(conn); want == ended && errors.Is(err, syscall.ECONNRESET) {
				delete(open, conn)
			} else if got != want || want == ended {
				t.Fatalf("host %d responds on a connection to host %d: %v", got, want, err)
			}
		}
	}
	restart()
	use("2")
	connect(client, 2)
	clear(open) // neighbor discovery has raised the first retransmission timeout to seconds
	connect(client, 2)
	for _, others := range [][]string{nil, {"3"}} { // the connection moves here while its server is a suspect
		suspect = []netip.AddrPort{at("2")}
		use(others...)
		sh(balancer, "nft flush map ip weir_test open_web || nft flush map ip6 weir_test open_web")
		for conn := range open {
			_, _ = conn.Write([]byte{0})
		}
		suspect = nil
		settled = []Target{{at("2"), 1 << 30}, {at("3"), 1}}
		use("3") // as at the beginning of a slow start
		settled = nil
		for conn := range open {
			if _, err := conn.Read([]byte{0}); err != nil {
				t.Fatalf("after the recovery of the server: %v", err)
			}
		}
	}
	connect(balancer, 1)
	sh(balancer, "nft flush map ip weir_test open_web || nft flush map ip6 weir_test open_web") // like a node that takes over the address
	use("2")
	connect(client, 2)
	use()
	connect(client, 1)
	restart()
	use("3")
	connect(client, 3)
	for _, name = range []string{"renamed", "web"} {
		use("3")
		connect(client, 3)
	}
	ports = maxMapPorts + 1 // the first restart finds a single port, and the second restart a range
	for _, name = range []string{"restarted", "web"} {
		restart()
		use("3")
		connect(client, 3)
	}
	f.EndFlows("web", at("2"))
	ended = 2
	use("3")
	connect(client, 3)

	for conn := range open {
		_ = conn.(*net.TCPConn).CloseWrite()
	}
	use("2")
	for conn := range open {
		if n, err := io.Copy(io.Discard, conn); n != lastResponse || err != nil {
			t.Errorf("%d bytes after a half-close: %v", n, err)
		}
	}
	if rules := sh(balancer, "nft list ruleset"); !strings.Contains(rules, "map closing_web") {
		t.Errorf("nft lists:\n%s", rules)
	}
}

const lastResponse = 4 << 20

// serveNumber responds to each byte with a number, and to the end of the input with lastResponse bytes.
func serveNumber(t *testing.T, h *weirtest.Host, at netip.AddrPort, number byte) {
	var ln net.Listener
	var err error
	h.Do(func() { ln, err = net.Listen("tcp", at.String()) })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	go func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			go func() {
				defer conn.Close()
				for n, _ := conn.Read([]byte{0}); n > 0; n, _ = conn.Read([]byte{0}) {
					_, _ = conn.Write([]byte{number})
				}
				_, _ = conn.Write(make([]byte, lastResponse))
			}()
		}
	}()
}

func askNumber(conn net.Conn) (byte, error) {
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	b := []byte{0}
	_, err := conn.Write(b)
	if err == nil {
		_, err = conn.Read(b)
	}
	return b[0], err
}
