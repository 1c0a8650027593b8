//go:build system && !race

package clustertest

import (
	"bufio"
	"context"
	"crypto/sha1"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// keepingPair is two nodes with keepConnections, whose addresses alone and virtual6 move together.
type keepingPair struct {
	*addressCluster
	network   *weirtest.Network
	server    *weirtest.Host
	processes map[*balancer]*weirtest.UpgradableWeir
}

const keptServer6 = "2001:db8:99::1"

func newKeepingPair(t *testing.T) *keepingPair {
	weirtest.PrivateBPFFS(t)
	network := weirtest.NewNetwork(t)
	c := &keepingPair{&addressCluster{t: t, client: network.Host()}, network, network.Host(), map[*balancer]*weirtest.UpgradableWeir{}}
	c.nodes = []*balancer{{t: t, name: "lb-1", host: network.Host()}, {t: t, name: "lb-2", host: network.Host()}}
	for i, h := range append([]*weirtest.Host{c.server, c.client}, hosts(c.nodes)...) {
		weirtest.Run(h.T(t), "ip", "address", "add", fmt.Sprintf("2001:db8:99::%d/64", i+1), "dev", "eth0", "nodad")
	}
	return c
}

// start forwards some ports to the server, over both IP versions. keys are added to each entry of listen.
func (c *keepingPair) start(keys string, ports ...string) (owner, standby *balancer) {
	listen, dir := "", c.t.TempDir()
	for _, port := range ports {
		for i, path := range [][2]string{{alone, c.server.Addr.String()}, {virtual6, keptServer6}} {
			listen += fmt.Sprintf("  s%s-%d: {address: %q, servers: [%q], keepConnections: true, %s}\n",
				port, i, net.JoinHostPort(path[0], port), net.JoinHostPort(path[1], port), keys)
		}
	}
	for _, b := range c.nodes {
		c.processes[b] = b.host.WeirToUpgrade(fmt.Sprintf(`
engine: { loops: 2 }
cluster: { node: %s, bind: %q, join: [%q], keyFile: %q, addresses: [{address: %q, with: %q}] }
listen:
%s`, b.name, b.gossipAddr(), c.nodes[0].gossipAddr(), keyFile(c.t, dir, rightKey), alone, virtual6, listen))
		b.WeirProcess = c.processes[b].WeirProcess
	}
	owner = c.owner(alone, c.nodes...)
	return owner, c.without(owner)[0]
}

// awaitKept waits until the owner has all connections, and the standby has only their copies.
func (c *keepingPair) awaitKept(n int, meanwhile func()) (owner, standby *balancer) {
	c.t.Helper()
	weirtest.Await(c.t, soon, func() string {
		meanwhile()
		owner = c.owner(alone, c.nodes...)
		standby = c.without(owner)[0]
		var a, b struct {
			Kept struct{ Protected, Unconfirmed, Local, Copies int } `json:"keptConnections"`
		}
		owner.JSON("/api/v1/status", &a)
		standby.JSON("/api/v1/status", &b)
		if a.Kept.Protected == n && b.Kept.Copies == n && b.Kept.Protected+b.Kept.Unconfirmed == 0 {
			return ""
		}
		return fmt.Sprintf("want %d connections; the owner has %+v, and the standby %+v", n, a.Kept, b.Kept)
	})
	return owner, standby
}

func (c *keepingPair) moveTo(b *balancer) {
	weirtest.Eventually(c.t, soon, func() bool {
		status, _ := b.Post("/api/v1/move", fmt.Sprintf(`{"address": %q, "node": %q}`, alone, b.name))
		return status == http.StatusOK
	}, "the address has moved")
}

// converse starts a client program, and returns a function that sends it a line and returns the line of its response.
func converse(t *testing.T, client *weirtest.Host, command string) (ask func(string) string) {
	cmd := client.Command("sh", "-c", "exec "+command+" 2>&1")
	in, _ := cmd.StdinPipe() // these fail only after Start
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	kill, lines := func() { _ = cmd.Process.Kill() }, bufio.NewReader(out)
	t.Cleanup(func() { kill(); _ = cmd.Wait() })
	return func(line string) string {
		defer time.AfterFunc(soon, kill).Stop()
		_, _ = io.WriteString(in, line+"\n") // after an error, the read fails too
		response, _ := lines.ReadString('\n')
		return strings.TrimSpace(response)
	}
}

// TestKeptSessions has real servers compute checksums of uploads, in sessions whose state a reconnection would lose.
func TestKeptSessions(t *testing.T) {
	t.Parallel()
	c, dir := newKeepingPair(t), t.TempDir()
	logs := func(text string) func(*weirtest.Process) bool {
		return func(p *weirtest.Process) bool { return strings.Contains(p.Log(), text) }
	}
	weirtest.MariaDB(c.server.T(t), weirtest.MariaDBOptions{Port: 3306, Flags: []string{"--bind-address=*"}})
	c.server.Start("redis-server", []string{"--protected-mode", "no", "--save", ""}, nil, logs("Ready to accept"))
	const sshServer = `cd "$0"; dropbearkey -t ed25519 -f host; ssh-keygen -q -t ed25519 -N '' -f id
mount -t tmpfs -o mode=700 home ~root; install -D -m 600 id.pub ~root/.ssh/authorized_keys
exec dropbear -F -E -s -r host -P pid`
	c.server.Start("unshare", []string{"--mount", "sh", "-ec", sshServer, dir}, nil, logs("Not backgrounding"))
	c.start("healthCheck: false", "22", "3306", "6379")

	var sums []func(data string) string
	for _, address := range []string{alone, virtual6} {
		maria := converse(t, c.client, "mariadb --no-defaults --skip-reconnect --skip-ssl -nN -u root -h "+address)
		redis := converse(t, c.client, "redis-cli -h "+address)
		ssh := converse(t, c.client, "ssh -q -F none -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -i "+dir+"/id root@"+
			address+` 'while :; do head -n 1 | tr -d "\n" | sha1sum | cut -c -40 || exit; done'`)
		maria("BEGIN; SELECT 1;")
		id := redis("CLIENT ID")
		sums = append(sums, ssh,
			func(data string) string {
				return maria("SELECT SHA1('" + data + "') FROM DUAL WHERE @@in_transaction;")
			},
			func(data string) string {
				if redis("CLIENT ID") != id {
					return "another connection"
				}
				return redis("EVAL 'return redis.sha1hex(ARGV[1])' 0 " + data)
			})
	}
	check := func(data string) {
		t.Helper()
		for i, sum := range sums {
			if got, want := sum(data), fmt.Sprintf("%x", sha1.Sum([]byte(data))); got != want {
				t.Fatalf("session %d: got %.200q, want %s", i, got, want)
			}
		}
	}
	ping, bulk := func() { check("ping") }, strings.Repeat("0123456789", 100_000)

	owner, standby := c.awaitKept(len(sums), ping)
	check(bulk)
	cutOff(c.network, owner)
	check(bulk)
	c.owner(alone, standby)
	c.network.Filter("")

	_, standby = c.awaitKept(len(sums), ping)
	c.moveTo(standby)
	check(bulk)
	for _, p := range c.processes {
		before := p.Serving()
		p.Signal(syscall.SIGUSR2)
		p.AwaitServing(before)
	}

	owner, standby = c.awaitKept(len(sums), ping)
	pid := c.processes[owner].Serving()
	owner.host.SetLink(false)
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	check(bulk)
	if _, list := standby.Get("/api/v1/connections"); !strings.Contains(list, "s3306-1") {
		t.Errorf("the new owner lists %s", list)
	}
	weirtest.Eventually(t, soon, func() bool {
		_, events := standby.Get("/api/v1/events")
		return strings.Contains(events, " connections kept")
	}, "the event of the takeover counts the connections")
}

// TestKeptAndRelayedConnections moves an address with both kinds, and then closes them.
func TestKeptAndRelayedConnections(t *testing.T) {
	t.Parallel()
	c := newKeepingPair(t)
	c.server.Serve(frontPort, weirtest.WhoWhenAsked("b1"))
	c.start("healthCheck: false", fmt.Sprint(frontPort))
	var open []net.Conn
	connect := func() {
		for _, sack := range []string{"1", "0"} {
			weirtest.Run(c.client.T(t), "sysctl", "-qw", "net.ipv4.tcp_sack="+sack)
			conn, err := c.open(alone, soon)
			if err != nil {
				t.Fatal(err)
			}
			context.AfterFunc(t.Context(), func() { _ = conn.Close() })
			open = append(open, conn)
		}
	}
	check := func() {
		for i, conn := range open {
			if err := request(conn, soon); err != nil {
				t.Fatalf("connection %d: %v", i, err)
			}
		}
	}
	for kept := 1; kept <= 2; kept++ {
		connect()
		_, standby := c.awaitKept(kept, check)
		c.moveTo(standby)
	}
	c.awaitKept(2, check)
	for _, conn := range open {
		_ = conn.Close()
	}
	owner, _ := c.awaitKept(0, func() {})
	c.keepDeferred(owner)
}

// keepDeferred upgrades and stops the owner just after it has deferred the offload of a connection, which then idles.
func (c *keepingPair) keepDeferred(owner *balancer) {
	open := func() net.Conn {
		conn, err := c.open(alone, soon)
		if err != nil {
			c.t.Fatal(err)
		}
		return conn
	}
	weirtest.Run(c.client.T(c.t), "sysctl", "-qw", "net.ipv4.tcp_sack=1")
	var kept []net.Conn
	p := c.processes[owner]
	for _, signal := range []syscall.Signal{syscall.SIGUSR2, syscall.SIGTERM} {
		pid := p.Serving()
		for range 300 {
			_ = open().Close()
		}
		conn := open()
		defer conn.Close()
		kept = append(kept, conn)
		if err := syscall.Kill(pid, signal); err != nil {
			c.t.Fatal(err)
		}
		if signal == syscall.SIGUSR2 {
			p.AwaitServing(pid)
			c.awaitKept(1, func() {})
		}
	}
	weirtest.Await(c.t, soon, func() string {
		var next struct {
			Kept struct{ Protected, Unconfirmed int } `json:"keptConnections"`
		}
		c.without(owner)[0].JSON("/api/v1/status", &next)
		if next.Kept.Protected+next.Kept.Unconfirmed == len(kept) {
			return ""
		}
		return fmt.Sprintf("the next owner has %+v", next.Kept)
	})
	for i, conn := range kept {
		if err := request(conn, soon); err != nil {
			c.t.Errorf("deferred connection %d: %v", i, err)
		}
	}
}

// The former owner drops a connection that the new owner has adopted and closed before any message could list it.
func TestKeptConnectionEndsBeforeItIsCopiedBack(t *testing.T) {
	t.Parallel()
	c := newKeepingPair(t)
	c.server.Serve(frontPort, weirtest.WhoWhenAsked("b1"))
	c.start("healthCheck: false", fmt.Sprint(frontPort))
	conn, err := c.open(alone, soon)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	check := func() {
		if err := request(conn, soon); err != nil {
			t.Fatal(err)
		}
	}
	former, next := c.awaitKept(1, check)
	awaitCount := func(b *balancer, want int) {
		t.Helper()
		weirtest.Eventually(t, soon, func() bool {
			var status struct {
				Kept struct{ Protected, Unconfirmed int } `json:"keptConnections"`
			}
			b.JSON("/api/v1/status", &status)
			return status.Kept.Protected+status.Kept.Unconfirmed == want
		}, fmt.Sprintf("%s has %d connections", b.name, want))
	}

	heal := loseMessages(next, former)
	c.moveTo(next)
	awaitCount(next, 1)
	check()
	_ = conn.Close()
	awaitCount(next, 0)
	awaitCount(former, 1)
	heal()
	awaitCount(former, 0)
}

// A draining node still has the virtual IP, so a server on it cannot respond to a new connection from that address.
func TestKeepConnectionsWithServerOnDrainingNode(t *testing.T) {
	t.Parallel()
	c := newKeepingPair(t)
	c.server = new(*c.nodes[0].host)
	c.server.Addr = netip.MustParseAddr("10.99.0.77")
	weirtest.Run(c.server.T(t), "ip", "address", "add", "10.99.0.77/24", "dev", "eth0")
	c.server.Serve(frontPort, weirtest.WhoWhenAsked("b1"))
	c.start("healthCheck: false", fmt.Sprint(frontPort))
	moveTo := func(b *balancer) {
		c.moveTo(b)
		c.awaitHolders(1)
	}
	openAfterMoveTo := func(b *balancer) {
		moveTo(b)
		conn, err := c.open(alone, soon)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
	}
	weirtest.Run(c.client.T(t), "sysctl", "-qw", "net.ipv4.tcp_sack=0")
	openAfterMoveTo(c.nodes[0]) // without SACK, the connection is relayed and keeps its node draining
	weirtest.Run(c.client.T(t), "sysctl", "-qw", "net.ipv4.tcp_sack=1")

	moveTo(c.nodes[1])
	weirtest.Eventually(t, soon, func() bool {
		conn, err := c.open(alone, time.Second)
		if err == nil {
			_ = conn.Close()
		}
		return err == nil
	}, "the second node knows the first node's addresses")
	moveTo(c.nodes[0])

	openAfterMoveTo(c.nodes[1])
	c.awaitProblem(c.nodes[1], "unprotected", true)
	if _, status := c.nodes[1].Get("/api/v1/status"); !strings.Contains(status, "a server runs on a node") {
		t.Errorf("the status lacks the cause: %s", status)
	}
}

func TestKeepConnectionsWithServerOnOtherInterface(t *testing.T) {
	t.Parallel()
	c := newKeepingPair(t)
	for i, h := range append([]*weirtest.Host{c.server}, hosts(c.nodes)...) {
		c.network.Connect(h, "eth1")
		weirtest.Run(h.T(t), "ip", "address", "add", fmt.Sprintf("198.51.100.%d/24", i+1), "dev", "eth1")
		weirtest.Run(h.T(t), "ip", "link", "set", "eth1", "up")
		weirtest.Run(h.T(t), "sysctl", "-qw", "net.ipv4.conf.eth1.arp_ignore=1", "net.ipv4.conf.eth0.arp_ignore=1")
	}
	c.server.SetLink(false)
	c.server.Addr = netip.MustParseAddr("198.51.100.1")
	c.serveUnprotected("the interface toward a server has no virtual IP")
}

// serveUnprotected checks that each owner serves new clients, and does not count them as protected.
func (c *keepingPair) serveUnprotected(cause string) {
	c.server.Serve(frontPort, weirtest.WhoWhenAsked("b1"))
	c.start("healthCheck: false", fmt.Sprint(frontPort))
	for range 3 {
		conn, err := c.open(alone, soon)
		if err != nil {
			c.t.Fatal(err)
		}
		c.t.Cleanup(func() { _ = conn.Close() })
		if err := request(conn, soon); err != nil {
			c.t.Fatal(err)
		}
		owner, standby := c.awaitKept(0, func() {})
		c.awaitProblem(owner, "unprotected", true)
		c.moveTo(standby)
	}
	if _, status := c.nodes[1].Get("/api/v1/status"); !strings.Contains(status, cause) {
		c.t.Errorf("the status lacks %q: %s", cause, status)
	}
}

// The owner's own client is never protected, which is not a fault of the setup.
func TestUnprotectedEndsWithItsConnections(t *testing.T) {
	t.Parallel()
	c := newKeepingPair(t)
	c.server.Serve(frontPort, weirtest.WhoWhenAsked("b1"))
	owner, _ := c.start("healthCheck: false", fmt.Sprint(frontPort))
	weirtest.Run(c.client.T(t), "sysctl", "-qw", "net.ipv4.tcp_sack=0")
	var conns []net.Conn
	for _, c.client = range []*weirtest.Host{c.client, owner.host} {
		conn, err := c.open(alone, soon)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		conns = append(conns, conn)
	}
	c.awaitProblem(owner, "unprotected", true)
	_ = conns[0].Close()
	c.awaitProblem(owner, "unprotected", false)
}

// awaitProblem waits until a node lists a problem, or no longer lists it.
func (c *keepingPair) awaitProblem(b *balancer, code string, listed bool) {
	c.t.Helper()
	weirtest.Await(c.t, soon, func() string {
		if _, status := b.Get("/api/v1/status"); strings.Contains(status, `"`+code+`"`) != listed {
			return fmt.Sprintf("want %s listed: %v; status: %s", code, listed, status)
		}
		return ""
	})
}

// Only a login resets MariaDB's count of aborted handshakes, which it keeps for each address.
func TestFrequentMySQLLoginsFromVirtualIP(t *testing.T) {
	t.Parallel()
	c := newKeepingPair(t)
	db := weirtest.MariaDB(c.server.T(t), weirtest.MariaDBOptions{
		Bind: "0.0.0.0", Port: 3306, Flags: []string{"--general-log", "--log-output=TABLE", "--skip-name-resolve"},
	})
	c.start("healthCheck: {type: mysql, role: primary}", "3306")
	weirtest.Eventually(t, soon, func() bool {
		return strings.TrimSpace(db.Query(`SELECT COUNT(*) >= 3 FROM mysql.general_log WHERE command_type = 'Connect'
			AND argument LIKE 'weir@`+alone+` %' AND event_time > NOW(6) - INTERVAL 4 SECOND`)) == "1"
	}, "three logins from the virtual IP within 4 s")
}

// A server that was unreachable during a move has an outdated neighbor entry for the virtual IP.
func TestStaleNeighborIsNoRejection(t *testing.T) {
	t.Parallel()
	c := newKeepingPair(t)
	var listener net.Listener
	var err error
	c.server.Do(func() { listener, err = net.Listen("tcp", ":6000") })
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	var probes atomic.Int32
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			if strings.HasPrefix(conn.RemoteAddr().String(), alone+":") {
				probes.Add(1)
			}
			conn.Close()
		}
	}()
	server := c.server.T(t)
	weirtest.Run(server, "sysctl", "-q", "net.ipv4.neigh.eth0.base_reachable_time_ms=3600000")
	owner, _ := c.start("healthCheck: {type: tcp}", "6000")
	for n := int32(0); n < 4; n = probes.Load() { // the announcements of a new owner correct the first entries
		weirtest.Eventually(t, soon, func() bool {
			if _, status := owner.Get("/api/v1/status"); strings.Contains(status, "vip-rejected") {
				t.Fatalf("status: %s", status)
			}
			return probes.Load() > n
		}, "a probe from the virtual IP arrives")
		weirtest.Run(server, "ip", "neighbor", "replace", alone, "lladdr", "02:00:00:00:00:99", "nud", "reachable", "dev", "eth0")
	}
}

