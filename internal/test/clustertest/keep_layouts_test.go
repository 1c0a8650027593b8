//go:build system && !race

package clustertest

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// layout is a network in which lb1 and lb2 run the command for a tier. It uses the hosts of an office: db1 is
// 192.0.2.21, followed by lb1, lb2, router and client.
type layout struct {
	name    string
	setup   []hostScript
	vip, to string   // the values of the flags, if they are not the usual ones
	clients []string // each host opens two sessions, in this order; the default is client
	nodes   []string // besides lb1 and lb2
	problem string   // what status says if the sessions would end with lb1
	remedy  string   // the command in its advice
	logged  bool     // the start reports it too
}

// hostScript runs on some hosts. $db1 and the like are network namespaces, and $n is the last number of the host's address.
type hostScript struct{ hosts, script string }

// behindRouter moves a host to the network 198.51.N.0/24, behind the router. The router's interface has the host's name.
func behindRouter(host string, network int) []hostScript {
	fill := strings.NewReplacer("HOST", host, "NET", fmt.Sprint("198.51.", network)).Replace
	return []hostScript{
		{"router", fill(`sysctl -qw net.ipv4.ip_forward=1; ip link add name HOST up type veth peer name eth1 netns $HOST
			ip address add NET.1/24 dev HOST`)},
		{host, fill(`ip link set eth0 down; ip link set eth1 up; ip address add NET.2/24 dev eth1
			ip route add default via NET.1`)},
		{"lb1 lb2", "ip route replace default via 192.0.2.24"},
	}
}

func routed(more ...hostScript) []hostScript {
	return append(append(behindRouter("client", 100), behindRouter("db1", 101)...), more...)
}

const (
	routedServer     = "198.51.101.2"
	statefulFirewall = `nft 'table inet f { chain c { type filter hook %s priority 0; ct state invalid drop; }; }'`
	// dockerRules are the kinds of rule that Docker adds. The host's own address is on a bridge.
	dockerRules = `ip link add name br0 up type bridge; ip address flush eth0; ip link set eth0 master br0
		ip address add 192.0.2.$n/24 dev br0; ip link add name docker0 up type bridge; ip address add 172.17.0.1/16 dev docker0
		nft 'table ip docker { chain forward { type filter hook forward priority 0; policy drop; }
			chain out { type nat hook postrouting priority 100; ip saddr 172.17.0.0/16 oifname != docker0 masquerade; }; }'`
	bigTCP = "ip link set eth0 gro_max_size 131072"
)

const bothArms = "192.0.2.10+198.51.100.10"

var twoArms = []hostScript{
	{"router", `ip link add name back up type bridge; for h in $db1 $lb1 $lb2; do
		ip link add name port${h##*-} master back up type veth peer name eth1 netns $h; done`},
	{"db1 lb1 lb2", "ip link set eth1 up; ip address add 198.51.100.$n/24 dev eth1"},
	{"db1", "ip link set eth0 down"},
}

// inContainer moves a host behind NAT on lb2, which publishes its port 7001.
func inContainer(host string) []hostScript {
	return []hostScript{
		{"lb2", `sysctl -qw net.ipv4.ip_forward=1; ip link add name docker0 up type veth peer name eth1 netns $` + host + `
			ip address add 172.17.0.1/16 dev docker0
			nft 'table ip docker { chain published { fib daddr type local tcp dport 7001 dnat to 172.17.0.2; }
				chain in { type nat hook prerouting priority -100; jump published; }
				chain local { type nat hook output priority -100; jump published; }
				chain out { type nat hook postrouting priority 100; ip saddr 172.17.0.0/16 oifname != docker0 masquerade; }; }'`},
		{host, `ip link set eth0 down; ip link set eth1 up; ip address add 172.17.0.2/16 dev eth1
			ip route add default via 172.17.0.1`},
	}
}

