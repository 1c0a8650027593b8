//go:build system

package offload_test

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/network/offload"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l4"
)

func (s *scene) expectError(want error, conns ...net.Conn) {
	s.Helper()
	for _, conn := range conns {
		if _, err := conn.Read([]byte{0}); !errors.Is(err, want) {
			s.Fatalf("%s reads %v, want %v", conn.LocalAddr(), err, want)
		}
		_ = conn.Close()
	}
}

// forget closes a connection without a packet, like a host that reboots.
func (s *scene) forget(conn *net.TCPConn) {
	raw, err := conn.SyscallConn()
	check(s, err)
	check(s, raw.Control(func(fd uintptr) { check(s, unix.SetsockoptInt(int(fd), unix.SOL_TCP, unix.TCP_REPAIR, 1)) }))
	_ = conn.Close()
}

// filter replaces the rule for a host's packets in one hook.
func (s *scene) filter(host byte, hook, rule string) {
	s.sh(host, "nft 'flush ruleset; table inet t { chain c { type filter hook %s priority 0; %s; }; }'", hook, rule)
}

func (s *scene) awaitFiltered(host byte, packets int) {
	s.Helper()
	s.await("packets match the rule", func() bool {
		_, rest, _ := strings.Cut(s.sh(host, "nft list ruleset"), "packets")
		n, _ := strconv.Atoi(strings.Fields(rest)[0])
		return n >= packets
	})
}

// used returns a connection whose sequence numbers have advanced in both directions since the offload.
func (s *site) used() pair {
	p := s.open(front)
	check(s, errors.Join(send(p.client, p.server), send(p.client, p.server), send(p.server, p.client)))
	return p
}

func TestEnds(t *testing.T) {
	inScene(t, 0, func(s *scene) {
		for _, v6 := range []bool{false, true} {
			to := s.site(v6, back, 0)
			p := to.used()
			weirtest.Reset(p.client)
			s.expectError(unix.ECONNRESET, p.server)
			to.awaitEnded(accesslog.ClientAbort, 1)

			p = to.used()
			weirtest.Reset(p.server)
			s.expectError(unix.ECONNRESET, p.client)
			to.awaitEnded(accesslog.BackendAbort, 1)

			p = to.used()
			s.forget(p.client)
			var again pair
			var err error
			s.hosts[front].Do(func() { again, err = to.dial(p.client.LocalAddr().(*net.TCPAddr)) })
			check(t, err)
			s.expectError(unix.ECONNRESET, p.server)
			s.server.CloseAll(accesslog.Drain)
			s.expectError(unix.ECONNRESET, again.client, again.server)

			to = s.site(v6, back, 2*time.Second)
			p = to.used()
			s.expectError(io.EOF, p.client, p.server)
			to.awaitEnded(accesslog.IdleTimeout, 1)
		}
		s.awaitOutcomes(map[string]uint64{"offloaded": 10})
		s.awaitUntracked()
	})
}

func TestReleasedFlowsAreListed(t *testing.T) {
	inScene(t, 0, func(s *scene) {
		site := s.site(false, back, 0)
		p := site.used()
		defer p.close()
		s.engine.Suspend(true)
		s.await("the flow is released", func() bool { return s.server.Active() == 0 })
		listed := make(map[string]netip.AddrPort)
		s.engine.EachEnd(func(remote, local netip.AddrPort) { listed[remote.String()] = local })
		if len(listed) != 2 || listed[p.client.LocalAddr().String()] != site.addr {
			t.Errorf("got %v, want the client %v and its server", listed, p.client.LocalAddr())
		}
		s.engine.Suspend(false)
		s.await("the flow is adopted", func() bool {
			orphans, _ := s.engine.Orphans()
			l4.NewConnReceiver(s.server, func(*l4.PassedConn) (none l4.ConnTarget) { return none }).Adopt(orphans, nil)
			return len(orphans) == 1
		})
	})
}

