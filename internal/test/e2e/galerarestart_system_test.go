//go:build system && !race

// The race detector sees the same program in TestExampleGalera and TestActiveStandbyInCluster.

package e2e_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// galeraSession is a period in which a session was certainly open: from its first response to the start of its last
// successful statement.
type galeraSession struct {
	client, server string
	from, until    time.Time
}

// galeraClients update one row, each in one session at a time.
type galeraClients struct {
	host     *weirtest.Host
	mu       sync.Mutex
	sessions []*galeraSession
}

// runSession updates the row through a balancer until a statement fails or ctx ends.
func (c *galeraClients) runSession(ctx context.Context, t *testing.T, addr string) {
	host, port, _ := strings.Cut(addr, ":")
	cmd := c.host.Command("mariadb", "--no-defaults", "--skip-reconnect", "-h", host, "-P", port, "-u", "shop", "-NBn")
	in, _ := cmd.StdinPipe() // Start reports a lack of descriptors too
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Error(err)
		return
	}
	defer func() { _ = cmd.Wait() }()
	defer context.AfterFunc(ctx, func() { _ = cmd.Process.Kill() })()
	var session *galeraSession
	for lines := bufio.NewScanner(out); ; time.Sleep(20 * time.Millisecond) {
		began := time.Now()
		_, _ = io.WriteString(in, "UPDATE shop.counter SET n = n + 1; SELECT @@bind_address;\n")
		if !lines.Scan() {
			return
		}
		c.mu.Lock()
		if session == nil {
			session = &galeraSession{client: addr, server: lines.Text(), from: time.Now()}
			c.sessions = append(c.sessions, session)
		}
		session.until = began
		c.mu.Unlock()
	}
}

// awaitWrites waits until a client of each address has written again, and returns the last server.
func (c *galeraClients) awaitWrites(t *testing.T, addrs []string) (server string) {
	t.Helper()
	since := time.Now()
	weirtest.Await(t, soon, func() string {
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, addr := range addrs {
			i := slices.IndexFunc(c.sessions, func(s *galeraSession) bool { return s.client == addr && s.until.After(since) })
			if i < 0 {
				return "no write through " + addr
			}
			server = c.sessions[i].server
		}
		return ""
	})
	return server
}

// TestGaleraRestarts restarts random servers behind two nodes, which relay and forward in the kernel.
func TestGaleraRestarts(t *testing.T) {
	t.Parallel()
	s := newLAN(t, 5)
	servers := startGalera(t, s.servers[:4])
	var nodes []*weirtest.WeirProcess
	var addrs []string
	for i, host := range []*weirtest.Host{s.balancer, s.servers[4]} {
		weirtest.Run(host.T(t), "sysctl", "-w", "net.ipv4.ip_forward=1")
		site := &lan{client: s.client, balancer: host}
		cluster := standbyNodeConfig(t, fmt.Sprint("lb", i), host.Addr.String()+":7946", s.balancer.Addr.String())
		w := site.startExample(t, "galera", `mysql: { address: ":3306" }`, site.listenBothWays("mysql", 0)+cluster,
			"10.0.0.1:3306", servers[0].Addr, "10.0.0.2:3306", servers[1].Addr, "10.0.0.3:3306", servers[2].Addr,
			"passwordFile: galera.password", "user: weir")
		nodes = append(nodes, w)
		for _, name := range []string{"mysql", "mysql-kernel"} {
			addrs = append(addrs, host.Addr.String()+":"+portOf(addressOf(t, w, name)))
		}
	}

	clients := &galeraClients{host: s.client}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	for _, addr := range addrs {
		running.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
				clients.runSession(ctx, t, addr)
			}
		})
	}
	rand := random.New(t)
	active := clients.awaitWrites(t, addrs)
	isActive := func(s *weirtest.MariaDBServer) bool { return strings.HasPrefix(s.Addr, active+":") }
	for restart := range 10 {
		victim := servers[rand.IntN(len(servers))]
		if restart%4 == 0 { // every seed must have failovers
			victim = servers[slices.IndexFunc(servers, isActive)]
		}
		victim.Stop()
		clients.awaitWrites(t, addrs)
		victim.Start()
		for _, w := range nodes {
			weirtest.Eventually(t, soon, func() bool { return lastCheckPassed(w, victim.Addr) }, "the server returns")
		}
		for _, addr := range addrs { // a pool opens further sessions
			brief, stop := context.WithTimeout(ctx, 200*time.Millisecond)
			clients.runSession(brief, t, addr)
			stop()
		}
		active = clients.awaitWrites(t, addrs)
		for _, server := range servers {
			n := strings.TrimSpace(server.Query("SELECT count(*) FROM information_schema.processlist WHERE user = 'shop'"))
			if !isActive(server) && n != "0" {
				t.Fatalf("restart %d: %s has %s sessions, want all on %s", restart, server.Addr, n, active)
			}
		}
	}
	cancel()
	running.Wait()
	for i, a := range clients.sessions {
		for _, b := range clients.sessions[i:] {
			if a.server != b.server && b.from.Before(a.until) {
				t.Errorf("sessions on two servers overlap: %+v and %+v", *a, *b)
			}
		}
	}
	t.Logf("%d sessions, %s updates", len(clients.sessions), strings.TrimSpace(servers[0].Query("SELECT n FROM shop.counter")))
}

// lastCheckPassed ignores flap damping, which keeps a server down for longer after each restart.
func lastCheckPassed(w *weirtest.WeirProcess, addr string) bool {
	type result struct{ Address, LastCheckError string }
	var all []result
	w.JSON("/api/v1/backends", &all)
	return slices.Contains(all, result{Address: addr})
}

// startGalera starts a cluster whose servers can be restarted. The server on the first host only founds the cluster.
func startGalera(t *testing.T, hosts []*weirtest.Host) (servers []*weirtest.MariaDBServer) {
	const port = 4567
	var members []string
	for _, h := range hosts {
		members = append(members, h.Addr.String())
	}
	founder, _ := galeraNodeAt(hosts[0].T(t), members[0], port, "")
	founder.Query("CREATE USER shop@'%'; CREATE DATABASE shop; GRANT ALL ON shop.* TO shop@'%'; " +
		"CREATE TABLE shop.counter (id INT PRIMARY KEY, n INT); INSERT INTO shop.counter VALUES (1, 0)")
	for _, h := range hosts[1:] {
		server, _ := galeraNodeAt(h.T(t), h.Addr.String(), port, strings.Join(members, ","))
		servers = append(servers, server)
	}
	founder.Stop()
	return servers
}