var layouts = []layout{
	{name: "one segment"},
	{name: "router", setup: routed(), to: routedServer},
	{name: "stateful firewalls", to: routedServer, setup: routed(
		hostScript{"router", fmt.Sprintf(statefulFirewall, "forward")},
		hostScript{"db1 lb1 lb2 client", fmt.Sprintf(statefulFirewall, "input")})},
	{name: "rules of Docker", setup: []hostScript{{"lb1 lb2", dockerRules}}},
	{name: "IPv6 on macvlan", vip: "2001:db8::10", to: "[2001:db8::21]", setup: []hostScript{{"lb1 lb2", `
		ip address flush eth0; ip link add link eth0 name mv up type macvlan
		ip address add 192.0.2.$n/24 dev mv; ip address add 2001:db8::$n/64 dev mv nodad`}}},
	{name: "clients with other MTUs and ECN", clients: []string{"client", "router"}, setup: []hostScript{
		{"client", "ip link set eth0 mtu 1450; sysctl -qw net.ipv4.tcp_ecn=1"}, {"router", "ip link set eth0 mtu 9000"}}},
	{name: "server on a third node", nodes: []string{"db1"}},
	{name: "server on the standby", to: "[2001:db8::23]", vip: "2001:db8::10"},
	{name: "two arms", vip: bothArms, to: "198.51.100.21", setup: twoArms},
	{name: "clients without and with timestamps", clients: []string{"client", "router"}, setup: []hostScript{
		{"client", "sysctl -qw net.ipv4.tcp_timestamps=0"}}},
	{name: "smaller MTU of the server", setup: []hostScript{{"db1", "ip link set eth0 mtu 1300"}}},
	{name: "MSS clamp", to: routedServer, setup: append(behindRouter("db1", 101), hostScript{"router",
		"nft 'table ip f { chain c { type filter hook forward priority 0; tcp flags syn tcp option maxseg size set 1300; }; }'"})},
	{name: "clients after a VPN client", clients: []string{"client", "router"},
		setup: append(behindRouter("client", 100), hostScript{"router", "ip route add 198.51.100.2 dev client mtu lock 1280"})},
	{name: "IPv6 clients of a dual-stack server", vip: "2001:db8::10", to: "db1"},
	{name: "client on the standby", clients: []string{"lb2"}},
	{name: "client and server on the standby", clients: []string{"lb2"}, to: "192.0.2.23"},
	{name: "server on a standby with Docker", to: "192.0.2.23", setup: []hostScript{{"lb1 lb2", dockerRules}}},
	// Like LRO, which veth lacks, BIG TCP merges packets in a way that cannot be forwarded.
	{name: "unsuitable interfaces", setup: []hostScript{{"lb1 lb2", bigTCP}},
		problem: "eth0 uses BIG TCP", remedy: "ip link set dev eth0 gro_max_size 65536", logged: true},
	{name: "smaller MTU of the standby", setup: []hostScript{{"lb2", "ip link set eth0 mtu 1450"}},
		problem: "eth0 has the MTU 1450", remedy: "ip link set dev eth0 mtu 1500"},
	{name: "client in a container on the standby", clients: []string{"router"}, setup: inContainer("router"),
		problem: "192.0.2.23 is behind NAT", remedy: "run clients and servers in the host's network"},
}

// TestKeptLayouts checks that status predicts whether sessions outlive their node, and that they then stay intact.
func TestKeptLayouts(t *testing.T) {
	t.Parallel()
	for _, l := range layouts {
		t.Run(l.name, func(t *testing.T) {
			t.Parallel()
			s := startLayout(t, l)
			s.openSessions()
			if l.problem == "" {
				s.awaitProtected("lb1", len(s.sessions))
				s.echoDuring(func() { s.powerOff("lb1") })
				return
			}
			s.awaitStatus("lb1", `(?m)^protected +0 on this node`, regexp.QuoteMeta(l.problem), regexp.QuoteMeta(l.remedy))
			if log := s.nodes["lb1"].Log(); l.logged && !strings.Contains(log, l.remedy) {
				t.Errorf("the log of the start lacks the remedy: %s", log)
			}
			s.powerOff("lb1")
			for i, conn := range s.sessions {
				if err := echo(conn, 1, 0); err == nil {
					t.Errorf("session %d has survived, although status predicted its end", i)
				}
			}
		})
	}
}

