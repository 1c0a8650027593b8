//go:build system && !race

package clustertest

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// patroniSite runs Patroni and the example on three hosts. The client's host has etcd, and PgBouncer as the pool.
type patroniSite struct {
	*layoutSite
	members map[string]*weirtest.PatroniServer
	psql    string // connects through the pool
}

var patroniHosts = []string{"db1", "db2", "db3"}

// TestExamplePatroni keeps transactions open through the death of a node, and through the reboot of each host that
// does not have the primary. The soak test also reboots the primary's host, after a second switchover.
func TestExamplePatroni(t *testing.T) {
	t.Parallel()
	s := startPatroniSite(t)
	s.moveTo("db2")
	s.inTransaction("db2", func() {
		s.run("db2", "ip link set eth0 down")
		s.nodes["db2"].Kill()
	})
	s.run("db2", "ip link set eth0 up")
	s.nodes["db2"].Start()

	s.moveTo("db3")
	s.switchOver("db1", "db3")
	s.expect("db3", "ip -o address show eth0", s.vip+"/")

	s.reboot("db1")
	s.reboot("db2")
	if weirtest.Soak() {
		s.switchOver("db3", "db1")
		s.reboot("db3")
	}
}

func startPatroniSite(t *testing.T) *patroniSite {
	o := newOffice(t, patroniHosts...)
	s := &patroniSite{
		layoutSite: &layoutSite{office: o, vip: "192.0.2.10", nodes: make(map[string]*weirtest.Process)},
		members:    make(map[string]*weirtest.PatroniServer),
	}
	const etcd = "192.0.2.24:2379"
	args := []string{"--listen-client-urls", "http://" + etcd, "--advertise-client-urls", "http://" + etcd, "--unsafe-no-fsync"}
	o.hosts["client"].Start("etcd", args, nil, func(p *weirtest.Process) bool { return strings.Contains(p.Log(), "ready to serve") })
	for i, host := range patroniHosts {
		o.hosts[host].Addr = netip.MustParseAddr(fmt.Sprint("192.0.2.", 21+i))
		s.members[host] = weirtest.Patroni(o.on(host), host, etcd)
	}
	for _, host := range patroniHosts {
		s.nodes[host] = o.startKeeping(host, o.example("patroni"))
	}
	pool := netip.MustParseAddrPort(weirtest.PgBouncer(o.on("client"), s.vip+":5000").Addr)
	s.psql = fmt.Sprintf("%s -XAtq -U postgres -h %s -p %d", weirtest.Tool(t, "psql"), pool.Addr(), pool.Port())
	// inTransaction counts the connections, and PgBouncer can otherwise open one more than its clients need.
	o.expect("client", s.psql+" -d pgbouncer -c 'SET default_pool_size = 3' -c 'SHOW CONFIG'", "default_pool_size|3|")
	o.expect("db1", "bin/weir cluster nodes | grep -c alive", "3")
	s.awaitPrimary("db1")
	o.expect("client", s.psql+" -c 'CREATE TABLE IF NOT EXISTS t (n int)' -c 'SELECT 1'", "1")
	return s
}

func (s *patroniSite) run(host, script string) { weirtest.Run(s.on(host), "sh", "-ec", script) }

func (s *patroniSite) awaitPrimary(host string) {
	s.t.Helper()
	s.expect("client", s.psql+" -c 'SELECT inet_server_addr(), pg_is_in_recovery()'", s.hosts[host].Addr.String()+"|f")
}

func (s *patroniSite) switchOver(from, to string) {
	s.t.Helper()
	// Patroni also promotes a new replica that still waits for its replication slot, and so lacks the table.
	s.expect("client", s.psql+` -c "SELECT state FROM pg_stat_replication WHERE application_name = '`+to+`'"`, "streaming")
	api := s.members[to].API
	s.expect("client", fmt.Sprintf(`curl -s --noproxy '*' %s/switchover -d '{"leader": %q, "candidate": %q}' >/dev/null
		curl -s --noproxy '*' -o /dev/null -w 'status %%{http_code}' %[1]s/primary`, api, from, to), "status 200")
	s.awaitPrimary(to)
	for _, host := range patroniHosts { // a node adopts only connections to a server that passes its own check
		s.expectServers(host, 1, s.hosts[to].Addr.String()+`:5432.*\<up\>`)
	}
}

// reboot gives a host the virtual IP, and then stops and starts both of its services.
func (s *patroniSite) reboot(host string) {
	s.t.Helper()
	s.moveTo(host)
	s.inTransaction(host, func() {
		s.nodes[host].Stop()
		s.members[host].Stop()
	})
	s.members[host].Start()
	s.nodes[host].Start()
}

// inTransaction runs an event between a write and its commit. The pool's connections must all be protected before.
func (s *patroniSite) inTransaction(owner string, event func()) {
	s.t.Helper()
	// A connection that RECONNECT closes while two nodes have it can count as protected for minutes.
	s.awaitStatus(owner, `, 0 copied from other nodes`)
	var sessions []func(string) string
	weirtest.Await(s.t, soon, func() string { // connections from the time of a move are not protected
		s.expect("client", s.psql+" -d pgbouncer -c RECONNECT -c 'SHOW VERSION'", "PgBouncer")
		if got := weirtest.Run(s.on("client"), "sh", "-c", s.psql+" -c 'SELECT inet_client_addr()'"); got != s.vip+"\n" {
			return "the server sees " + got
		}
		return ""
	})
	for range 3 {
		ask := converse(s.t, s.hosts["client"], s.psql)
		ask("BEGIN; INSERT INTO t VALUES (pg_backend_pid()) RETURNING n;")
		sessions = append(sessions, ask)
	}
	s.awaitStatus(owner, `(?m)^protected +3 on this node`)
	event()
	for i, ask := range sessions {
		if got := ask("SELECT count(*) FROM t WHERE n = pg_backend_pid() AND txid_current_if_assigned() > 0; COMMIT;"); got != "1" {
			s.t.Fatalf("transaction %d after the loss of %s: got %q", i, owner, got)
		}
	}
}
