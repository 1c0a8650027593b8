//go:build system && !race

// The race detector sees the same program in the other tests.

package clustertest

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// relayPostgres makes a server on loopback reachable at port 5432 of a host.
func relayPostgres(t *testing.T, h *weirtest.Host, server string) {
	t.Helper()
	var ln net.Listener
	h.Do(func() {
		var err error
		if ln, err = net.Listen("tcp", h.Addr.String()+":5432"); err != nil {
			t.Error(err)
		}
	})
	if ln == nil {
		t.FailNow()
	}
	t.Cleanup(func() { ln.Close() })
	go func() {
		for {
			client, err := ln.Accept()
			if err != nil {
				return
			}
			go func() {
				defer client.Close()
				conn, err := net.Dial("tcp", server)
				if err != nil {
					return
				}
				go func() {
					defer conn.Close()
					_, _ = io.Copy(conn, client)
				}()
				_, _ = io.Copy(client, conn)
			}()
		}
	}()
}

// TestPostgresPage runs the pair of docs/guide/get-started.md with a real PostgreSQL, and kills the weir with the address.
func TestPostgresPage(t *testing.T) {
	t.Parallel()
	config := guideBlock(t, "get-started", "yaml weir", "cluster:")

	const password = "only for weir"
	primary := weirtest.Postgres(t, weirtest.PostgresOptions{Auth: "scram-sha-256"})
	primary.Query("CREATE ROLE weir LOGIN PASSWORD '" + password + "' CONNECTION LIMIT 10")
	primary.Query("ALTER ROLE postgres PASSWORD 'admin'")
	primary.Query("CREATE TABLE orders (id serial)")
	replica := weirtest.Postgres(t, weirtest.PostgresOptions{Auth: "scram-sha-256", ReplicaOf: primary})

	network, dir := weirtest.NewNetwork(t), t.TempDir()
	one, two, db1, db2, client := network.Host(), network.Host(), network.Host(), network.Host(), network.Host()
	relayPostgres(t, db1, replica.Addr)
	relayPostgres(t, db2, primary.Addr)
	key, err := exec.Command("openssl", "rand", "-base64", "32").Output()
	if err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string][]byte{"cluster.key": key, "postgres.secret": []byte(password + "\n")} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	here := strings.NewReplacer("192.0.2.10", virtual4, "192.0.2.11", one.Addr.String(), "192.0.2.12", two.Addr.String(),
		"192.0.2.21", db1.Addr.String(), "192.0.2.22", db2.Addr.String(), "/etc/weir", dir)
	var nodes []*balancer
	for i, h := range []*weirtest.Host{one, two} {
		b := &balancer{t: t, name: fmt.Sprintf("lb-%d", i+1), host: h}
		// The hosts of this test share the machine's name and state directory.
		text := strings.Replace(config, "cluster:\n", fmt.Sprintf("cluster:\n  node: %s\n  stateFile: %s/%s.state\n", b.name, dir, b.name), 1)
		b.WeirProcess = h.PrepareWeir(0, here.Replace(text))
		nodes = append(nodes, b)
	}
	startAll(nodes...)
	c := &addressCluster{t: t, client: client, nodes: nodes}
	owner := c.owner(virtual4, nodes...)

	written := 0
	write := func() string {
		cmd := client.Command("psql", fmt.Sprintf("host=%s user=postgres password=admin dbname=postgres connect_timeout=2", virtual4), "-Atc", "INSERT INTO orders DEFAULT VALUES")
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Sprintf("%v: %s", err, out)
		}
		written++
		return ""
	}
	weirtest.Await(t, soon, write)
	owner.Kill()
	killed := time.Now()
	weirtest.Await(t, soon, write)
	t.Logf("PostgreSQL takes writes again %v after the end of %s", time.Since(killed).Round(time.Millisecond), owner.name)
	if got := primary.Query("SELECT count(*) FROM orders"); strings.TrimSpace(got) != fmt.Sprint(written) {
		t.Errorf("%s orders are there, %d were confirmed", got, written)
	}
}