// TestStandbyWithdrawsConfirmation changes the standby's interface after it has confirmed the sessions.
func TestStandbyWithdrawsConfirmation(t *testing.T) {
	t.Parallel()
	s := startLayout(t, layout{})
	s.openSessions()
	s.awaitProtected("lb1", len(s.sessions))
	s.run("lb2", bigTCP)
	const remedy = "ip link set dev eth0 gro_max_size 65536"
	s.awaitStatus("lb1", `(?m)^protected +0 on this node`, "on lb2: "+remedy)
	s.awaitStatus("lb2", remedy)
	const config = `echo '{listen: {a: {address: ":7002", servers: [192.0.2.21], forwarding: offload}}}' > check.yaml; `
	s.expect("lb2", config+"bin/weir check --host check.yaml", remedy)
	s.run("lb2", remedy)
	s.awaitProtected("lb1", len(s.sessions))
	s.echoDuring(func() { s.powerOff("lb1") })
}

// TestKeptSessionsLeaveTheirServersHost moves the address to the server's host and back, and then crashes weir there.
// A relayed connection keeps that host draining, and thus keeps the virtual IP on it.
func TestKeptSessionsLeaveTheirServersHost(t *testing.T) {
	t.Parallel()
	for _, l := range []layout{{to: "192.0.2.23"}, {to: "[2001:db8::23]", vip: "2001:db8::10"}} {
		t.Run(l.to, func(t *testing.T) {
			t.Parallel()
			s := startLayout(t, l)
			s.openSessions()
			s.awaitProtected("lb1", 2)
			s.echoDuring(func() { s.moveTo("lb2") })
			s.openSessions()
			s.awaitStatus("lb1", "4 copied from other nodes")
			s.awaitProtected("lb2", 0) // they would end with the server
			silent := s.dial("client")
			s.echoDuring(func() { s.moveTo("lb1") })
			s.awaitProtected("lb1", 4)
			s.echoDuring(func() {})
			s.askPeer(silent)
			_ = silent.Close()
			s.moveTo("lb2")
			s.awaitStatus("lb1", `(?m)^protected +0 on this node, 4 copied`)
			s.echoDuring(s.nodes["lb2"].Kill)
		})
	}
}

// Sessions that could not follow the address come from the owner's own address, and therefore outlast moves.
func TestUnprotectedServersOnNodesOutlastMoves(t *testing.T) {
	t.Parallel()
	for _, l := range []layout{
		{name: "container", to: "192.0.2.23", setup: inContainer("db1"), problem: "behind NAT", remedy: "in its host's network"},
		{name: "second arm", to: "198.51.100.23", vip: bothArms, setup: twoArms,
			problem: "network of a second virtual IP", remedy: "network of the first virtual IP"},
	} {
		t.Run(l.name, func(t *testing.T) {
			t.Parallel()
			s := startLayout(t, l)
			weirtest.Eventually(t, soon, func() bool { // lb1 learns the addresses and servers of lb2
				conn, _ := s.greet("client")
				_ = conn.Close()
				out, _ := s.hosts["lb1"].Command(weirtest.Binary(t), "status", "-o", "json").Output()
				return bytes.Contains(out, []byte(l.problem))
			}, "status has the cause")
			s.openSessions()
			s.awaitStatus("lb1", `(?m)^protected +0 on this node`, regexp.QuoteMeta(l.remedy))
			s.echoDuring(func() { s.moveTo("lb2") })
			s.openSessions()
			s.echoDuring(func() { s.moveTo("lb1") })
		})
	}
}

// layoutSite is a running layout.
type layoutSite struct {
	*office
	layout   layout
	vip      string
	nodes    map[string]*weirtest.Process
	sessions []net.Conn
}

var layoutHosts = []string{"db1", "lb1", "lb2", "router", "client"}

// startLayout starts the nodes, and gives lb1 the virtual IP. Each host has a server that sends its peer's address in
// 16 bytes, and then echoes.
func startLayout(t *testing.T, l layout) *layoutSite {
	s := &layoutSite{office: newOffice(t, layoutHosts[:4]...), layout: l, nodes: make(map[string]*weirtest.Process)}
	for _, each := range l.setup {
		for host := range strings.FieldsSeq(each.hosts) {
			s.run(host, each.script)
		}
	}
	for _, host := range []string{"db1", "lb2"} {
		weirtest.ServeAt(s.on(host), "[::]:7001", func(conn net.Conn) {
			if _, err := conn.Read(make([]byte, 1)); err == nil {
				peer := conn.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().As16()
				_, _ = io.Copy(conn, io.MultiReader(bytes.NewReader(peer[:]), conn))
			}
		})
	}
	s.startNodes("tcp://:7000", cmp.Or(l.to, "192.0.2.21")+":7001")
	return s
}

