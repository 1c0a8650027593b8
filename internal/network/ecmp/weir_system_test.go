//go:build system

package ecmp

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// No timeout ends a connection during the test.
const nodeConfig = `
engine: { upgradeDrainTimeout: 0 }
entryPoints:
  plain: { address: ":5000", forwarding: relay, transport: { $STOP } }
  tls: { address: ":5001", transport: { $STOP } }
  http: { address: ":5002", transport: { $STOP, respondingTimeouts: { idleTimeout: 1h } } }
  kernel: { address: ":5003", forwarding: kernel, transport: { $STOP } }
  udp: { address: ":5004/udp", forwarding: relay, udp: { timeout: 1h }, transport: { $STOP } }
  direct: { address: "192.0.2.10:5005", forwarding: kernel, directServerReturn: true, transport: { $STOP } }
tls: { certificates: [ { certFile: $CERT, keyFile: $KEY } ] }
tcp:
  routers:
    plain: { entryPoints: [plain, kernel], rule: 'HostSNI("*")', service: app }
    tls: { entryPoints: [tls], rule: 'HostSNI("app.example.com")', service: app, tls: {} }
    direct: { entryPoints: [direct], rule: 'HostSNI("*")', service: direct }
  services:
    app: { loadBalancer: { servers: [ { address: "$SERVER:9000" }, { address: "[$IPV6]:9000" } ]$TIMEOUTS } }
    direct: { loadBalancer: { servers: [ { address: "$SERVER:5005" } ] } }
http:
  routers: { web: { entryPoints: [http], rule: 'PathPrefix("/")', service: web } }
  services: { web: { loadBalancer: { servers: [ { url: "http://$SERVER:9001" } ] } } }
udp:
  routers: { game: { entryPoints: [udp], service: game } }
  services: { game: { loadBalancer: { servers: [ { address: "$SERVER:9000" } ] } } }
cluster: { name: test, node: "node-$SELF", bind: "$SELF:7946", join: [10.99.0.3], keyFile: $SECRET }
bgp:
  as: 64512
  routerID: $SELF
  holdTime: 3m
  addresses: [192.0.2.10, "2001:db8:a::10"]
  peers: [ { address: 10.99.0.1, as: 64500 }, { address: "2001:db8:99::1", as: 64500 } ]
`

// kinds has the entrypoints in the order of their ports.
var kinds = []string{"plain", "tls", "http", "kernel", "udp", "direct"}

// tier is a site with BIRD, a server that responds with its client's address, and hosts for weir.
type tier struct {
	*site
	hosts    []*weirtest.Host
	template string
	tls      *tls.Config
	sessions []*session
}

func newTier(t *testing.T, size int) *tier {
	c := &tier{site: newSite(t)}
	c.sh(c.router, `sysctl -w net.ipv4.fib_multipath_hash_fields=0x37 net.ipv4.fib_multipath_hash_policy=3
		sysctl -w net.ipv6.fib_multipath_hash_fields=0x37 net.ipv6.fib_multipath_hash_policy=3`)
	server := c.node()
	c.serve(server)
	bird := `router id 10.99.0.1; protocol device {}
		protocol kernel { merge paths on; ipv4 { export all; }; }
		protocol kernel { merge paths on; ipv6 { export all; }; }`
	for range size {
		h := c.node()
		c.hosts = append(c.hosts, h)
		for i, family := range []string{"ipv4", "ipv6"} {
			bird += fmt.Sprintf("\nprotocol bgp { local as 64500; neighbor %s as 64512; passive on; error wait time 1, 2; "+
				"%s { import all; export none; }; }", addrOf(h, announced[i]), family)
		}
	}
	file := c.write(bird)
	c.router.Start("bird", []string{"-f", "-c", file, "-s", "bird.ctl"}, nil, func(*weirtest.Process) bool {
		return c.sh(c.router, "ss -Hltn sport = :179") != ""
	})
	ca := weirtest.CA(t)
	cert := ca.Server("app.example.com")
	c.tls = &tls.Config{RootCAs: ca.Pool(), ServerName: "app.example.com"}
	c.template = strings.NewReplacer("$STOP", "lifeCycle: { requestAcceptGraceTimeout: 1h, graceTimeOut: 8000h }",
		"$CERT", cert.CertFile, "$KEY", cert.KeyFile, "$SECRET", c.write(strings.Repeat("abcd", 8)),
		"$TIMEOUTS", weirtest.LongTimeouts(""),
		"$SERVER", server.Addr.String(), "$IPV6", addrOf(server, announced[1]).String()).Replace(nodeConfig)
	return c
}

func (c *tier) write(text string) (path string) {
	path = filepath.Join(c.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		c.Fatal(err)
	}
	return path
}