func TestKeepAlive(t *testing.T) {
	const probes = 20
	inScene(t, 0, func(s *scene) {
		offload.ProbeOften(probes)
		s.server.Sync() // orders the change before the event loops' reads
		s.sh(front, "sysctl -qw net.ipv4.tcp_invalid_ratelimit=0")
		s.sh(back, "sysctl -qw net.ipv4.tcp_invalid_ratelimit=0")
		v4, v6 := s.site(false, back, 0), s.site(true, back, 0)
		a, b := v4.used(), v6.used()
		s.filter(front, "output", "ip protocol tcp counter")
		s.awaitFiltered(front, probes+5)
		check(t, errors.Join(send(a.client, a.server), send(b.server, b.client)))
		s.forget(b.server)
		s.expectError(unix.ECONNRESET, b.client)
		s.filter(front, "input", "ip protocol tcp drop")
		s.expectError(unix.ECONNRESET, a.server)
		v4.awaitEnded(accesslog.ClientAbort, 1)
		v6.awaitEnded(accesslog.BackendAbort, 1)
		a.close()
	})
}

// An idle flow that never learns its progress would be ended by keep-alive.
func TestIdleFlowsResync(t *testing.T) {
	inScene(t, 0, func(s *scene) {
		offload.ProbeOften(1 << 30)
		s.server.Sync()
		s.filter(front, "input", "ct state invalid drop")
		s.filter(back, "input", "ct state invalid drop")
		for _, v6 := range []bool{false, true} {
			p := s.site(v6, back, 0).used()
			s.await("all data is acknowledged", func() bool {
				return !strings.Contains(s.sh(front, "ss -ti")+s.sh(back, "ss -ti"), "unacked")
			})
			s.await("the flow has learned its progress", s.engine.ForgetProgress())
			check(t, errors.Join(send(p.client, p.server), send(p.server, p.client)))
			p.close()
		}
	})
}

func TestRouteChanges(t *testing.T) {
	inScene(t, 0, func(s *scene) {
		offload.ProbeOften(1 << 30)
		s.server.Sync()
		p := s.site(false, back, 0).used()
		s.sh(0, "ip link add net5 up type veth peer name net5 netns %s; ip addr add 10.0.5.1/24 dev net5", s.hosts[back].Name)
		s.await("the program is attached", func() bool { return s.engine.Attached("net5") })
		s.sh(back, "ip link set net5 up; ip addr add 10.0.5.2/24 dev net5; ip route replace 10.0.2.1 via 10.0.5.1")
		s.filter(back, "input", "iif net2 drop")
		s.sh(0, "ip route add 10.0.2.2 via 10.0.5.2")
		check(t, errors.Join(send(p.client, p.server), send(p.server, p.client)))
		s.sh(0, "ip link set net5 mtu 1400")
		s.expectError(unix.ECONNRESET, p.client, p.server)
	})
}

// TestStackedInterfaces reaches the client through a bridge, and the server through a macvlan.
func TestStackedInterfaces(t *testing.T) {
	inScene(t, 0, func(s *scene) {
		s.sh(0, `ip addr flush net1; ip link add br0 up type bridge; ip link set net1 master br0; ip addr add 10.0.1.1/24 dev br0
			ip addr flush net2; ip link add mv link net2 up type macvlan; ip addr add 10.0.2.1/24 dev mv`)
		s.await("the program is attached", func() bool { return s.engine.Attached("br0", "mv") })
		check(t, s.site(false, back, 0).open(front).finish(1_000_000, 1_000_000))
		s.awaitOutcomes(map[string]uint64{"offloaded": 1})
	})
}

// copyServerSocket keeps weir's socket to the server open, as a child process does between fork and exec.
func copyServerSocket(p pair) (release func()) {
	server := p.server.LocalAddr().(*net.TCPAddr)
	for fd := range 1000 {
		peer, _ := unix.Getpeername(fd)
		if a, ok := peer.(*unix.SockaddrInet4); ok && a.Port == server.Port && server.IP.Equal(a.Addr[:]) {
			copied, _ := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
			return func() { _ = unix.Close(copied) }
		}
	}
	return func() {} // weir is just replacing the socket
}

