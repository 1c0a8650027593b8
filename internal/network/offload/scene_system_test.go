//go:build system

package offload_test

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/network/offload"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/upstream"
)

const hang = 2 * time.Minute

// The networks of a scene. In each, the end that is closer to weir has the address 1, and the other end has 2.
const front, back, farFront, farBack = 1, 2, 3, 4

func ip(v6 bool, network, host byte) netip.Addr {
	if v6 {
		return netip.AddrFrom16([16]byte{0: 0xfd, 3: network, 15: host})
	}
	return netip.AddrFrom4([4]byte{10, 0, network, host})
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// scene runs weir's data plane in the test process, whose network namespace has a stateful firewall.
type scene struct {
	*testing.T
	hosts  map[byte]*weirtest.Host // by network
	server *l4.Server
	engine *offload.Engine
	hello  []byte
	plain  bool // new sites route without TLS, and their servers speak first
}

// inScene runs a test in its own process and network namespace.
func inScene(t *testing.T, capacity uint32, test func(*scene)) {
	if !weirtest.Isolated(t) {
		return
	}
	weirtest.PrivateBPFFS(t)
	s, log := &scene{T: t, hosts: make(map[byte]*weirtest.Host)}, slog.New(slog.NewTextHandler(t.Output(), nil))
	var err error
	s.hello = clientHello()
	s.server, err = l4.NewServer(l4.Options{Loops: 2, Log: log})
	check(t, err)
	s.engine = offload.Open(offload.Options{Name: "test", Loops: s.server.EventLoops(), Log: log, Capacity: capacity})
	if p := s.engine.Problems(); len(p) > 0 {
		t.Fatal(p)
	}
	s.server.SetOffload(s.engine)
	s.sh(0, `sysctl -qw net.ipv4.tcp_ecn=1 net.ipv6.conf.default.accept_dad=0
		nft 'table inet f { chain in { type filter hook input priority 0; ct state invalid drop; }; }'`)
	for _, n := range []byte{front, back} {
		s.addHost(n)
		s.sh(0, "ip link add net%d type veth peer name net%[1]d netns %s", n, s.hosts[n].Name)
		s.connect(0, n)
	}
	s.await("the program is attached to new interfaces", func() bool { return s.engine.Attached("net1", "net2") })
	test(s)
	s.await("nothing is left", func() bool { return s.server.Active()+s.engine.Stats().Entries == 0 && s.engine.Empty() })
	s.server.Close()
	check(t, s.engine.Close(true))
	if offload.Exists("test") || s.server.Panics() > 0 {
		t.Error("pins are left, or a handler has panicked")
	}
}

func (s *scene) await(what string, cond func() bool) {
	s.Helper()
	weirtest.Eventually(s, time.Minute, cond, what)
}

// sh runs a script on the host of a network, or with 0 on weir's host.
func (s *scene) sh(host byte, format string, args ...any) string {
	s.Helper()
	return weirtest.Run(s.hosts[host].T(s), "sh", "-ec", fmt.Sprintf(format, args...))
}

func (s *scene) addHost(network byte) {
	s.hosts[network] = weirtest.NewNetwork(s).Host()
	s.sh(network, `sysctl -qw net.ipv6.conf.default.accept_dad=0 net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 \
		net.ipv4.tcp_no_metrics_save=1`)
}

// connect configures both ends of a network.
func (s *scene) connect(near, network byte) {
	const up = "ip link set net%d up; ip addr add 10.0.%[1]d.%d/24 dev net%[1]d; ip addr add fd00:%[1]d::%d/64 dev net%[1]d"
	s.sh(near, up, network, 1)
	s.sh(network, up, network, 2)
	s.announceMSS(network, 1500)
}

// announceMSS sets a host's MSS, which would otherwise follow the path MTU that earlier connections have found.
func (s *scene) announceMSS(network byte, mtu int) {
	s.sh(network, "ip route replace default via 10.0.%d.1 advmss %d; ip route replace default via fd00:%[1]d::1 advmss %[3]d"+
		"; ip route replace 10.0.%[1]d.1 dev net%[1]d advmss %d; ip route replace fd00:%[1]d::1 dev net%[1]d advmss %[3]d",
		network, mtu-40, mtu-60)
}

func clientHello() []byte {
	a, b := net.Pipe()
	defer b.Close()
	go tls.Client(a, &tls.Config{ServerName: "db.test", CurvePreferences: []tls.CurveID{tls.X25519}}).Handshake()
	hello := make([]byte, 4096)
	n, _ := b.Read(hello)
	return hello[:n]
}

// site is an entrypoint with one server.
type site struct {
	*scene
	entrypoint *l4.Entrypoint
	addr       netip.AddrPort
	listener   *net.TCPListener
}

func (s *scene) listen(host byte, addr netip.Addr) (ln *net.TCPListener) {
	open := func() {
		var config net.ListenConfig
		config.SetMultipathTCP(false)
		if l, err := config.Listen(s.Context(), "tcp", netip.AddrPortFrom(addr, 0).String()); err == nil {
			ln = l.(*net.TCPListener)
		}
	}
	s.await("the address is ready", func() bool {
		if host == 0 {
			open()
		} else {
			s.hosts[host].Do(open)
		}
		return ln != nil
	})
	return ln
}

func (s *scene) site(v6 bool, network byte, idle time.Duration) *site {
	ln := s.listen(network, ip(v6, network, 2))
	return s.siteTo(v6, ln, ln.Addr().(*net.TCPAddr).AddrPort(), idle)
}

func (s *scene) siteTo(v6 bool, ln *net.TCPListener, to netip.AddrPort, idle time.Duration) *site {
	pool, options := upstream.NewPool("db", nil), upstream.Options{}
	options.Connect.Timeout = hang
	pool.Update(options, []*upstream.Backend{upstream.NewBackend("db", upstream.Endpoint{Addr: to, Weight: 1})}, time.Now())
	expr, err := rule.Parse("HostSNI(`db.test`)")
	check(s, err)
	route := &l4.Route{Name: "db", Rule: expr, TLS: l4.Passthrough, Service: s.server.NewService("db", pool)}
	if s.plain {
		expr, err = rule.Parse("HostSNI(`*`)")
		check(s, err)
		route = &l4.Route{Name: "db", Rule: expr, Service: route.Service}
	}
	table, err := l4.NewTable([]*l4.Route{route}, nil, nil)
	check(s, err)
	sockets, err := s.server.Bind([]netip.AddrPort{{}})
	check(s, err)
	addr := netip.AddrPortFrom(ip(v6, front, 1), sockets.Addrs()[0].Port())
	e, err := s.server.Open("db", sockets, l4.EntrypointOptions{SniffTimeout: hang, IdleTimeout: idle, Offload: true}, table)
	check(s, err)
	return &site{s, e, addr, ln}
}

// pair is both ends of a connection through weir.
type pair struct{ client, server *net.TCPConn }

func (p pair) close() { _, _ = p.client.Close(), p.server.Close() }

// dial opens a connection from the calling thread's host, and exchanges the ClientHello and one byte.
func (s *site) dial(from *net.TCPAddr) (p pair, err error) {
	if p.client, err = net.DialTCP("tcp", from, net.TCPAddrFromAddrPort(s.addr)); err != nil {
		return p, err
	}
	deadline := time.Now().Add(hang)
	_, _, _ = p.client.SetDeadline(deadline), s.listener.SetDeadline(deadline), p.client.SetKeepAlive(false)
	if !s.plain {
		_, _ = p.client.Write(s.hello)
	}
	if p.server, err = s.listener.AcceptTCP(); err != nil {
		return p, err
	}
	_, _ = p.server.SetDeadline(deadline), p.server.SetKeepAlive(false)
	if s.plain {
		return p, send(p.server, p.client)
	}
	return p, errors.Join(expect(p.server, s.hello), send(p.server, p.client))
}

func (s *site) open(host byte) (p pair) {
	s.Helper()
	var err error
	s.hosts[host].Do(func() { p, err = s.dial(nil) })
	check(s, err)
	return p
}

func expect(conn net.Conn, want []byte) error {
	got := make([]byte, len(want))
	if _, err := io.ReadFull(conn, got); err != nil || bytes.Equal(got, want) {
		return err
	}
	return errors.New("wrong bytes")
}

func send(from, to net.Conn) error {
	if _, err := from.Write([]byte{1}); err != nil {
		return err
	}
	return expect(to, []byte{1})
}

// stream sends random bytes and a FIN, and compares what arrives.
func stream(from, to *net.TCPConn, size int) error {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(size), byte(size >> 8), byte(size >> 16)}).Read(data)
	go func() {
		_, _ = from.Write(data) // the reader notices errors
		_ = from.CloseWrite()
	}()
	if err := expect(to, data); err != nil {
		return err
	}
	if _, err := to.Read([]byte{0}); err != io.EOF {
		return fmt.Errorf("%v instead of the end", err)
	}
	return nil
}