func (c *tier) serve(h *weirtest.Host) {
	for _, addr := range []string{":9000", ":5005"} {
		weirtest.ServeAt(h.T(c.T), addr, func(conn net.Conn) { weirtest.WhoWhenAsked(conn.RemoteAddr().String())(conn) })
	}
	weirtest.ServeUDPAt(h.T(c.T), h.Addr.String()+":9000", func(from netip.AddrPort, _ []byte) [][]byte {
		return [][]byte{[]byte(from.String())}
	})
	h.Serve(9001, func(conn net.Conn) {
		for r := bufio.NewReader(conn); ; {
			if _, err := http.ReadRequest(r); err != nil {
				return
			}
			fmt.Fprintf(conn, "HTTP/1.1 204 No Content\r\nSource: %s:0\r\n\r\n", conn.RemoteAddr().(*net.TCPAddr).IP)
		}
	})
}

func (c *tier) config(i int) string {
	return strings.ReplaceAll(c.template, "$SELF", c.hosts[i].Addr.String())
}

func (c *tier) awaitPaths(want int) {
	c.Helper()
	weirtest.Eventually(c, time.Minute, func() bool {
		routes := c.sh(c.router, "ip route show %s; ip -6 route show %s", announced[0], announced[1])
		return strings.Count(routes, "via") == 2*want
	}, fmt.Sprintf("the router has %d paths", want))
}

// session is a connection or a flow of the client.
type session struct {
	kind, to string
	conn     net.Conn // nil before the first request, and after weir has asked an HTTP client to reconnect
	source   string   // as the server sees it
}

func (s *session) isThrough(h *weirtest.Host) bool {
	source, _ := netip.ParseAddrPort(s.source)
	return source.Addr() == addrOf(h, source.Addr())
}

// add adds sessions of all kinds, of which tcp are connections that depend on their node.
func (c *tier) add(tcp int) {
	for i := range tcp / 4 {
		for port, kind := range kinds {
			to := netip.AddrPortFrom(announced[i%2], uint16(5000+port))
			if (kind == "udp" && i >= 500) || (kind == "direct" && (i >= 50 || to.Addr().Is6())) {
				continue // the test must stay below 20,000 open files
			}
			c.sessions = append(c.sessions, &session{kind: kind, to: to.String()})
		}
	}
}

// use sends a request, which must reach the server from the same source as the previous one.
func (c *tier) use(s *session) (err error) {
	if s.conn == nil {
		network := map[bool]string{true: "udp", false: "tcp"}[s.kind == "udp"]
		if s.conn, err = c.client.Dial(c.Context(), network, s.to); err != nil {
			return err
		}
		if s.kind == "tls" {
			s.conn = tls.Client(s.conn, c.tls)
		}
		s.source = ""
	}
	before := s.source
	if s.kind == "http" {
		s.source, err = s.get()
	} else {
		s.source, err = ask(s.conn, 1)
	}
	if err == nil && (s.source == "" || (before != "" && s.source != before)) {
		return fmt.Errorf("the source has changed from %q to %q", before, s.source)
	}
	return err
}

func (s *session) get() (source string, err error) {
	_ = s.conn.SetDeadline(time.Now().Add(time.Minute))
	_, _ = io.WriteString(s.conn, "GET / HTTP/1.1\r\nHost: app.example.com\r\n\r\n")
	r, err := http.ReadResponse(bufio.NewReader(s.conn), nil)
	if err != nil {
		return "", err
	}
	if r.Close {
		s.close()
	}
	return r.Header.Get("Source"), r.Body.Close()
}

func (s *session) close() {
	if s.conn != nil {
		_ = s.conn.Close()
		s.conn = nil
	}
}

func (c *tier) useAll() {
	var workers sync.WaitGroup
	for part := range slices.Chunk(c.sessions, len(c.sessions)/4+1) {
		workers.Go(func() {
			for _, s := range part {
				if err := c.use(s); err != nil {
					c.Errorf("%s session to %s: %v", s.kind, s.to, err)
					return
				}
			}
		})
	}
	workers.Wait()
}

// during uses all sessions before, during and after a change.
func (c *tier) during(what string, change func()) {
	c.Helper()
	c.useAll()
	var changed atomic.Bool
	var using sync.WaitGroup
	defer using.Wait()
	defer changed.Store(true)
	using.Go(func() {
		for pace := time.Tick(100 * time.Millisecond); !changed.Load() && !c.Failed(); <-pace {
			c.useAll()
		}
	})
	change()
	changed.Store(true)
	using.Wait()
	c.useAll()
	if c.Failed() {
		c.Fatalf("sessions were lost while %s", what)
	}
	c.Logf("%s: lost 0 of %d connections and flows", what, len(c.sessions))
}

// closeIf closes and forgets the sessions that match, and returns their number.
func (c *tier) closeIf(match func(*session) bool) (closed int) {
	c.sessions = slices.DeleteFunc(c.sessions, func(s *session) bool {
		if !match(s) {
			return false
		}
		s.close()
		closed++
		return true
	})
	return closed
}