// TestPreface disturbs the time between the ClientHello and the server's acknowledgment.
func TestPreface(t *testing.T) {
	inScene(t, 0, func(s *scene) {
		to := s.site(false, back, 0)
		begin := func() (p pair) {
			conn, err := s.hosts[front].Dial(t.Context(), "tcp", to.addr.String())
			check(t, err)
			_, _ = conn.Write(s.hello)
			return pair{client: conn.(*net.TCPConn)}
		}
		finish := func(p pair, early string) {
			var err error
			p.server, err = to.listener.AcceptTCP()
			check(t, err)
			_, _ = p.client.SetDeadline(time.Now().Add(hang)), p.server.SetDeadline(time.Now().Add(hang))
			check(t, errors.Join(expect(p.server, s.hello), expect(p.server, []byte(early)), send(p.server, p.client)))
			check(t, p.converse(10))
			check(t, p.finish(4990, 5000))
		}
		for _, early := range []string{"", "early"} {
			s.filter(back, "input", "ip length > 100 counter drop")
			p := begin()
			s.awaitFiltered(back, 2)
			_, _ = io.WriteString(p.client, early)
			s.filter(back, "input", "accept")
			finish(p, early)
		}
		for host, hook := range map[byte]string{back: "output", front: "input"} { // only data carries the ACK
			s.filter(host, hook, "tcp flags == ack counter drop")
			p := to.open(front)
			release := copyServerSocket(p)
			s.await("weir's socket stops retransmitting", func() bool { return !strings.Contains(s.sh(0, "ss -ti"), "unacked") })
			s.await("a socket reserves the port", func() bool { return s.sh(0, "ss -Htn state established dst 10.0.2.2") != "" })
			release()
			s.filter(host, hook, "accept")
			check(t, p.finish(5000, 5000))
		}
		s.awaitOutcomes(map[string]uint64{"offloaded": 4})

		const races = 500 // data arrives at any point of the offload
		r := random.New(t)
		for range races {
			p := begin()
			for end := time.Now().Add(time.Duration(r.IntN(500)) * time.Microsecond); time.Now().Before(end); {
			}
			_, _ = io.WriteString(p.client, "early")
			finish(p, "early")
		}
		to.awaitEnded(accesslog.Done, 4+races)
		if got, want := to.entrypoint.Stats().BytesIn, (4+races)*(len(s.hello)+5000)+(1+races)*5; got != int64(want) {
			t.Errorf("%d bytes are counted, want %d", got, want)
		}
		t.Log(s.engine.Stats())
	})
}

func TestFallbacks(t *testing.T) {
	inScene(t, 1, func(s *scene) {
		outcomes := make(map[string]uint64)
		relays := func(to *site, reason string) {
			t.Helper()
			check(t, to.open(front).finish(100_000, 100_000))
			outcomes[reason]++
			s.awaitOutcomes(outcomes)
		}
		siteAt := func(host byte, addr netip.Addr) *site {
			ln := s.listen(host, addr)
			return s.siteTo(false, ln, ln.Addr().(*net.TCPAddr).AddrPort(), 0)
		}
		relays(siteAt(0, netip.MustParseAddr("127.0.0.1")), "loopback")
		relays(siteAt(0, ip(false, back, 1)), "loopback")
		relays(siteAt(back, ip(true, back, 2)), "ip-version")

		to := s.site(false, back, 0)
		s.sh(0, "nft 'table ip n { chain c { type nat hook output priority 0; tcp dport 9 dnat to %s; }; }'", to.listener.Addr())
		relays(s.siteTo(false, to.listener, netip.AddrPortFrom(ip(false, back, 9), 9), 0), "path")
		s.sh(front, "sysctl -qw net.ipv4.ip_no_pmtu_disc=1")
		relays(to, "path")
		s.sh(front, "sysctl -qw net.ipv4.ip_no_pmtu_disc=0")

		s.announceMSS(back, 1400)
		relays(to, "mss")
		s.sh(0, "ip route add 10.0.1.2 dev net1 advmss 1360")
		p := to.open(front)
		outcomes["offloaded"]++
		relays(to, "full")
		check(t, p.finish(100_000, 100_000))
	})
}

// TestLongTransfer passes the point where sequence numbers wrap around, in the soak test.
func TestLongTransfer(t *testing.T) {
	inScene(t, 0, func(s *scene) {
		to, chunk, chunks := s.site(true, back, 0), make([]byte, 1<<20), int64(50)
		if weirtest.Soak() {
			chunks = 4500
		}
		p := to.open(front)
		s.sh(0, "ip neigh flush all")
		go func() {
			for range chunks {
				_, _ = p.server.Write(chunk)
			}
		}()
		_, err := io.CopyN(io.Discard, p.client, chunks<<20)
		check(t, errors.Join(err, p.finish(1000, 1000)))
		to.awaitEnded(accesslog.Done, 1)
		s.awaitOutcomes(map[string]uint64{"offloaded": 1})
		if got := to.entrypoint.Stats().BytesOut; got != chunks<<20+1001 {
			t.Errorf("%d bytes are counted", got)
		}
	})
}
