//go:build system && !race

package clustertest

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestLostAddressReleasesLocks takes the virtual IP from a node whose clients are idle in PostgreSQL transactions. The
// sessions either continue, or release their locks.
func TestLostAddressReleasesLocks(t *testing.T) {
	t.Parallel()
	network, dir := weirtest.NewNetwork(t), t.TempDir()
	c := &addressCluster{t: t, client: network.Host()}
	db := weirtest.Postgres(network.Host().T(t), weirtest.PostgresOptions{})
	for _, name := range []string{"lb-1", "lb-2"} {
		c.nodes = append(c.nodes, &balancer{t: t, name: name, host: network.Host()})
	}
	for _, b := range c.nodes {
		if out, err := b.host.Command("sysctl", "-w", "net.ipv4.ip_forward=1").CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		b.WeirProcess = b.host.PrepareWeir(0, fmt.Sprintf(`
admin: { address: "127.0.0.1:9901" }
engine: { loops: 1 }
entryPoints:
  relay: { address: ":5432" }
  kernel: { address: ":5433", forwarding: kernel, keepClientAddress: false }
tcp:
  routers: { db: { entryPoints: [relay, kernel], rule: "HostSNI(%s)", service: db } }
  services:
    db:
      loadBalancer:
        servers: [ { address: %q } ]
        healthCheck: { type: postgres, role: primary, user: postgres, interval: 500ms, timeout: 5s }
cluster: { name: tier, node: %s, bind: %q, join: [ %q, %q ], keyFile: %q, stateFile: %q, addresses: [ { address: %q } ] }
`, "`*`", db.Addr, b.name, b.gossipAddr(), c.nodes[0].gossipAddr(), c.nodes[1].gossipAddr(),
			keyFile(t, dir, rightKey), dir+"/"+b.name+".state", alone))
	}
	startAll(c.nodes...)
	// withoutLink takes the owner's link away until the other node has the address, or has reset the clients.
	type event func(owner, other *balancer, sessions []*session)
	withoutLink := func(set func(b *balancer, up bool), brief bool) event {
		return func(owner, other *balancer, sessions []*session) {
			set(owner, false)
			c.owner(alone, other)
			for _, s := range sessions {
				if !brief && ping(s) == nil {
					t.Errorf("the session through %v works without its node", s.RemoteAddr())
				}
			}
			set(owner, true)
		}
	}
	cable := func(b *balancer, up bool) { network.SetPort(b.host.Port, up) }
	for _, tt := range []struct {
		name      string
		run       event
		continues bool
	}{
		{"a briefly pulled cable", withoutLink(cable, true), true},
		{"a pulled cable", withoutLink(cable, false), false},
		{"a disabled interface", withoutLink(func(b *balancer, up bool) { b.host.SetLink(up) }, false), false},
		{"a crash", func(owner, other *balancer, _ []*session) {
			owner.Kill()
			c.owner(alone, other)
			owner.Start()
		}, false},
		{"a planned move", func(owner, other *balancer, _ []*session) {
			weirtest.Eventually(t, soon, func() bool {
				status, _ := owner.Post("/api/v1/move", fmt.Sprintf(`{"address": %q, "node": %q}`, alone, other.name))
				return status == http.StatusOK
			}, "the address has moved")
		}, true},
	} {
		owner := c.owner(alone, c.nodes...)
		sessions := []*session{holdLock(t, c.client, 5432), holdLock(t, c.client, 5433)}
		tt.run(owner, c.without(owner)[0], sessions)
		if tt.continues {
			for _, s := range sessions {
				if err := ping(s); err != nil {
					t.Errorf("after %s, the session through %v: %v", tt.name, s.RemoteAddr(), err)
				}
				_ = s.Close()
			}
		}
		began, limit := time.Now(), timeLimit(closeTime, soon)
		weirtest.Await(t, limit, func() string {
			if held := strings.Fields(db.Query("SELECT objid FROM pg_locks WHERE locktype = 'advisory'")); len(held) > 0 {
				return fmt.Sprintf("after %s, the sessions through the ports %v hold their locks, want none", tt.name, held)
			}
			return ""
		})
		t.Logf("the locks are free %v after %s", time.Since(began).Round(time.Millisecond), tt.name)
		for _, s := range sessions {
			_ = s.SetDeadline(began.Add(limit))
			_, err := s.Conn.Read(make([]byte, 1))
			if !tt.continues && !errors.Is(err, syscall.ECONNRESET) && !errors.Is(err, io.EOF) {
				t.Errorf("after %s, the client of %v got %v, want a closed connection", tt.name, s.RemoteAddr(), err)
			}
		}
	}
}

func ping(s *session) error {
	_ = s.SetDeadline(time.Now().Add(soon))
	_, err := askPostgres(s, "Q", "SELECT 1\x00")
	return err
}

// holdLock begins a transaction that holds the advisory lock with the number of the port. It sends no keepalives.
func holdLock(t *testing.T, client *weirtest.Host, port int) *session {
	t.Helper()
	var conn net.Conn
	var err error
	d := net.Dialer{KeepAlive: -1, Timeout: soon}
	client.Do(func() { conn, err = d.Dial("tcp", net.JoinHostPort(alone, fmt.Sprint(port))) })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(soon))
	s := &session{Conn: conn, r: bufio.NewReader(conn)}
	if err := postgresProtocol.login(s); err != nil {
		t.Fatal(err)
	}
	if _, err := askPostgres(s, "Q", fmt.Sprintf("BEGIN; SELECT pg_advisory_xact_lock(%d)\x00", port)); err != nil {
		t.Fatal(err)
	}
	return s
}