func (s *layoutSite) startNodes(from, to string) {
	vips := cmp.Or(s.layout.vip, "192.0.2.10")
	s.vip, _, _ = strings.Cut(vips, "+")
	command := fmt.Sprintf("bin/weir proxy --from %s --to '%s' --vip %s --join 192.0.2.22,192.0.2.23 --key-file cluster.key "+
		"--keep-connections", from, to, vips)
	hosts := append([]string{"lb1", "lb2"}, s.layout.nodes...)
	for _, host := range hosts {
		s.nodes[host] = s.start(host, command)
	}
	s.expect("lb1", "bin/weir cluster nodes | grep -c alive", fmt.Sprintln(len(hosts)))
	if log := s.nodes["lb1"].Log(); !strings.Contains(log, "Allow "+s.vip) {
		s.t.Errorf("the start does not name the servers' new client: %s", log)
	}
	s.moveTo("lb1")
	s.expect("lb2", "ip -o address | grep -c "+s.vip+"/", "0") // it serves its host's clients itself until it has drained
}

func (s *layoutSite) run(host, script string) {
	variables := ""
	for i, name := range layoutHosts {
		variables += fmt.Sprintf("%s=%s; ", name, s.hosts[name].Name)
		if name == host {
			variables += fmt.Sprintf("n=%d; ", 21+i)
		}
	}
	weirtest.Run(s.on(host), "sh", "-ec", variables+script)
}

// moveTo returns when no other node answers for the address.
func (s *layoutSite) moveTo(host string) {
	s.t.Helper()
	s.expect(host, "bin/weir cluster move "+s.vip+" "+host, "is on "+host)
	for other := range s.nodes {
		if other != host {
			s.expect(other, "ip -o address | grep -v ' lo ' | grep -c "+s.vip+"/", "0")
		}
	}
}

func (s *layoutSite) powerOff(host string) {
	s.run(host, "ip link set eth0 down; ip link set eth1 down 2>/dev/null || true")
	s.nodes[host].Kill()
}