// With the role replica, the only server is a healthy server that gets no clients yet.
func TestServerRejectsVirtualIP(t *testing.T) {
	t.Parallel()
	for _, role := range []string{"primary", "replica"} {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			c := newKeepingPair(t)
			db := weirtest.Postgres(c.server.T(t), weirtest.PostgresOptions{Host: "0.0.0.0", Port: 5432})
			admit := func(method string) {
				weirtest.Run(t, "sed", "-i", "1i host all all "+alone+"/32 "+method, strings.TrimSpace(db.Query("SHOW hba_file")))
				db.Query("SELECT pg_reload_conf()")
			}
			owner, _ := c.start("healthCheck: {type: postgres, user: postgres, role: "+role+"}", "5432")
			for _, method := range []string{"reject", "trust", "reject"} {
				admit(method)
				c.awaitProblem(owner, "vip-rejected", method == "reject")
				if role == "replica" {
					continue
				}
				want := map[string]string{"reject": owner.host.Addr.String(), "trust": alone}[method]
				psql := converse(t, c.client, weirtest.Tool(t, "psql")+" -XAt -U postgres -h "+alone)
				if got := psql("SELECT inet_client_addr();"); got != want {
					t.Errorf("%s: the server sees %q, want %s", method, got, want)
				}
			}
		})
	}
}