func TestConnectionsSurvivePathChanges(t *testing.T) {
	total := 400
	if weirtest.Soak() {
		total = 10_000
	}
	c := newTier(t, 5)
	defer c.closeIf(func(*session) bool { return true })
	var nodes []*weirtest.UpgradableWeir
	grow := func(size int) {
		for i := len(nodes); i < size; i++ {
			nodes = append(nodes, c.hosts[i].WeirToUpgrade(c.config(i)))
		}
		c.awaitPaths(size)
		for _, h := range c.hosts[:size] {
			c.sh(h, "sysctl -w %[1]s=3600 %[1]s_stream=3600", "net.netfilter.nf_conntrack_udp_timeout")
		}
	}
	grow(2)
	c.add(total)
	c.during("the tier grows to five nodes", func() { grow(5) })
	c.add(200)
	c.during("the rules are deleted and the configurations reloaded", func() {
		for i, n := range nodes {
			c.sh(c.hosts[i], "nft delete table ip weir_ecmp_%08x", idOf("node-"+c.hosts[i].Addr.String()))
			n.Reload(strings.Replace(c.config(i), "addresses: [", "addresses: [192.0.2.11, ", 1))
		}
	})
	c.during("all nodes are upgraded", func() {
		for _, n := range nodes {
			process := n.Serving()
			n.Signal(syscall.SIGUSR2)
			n.AwaitServing(process)
		}
	})
	stopping := nodes[0].Serving()
	c.during("a node drains", func() {
		_ = syscall.Kill(stopping, syscall.SIGTERM)
		c.awaitPaths(4)
	})
	drained := c.closeIf(func(s *session) bool { return s.isThrough(c.hosts[0]) })
	t.Logf("the node has served %d of them", drained)
	if drained < total/4 {
		t.Errorf("want at least %d", total/4)
	}
	c.closeIf(func(s *session) bool { return s.kind == "direct" }) // the server cannot tell their node
	c.during("that node exits", func() {
		_ = syscall.Kill(stopping, syscall.SIGTERM)
		weirtest.Eventually(t, time.Minute, func() bool {
			return !strings.Contains(c.sh(c.hosts[0], "nft list tables"), "weir_ecmp")
		}, "the node removes its rules")
	})
	// HTTP clients can still be asked to reconnect, and could choose the node that is about to die.
	c.closeIf(func(s *session) bool { return s.isThrough(c.hosts[3]) || s.kind == "http" })
	c.during("another node is killed", func() {
		_ = syscall.Kill(-nodes[3].PID(), syscall.SIGKILL)
		c.awaitPaths(3)
	})
}

func TestStatusNamesNodeThatDoesNotForward(t *testing.T) {
	t.Parallel()
	c := newTier(t, 2)
	first := c.hosts[0].WeirToUpgrade(c.config(0))
	second := c.hosts[1].WeirToUpgrade(c.config(1) + "  keepConnections: false\n")
	c.awaitPaths(2)
	lists := func(text string) bool {
		_, status := first.Get("/api/v1/status")
		return strings.Contains(status, text)
	}
	weirtest.Eventually(t, time.Minute, func() bool {
		return lists("bgp-no-forwarding") && lists("node-10.99.0.4 does not take part")
	}, "the status lists the problem")
	if tables := c.sh(c.hosts[1], "nft list tables"); strings.Contains(tables, "weir_ecmp") {
		t.Errorf("got these tables with keepConnections: false:\n%s", tables)
	}
	second.Reload(c.config(1))
	weirtest.Eventually(t, time.Minute, func() bool { return !lists("bgp-no-forwarding") }, "the problem ends")
}

func TestNodeAnnouncesOnlyAddressesThatItHas(t *testing.T) {
	t.Parallel()
	c := newTier(t, 1)
	defer c.closeIf(func(*session) bool { return true })
	h := c.hosts[0]
	has := func(want int) func() bool {
		return func() bool { return strings.Count(c.sh(h, "ip address show dev lo"), "deprecated") == want }
	}
	c.sh(h, "ip address flush dev lo to %s; ip address flush dev lo to %s", announced[0], announced[1])
	node := h.WeirToUpgrade(c.config(0))
	c.awaitPaths(1)
	// A flush would repeat until the addresses stay away, but the node restores them at once.
	c.sh(h, "ip address delete %s/32 dev lo && ip address delete %s/128 dev lo", announced[0], announced[1])
	weirtest.Eventually(t, time.Minute, has(2), "the addresses are restored")

	c.sh(h, "sysctl -w net.ipv6.conf.lo.disable_ipv6=1")
	weirtest.Eventually(t, time.Minute, func() bool {
		_, status := node.Get("/api/v1/status")
		return strings.Contains(status, "bgp-address-missing") && c.sh(c.router, "ip -6 route show %s", announced[1]) == ""
	}, "the node withdraws the route, and lists the problem")
	c.sh(h, "sysctl -w net.ipv6.conf.lo.disable_ipv6=0")
	c.awaitPaths(1)

	c.add(8)
	c.during("the node is upgraded", func() {
		process := node.Serving()
		node.Signal(syscall.SIGUSR2)
		node.AwaitServing(process)
	})
	c.closeIf(func(*session) bool { return true })
	stopping := node.Serving()
	_ = syscall.Kill(stopping, syscall.SIGTERM)
	c.awaitPaths(0)
	_ = syscall.Kill(stopping, syscall.SIGTERM)
	weirtest.Eventually(t, time.Minute, has(0), "the node removes the addresses")
}