func (s *layoutSite) dial(host string) net.Conn {
	conn, err := s.hosts[host].Dial(s.t.Context(), "tcp", net.JoinHostPort(s.vip, "7000"))
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// greet opens a session, and reports whether the server sees a virtual IP.
func (s *layoutSite) greet(host string) (conn net.Conn, virtual bool) {
	conn = s.dial(host)
	return conn, strings.HasSuffix(s.askPeer(conn).String(), "10")
}

// askPeer returns the address that the server of a new connection sees.
func (s *layoutSite) askPeer(conn net.Conn) netip.Addr {
	var peer [16]byte
	_ = conn.SetDeadline(time.Now().Add(soon)) // after an error, the read fails too
	_, _ = conn.Write([]byte{0})
	if _, err := io.ReadFull(conn, peer[:]); err != nil {
		s.t.Fatal(err)
	}
	return netip.AddrFrom16(peer)
}

// openSessions waits until weir has learned what it needs about the server, and then opens sessions that carry data.
func (s *layoutSite) openSessions() {
	clients := s.layout.clients
	if clients == nil {
		clients = []string{"client"}
	}
	weirtest.Eventually(s.t, soon, func() bool {
		all := true
		for range 2 { // one for each address of a dual-stack server
			conn, virtual := s.greet(clients[0])
			_ = conn.Close()
			all = all && virtual
		}
		return all || s.layout.problem != ""
	}, "the server sees the virtual IP")
	for _, host := range clients {
		for range 2 {
			conn, _ := s.greet(host)
			if err := errors.Join(echo(conn, 1, 0), echo(conn, 100_000, 0)); err != nil {
				s.t.Fatal(err)
			}
			s.sessions = append(s.sessions, conn)
		}
	}
}

func (s *layoutSite) awaitProtected(host string, n int) {
	s.t.Helper()
	s.awaitStatus(host, fmt.Sprintf(`(?m)^protected +%d on this node`, n), "No problems")
}

// awaitStatus waits until a node's status matches some regular expressions, in which a space also matches a line break.
func (o *office) awaitStatus(host string, patterns ...string) {
	o.t.Helper()
	weirtest.Await(o.t, soon, func() string {
		out, _ := o.hosts[host].Command(weirtest.Binary(o.t), "status").CombinedOutput() // an error shows in the output
		for _, pattern := range patterns {
			if !regexp.MustCompile(strings.ReplaceAll(pattern, " ", `\s`)).Match(regexp.MustCompile(`\n +`).ReplaceAll(out, []byte(" "))) {
				return fmt.Sprintf("the status of %s lacks %q:\n%s", host, pattern, out)
			}
		}
		return ""
	})
}

// echoDuring keeps every second session busy while an event happens. All sessions must carry data afterward.
func (s *layoutSite) echoDuring(event func()) {
	var clients, started sync.WaitGroup
	defer clients.Wait()
	happened := make(chan struct{})
	defer close(happened)
	for i, conn := range s.sessions {
		started.Add(1)
		markStarted := sync.OnceFunc(started.Done)
		clients.Go(func() {
			if i%2 == 0 {
				markStarted()
				<-happened
			}
			for round, last := 0, false; !last; round++ {
				select {
				case <-happened:
					last = true
				case <-time.After(10 * time.Millisecond):
				}
				markStarted()
				if err := echo(conn, 300_000, byte(round)); err != nil {
					s.t.Errorf("session %d: %v", i, err)
					return
				}
			}
		})
	}
	started.Wait() // each busy session is sending
	event()
}

// echo sends random bytes, and compares the response with them.
func echo(conn net.Conn, size int, seed byte) error {
	sent, received := make([]byte, size), make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(sent) // never fails
	_ = conn.SetDeadline(time.Now().Add(soon))
	go conn.Write(sent) // after an error, the read fails too
	if _, err := io.ReadFull(conn, received); err != nil {
		return err
	}
	if !bytes.Equal(received, sent) {
		return fmt.Errorf("the echo of %d bytes differs", size)
	}
	return nil
}

// TestKeptIPv6ClientsOfPrimary has a pool that lists only the IPv4 address of its dual-stack server. The next process and
// the next owner must attribute the session to that server, or they would close it. pg_hba.conf decides whether the
// server accepts IPv6, and the clients.
func TestKeptIPv6ClientsOfPrimary(t *testing.T) {
	t.Parallel()
	s := &layoutSite{office: newOffice(t, layoutHosts[:4]...), nodes: make(map[string]*weirtest.Process)}
	s.layout.vip = "2001:db8::10"
	db := weirtest.Postgres(s.on("db1"), weirtest.PostgresOptions{Host: "*", Port: 5432})
	db.Query("CREATE ROLE weir LOGIN")
	rules := strings.TrimSpace(db.Query("SHOW hba_file"))
	prepend := func(rule string) {
		weirtest.Run(t, "sed", "-i", "1i host all "+rule, rules)
		db.Query("SELECT pg_reload_conf()")
	}
	prepend("all ::/0 reject")
	s.startNodes("postgres://:5432", "db1")
	psql := weirtest.Tool(t, "psql") + " -XAt -U postgres -h " + s.vip
	const source = "SELECT inet_client_addr();"
	s.expect("client", psql+" -c '"+source+"'", "192.0.2.22")

	prepend("weir ::/0 trust")
	s.expect("lb1", "nsenter --net=/run/netns/"+s.hosts["client"].Name+" "+psql+" -c '"+source+"'; bin/weir status",
		"rejects the logins")
	prepend("all ::/0 trust")
	s.expect("client", psql+" -c '"+source+"'", s.vip)

	ask := converse(t, s.hosts["client"], psql)
	check := func() {
		t.Helper()
		if got := ask(source); got != s.vip {
			t.Fatalf("got %q, want the source %s", got, s.vip)
		}
	}
	check()
	s.awaitProtected("lb1", 1)
	s.moveTo("lb2")
	check()
	s.awaitProtected("lb2", 1)
	s.upgrade("lb2")
	s.expect("lb2", "bin/weir connections", "192.0.2.21:5432")
	check()
}
