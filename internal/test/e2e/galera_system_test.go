//go:build system

package e2e_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// galeraNode starts a node of a MariaDB Galera Cluster. members has the addresses of the others' group communication; the first node
// has none. It returns its own.
func galeraNode(t testing.TB, host, members string) (node *weirtest.MariaDBServer, member string) {
	t.Helper()
	return galeraNodeAt(t, host, weirtest.FreePorts(t, 3), members)
}

// galeraNodeAt is galeraNode with the first of the three ports that the node uses for replication.
func galeraNodeAt(t testing.TB, host string, ports int, members string) (node *weirtest.MariaDBServer, member string) {
	t.Helper()
	member = fmt.Sprintf("%s:%d", host, ports)
	node = weirtest.MariaDB(t, weirtest.MariaDBOptions{Bind: host, Joins: members != "", Settings: map[string]string{
		"wsrep-on": "ON", "wsrep-provider": "/usr/lib/galera/libgalera_smm.so", "wsrep-cluster-name": "weir",
		"wsrep-cluster-address": "gcomm://" + members, "wsrep-node-address": host, "wsrep-sst-method": "rsync",
		"wsrep-sst-receive-address": fmt.Sprintf("%s:%d", host, ports+1),
		"wsrep-provider-options": fmt.Sprintf("gmcast.listen_addr=tcp://%s;ist.recv_addr=%s:%d;gcache.size=8M;evs.keepalive_period=PT0.3S;evs.suspect_timeout=PT4S;evs.inactive_timeout=PT12S",
			member, host, ports+2),
		"binlog-format": "ROW", "innodb-autoinc-lock-mode": "2",
	}})
	// A node accepts connections before it has joined, and aborts if its donor stops in between.
	synced := func() bool {
		return strings.Contains(node.Query("SHOW STATUS LIKE 'wsrep_local_state_comment'"), "Synced")
	}
	weirtest.Eventually(t, soon, synced, "the Galera node is synced")
	return node, member
}

// TestExampleGalera writes through weir to a cluster that loses one node after the other. What is left after a crash is no cluster, until it
// is told that it is. `make soak` has a third node.
func TestExampleGalera(t *testing.T) {
	t.Parallel()
	s := newLAN(t, 3)
	first, member := galeraNode(s.servers[0].T(t), s.servers[0].Addr.String(), "")
	first.Query("CREATE USER probe@'%' IDENTIFIED BY 'tell me'; CREATE USER shop@'%'; CREATE DATABASE shop; GRANT ALL ON shop.* TO shop@'%'; CREATE TABLE shop.items (n INT PRIMARY KEY)")
	second, _ := galeraNode(s.servers[1].T(t), s.servers[1].Addr.String(), member)
	thirdAddr, last := weirtest.Refused(t), second
	if weirtest.Soak() {
		last, _ = galeraNode(s.servers[2].T(t), s.servers[2].Addr.String(), member)
		thirdAddr = last.Addr
	}
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("tell me\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	w := s.startExample(t, "galera", `mysql: { address: ":3306" }`, s.listenBothWays("mysql", 0), "10.0.0.1:3306", first.Addr, "10.0.0.2:3306", second.Addr, "10.0.0.3:3306", thirdAddr,
		"passwordFile: galera.password", "user: probe, passwordFile: "+password)
	written := 0
	write := func(node *weirtest.MariaDBServer) {
		t.Helper()
		for _, entrypoint := range []string{"mysql", "mysql-kernel"} {
			written++
			if entrypoint == "mysql-kernel" {
				weirtest.Await(t, soon, func() string {
					if all := s.forwarded(t, entrypoint); len(all) != 1 || all[0] != node.Addr {
						return fmt.Sprintf("the kernel forwards to %v, not to %s", all, node.Addr)
					}
					return ""
				})
			}
			got := weirtest.Run(s.client.T(t), "mariadb", "--no-defaults", "--protocol=TCP", "-h", s.balancer.Addr.String(), "-P", portOf(addressOf(t, w, entrypoint)), "-u", "shop", "-N", "-B", "-e",
				fmt.Sprintf("INSERT INTO shop.items VALUES (%d); SELECT @@bind_address", written))
			if host, _, _ := strings.Cut(node.Addr, ":"); strings.TrimSpace(got) != host {
				t.Errorf("write %d through %s goes to %s, want %s", written, entrypoint, got, host)
			}
		}
	}
	write(first)
	awaitHealth(t, w, last.Addr, "up")
	first.Query("SET GLOBAL wsrep_reject_queries = ALL") // maintenance
	awaitHealth(t, w, first.Addr, "down")
	write(second)
	first.Query("SET GLOBAL wsrep_reject_queries = NONE")
	awaitHealth(t, w, first.Addr, "up")
	write(second)
	if status, body := w.Post("/api/v1/primary", fmt.Sprintf(`{"service": "galera", "backend": %q}`, first.Addr)); status != 200 {
		t.Fatalf("primary: got %d %s, want 200", status, body)
	}
	write(first)
	if last == second {
		first.Kill()
	} else {
		first.Stop() // says goodbye, so the others go on
		write(second)
		second.Kill()
	}
	awaitHealth(t, w, last.Addr, "down")
	last.Query("SET GLOBAL wsrep_provider_options = 'pc.bootstrap=1'")
	write(last)
	if got := strings.TrimSpace(last.Query("SELECT count(*) FROM shop.items")); got != fmt.Sprint(written) {
		t.Errorf("the last node has %s of %d rows", got, written)
	}
}