// finish transfers data in both directions, at the same time or after a half-close, and closes the connection.
func (p pair) finish(up, down int) error {
	defer p.close()
	switch up % 3 {
	case 0:
		return errors.Join(stream(p.client, p.server, up), stream(p.server, p.client, down))
	case 1:
		return errors.Join(stream(p.server, p.client, down), stream(p.client, p.server, up))
	}
	other := make(chan error)
	go func() { other <- stream(p.client, p.server, up) }()
	return errors.Join(stream(p.server, p.client, down), <-other)
}

// awaitOutcomes waits for the number of offloaded connections, and of relayed connections by reason.
func (s *scene) awaitOutcomes(want map[string]uint64) {
	s.Helper()
	weirtest.Await(s, time.Minute, func() string {
		got := s.engine.Stats().Relayed
		got["offloaded"] = s.engine.Stats().Offloaded
		maps.DeleteFunc(got, func(_ string, n uint64) bool { return n == 0 })
		if !maps.Equal(got, want) {
			return fmt.Sprintf("outcomes %v, want %v", got, want)
		}
		return ""
	})
}

func (s *site) awaitEnded(reason accesslog.Reason, n int64) {
	s.Helper()
	weirtest.Await(s, time.Minute, func() string {
		if got := s.entrypoint.Stats(); got.Ended[reason] != n {
			return fmt.Sprintf("%+v, want %d times %v", got, n, reason)
		}
		return ""
	})
}

func (s *scene) awaitUntracked() {
	s.Helper()
	s.await("conntrack has no established connection", func() bool {
		table, err := os.ReadFile("/proc/thread-self/net/nf_conntrack")
		return err == nil && !bytes.Contains(table, []byte("ESTABLISHED"))
	})
}
