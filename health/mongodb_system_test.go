//go:build system

package health

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/upstream"
)

// mongod is a server that scripts/container-deps.sh has installed.
type mongod struct {
	*weirtest.Process
	t     *testing.T
	addr  netip.AddrPort
	login mongoLogin
}

func startMongod(t *testing.T, client target, args ...string) *mongod {
	port := fmt.Sprint(weirtest.FreePort(t))
	m := &mongod{t: t, addr: netip.MustParseAddrPort("127.0.0.1:" + port), login: mongoLogin{client}}
	args = append(args, "--port", port, "--bind_ip", "127.0.0.1", "--nounixsocket", "--dbpath", t.TempDir(),
		"--wiredTigerCacheSizeGB", "0.25", "--quiet")
	m.Process = weirtest.Start(t, "/opt/weir-test-deps-mongodb/bin/mongod", args, func() bool {
		return m.run(bsonIntField("ping", 1)) == nil
	})
	t.Cleanup(m.Kill) // a member of a replica set takes 15 seconds to stop
	return m
}

func (m *mongod) run(command ...[]byte) error {
	c, err := m.login.connect(m.t.Context(), m.addr)
	if err != nil {
		return err
	}
	c.start(func() {})
	defer c.close()
	_, err = c.ask(m.t.Context(), mongoCommand(command...))
	return err
}

// TestMongoDBReplicaSet follows a step-down and a crash. No probe is scheduled after the first, so only
// the servers' announcements can reveal the changes.
func TestMongoDBReplicaSet(t *testing.T) {
	t.Parallel()
	var servers []*mongod
	var members [][]byte
	for i := range 3 {
		m := startMongod(t, target{}, "--replSet", "orders", "--oplogSize", "16")
		servers = append(servers, m)
		member := encodeBSON(bsonIntField("_id", int64(i)), bsonTextField("host", m.addr.String()))
		members = append(members, bsonField(bsonObject, fmt.Sprint(i), member))
	}
	check(t, probe(t, newProber(t, "mongodb", Params{}), servers[0].addr.String()), "neither a primary nor a secondary")

	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	checkers := make(map[Role][]*Checker)
	sessions := new(Sessions)
	for _, role := range []Role{Primary, Replica} {
		p := newProber(t, "mongodb", Params{Role: RoleCheck{Want: role, MaxLag: time.Hour, Sessions: sessions}})
		for _, m := range servers {
			b := upstream.NewBackend("db", upstream.Endpoint{Addr: m.addr})
			c := NewChecker(b, Options{Prober: p, Interval: time.Hour, Timeout: time.Hour}, func(Transition) {})
			checkers[role] = append(checkers[role], c)
			running.Go(func() { c.Run(t.Context()) })
		}
	}
	expect := func(role Role, want string) {
		t.Helper()
		weirtest.Await(t, time.Minute, func() string {
			var got string
			var causes []error
			for i, c := range checkers[role] {
				causes = append(causes, c.Status().Err)
				// A lost session causes a probe at once, but only scheduled probes mark a dead server as down.
				if status := c.Status(); status.Health == upstream.Up && status.Err == nil {
					got += fmt.Sprint(i)
				}
			}
			if got == want {
				return ""
			}
			return fmt.Sprintf("servers with the role %s: got %q, want %q: %v", role, got, want, causes)
		})
	}
	// Only a member with the latest data can win, so several may have to try.
	elect := func(candidates string) (winner *mongod, others string) {
		t.Helper()
		var name string
		weirtest.Await(t, time.Minute, func() string {
			var err error
			for _, digit := range candidates {
				winner, name = servers[digit-'0'], string(digit)
				if err = winner.run(bsonIntField("replSetStepUp", 1)); err == nil {
					return ""
				}
			}
			return fmt.Sprintf("none of %s wins an election: %v", candidates, err)
		})
		expect(Primary, name)
		return winner, strings.Replace("012", name, "", 1)
	}

	settings := encodeBSON(bsonIntField("electionTimeoutMillis", 3_600_000), // only the test starts elections
		bsonIntField("heartbeatIntervalMillis", 200), bsonIntField("catchUpTimeoutMillis", 0),
		bsonIntField("catchUpTakeoverDelayMillis", -1))
	check(t, servers[0].run(bsonField(bsonObject, "replSetInitiate", encodeBSON(bsonTextField("_id", "orders"),
		bsonField(bsonArray, "members", encodeBSON(members...)), bsonField(bsonObject, "settings", settings)))), "")
	_, secondaries := elect("0")
	expect(Replica, secondaries)
	second, secondaries := elect(secondaries)
	expect(Replica, secondaries)
	if st := standingOf(t, "mongodb", Login{}, second.addr.String()); st.lineage.Timeline < 2 || st.position == 0 {
		t.Errorf("got %+v, want a position, and a term of at least 2", st)
	}
	ours := standingOf(t, "mongodb", Login{}, servers[0].addr.String()).identity
	second.Kill()
	expect(Primary, "")
	elect(secondaries)
	second.Start()
	awaitStanding(t, "mongodb", Login{}, second.addr.String(), "the identity survives a restart",
		func(st standing) bool { return ours != 0 && st.identity == ours })

	// A new set has another identity despite its name, and shows it without a login.
	key := filepath.Join(t.TempDir(), "key")
	check(t, os.WriteFile(key, []byte("sharedsecret"), 0o600), "")
	other := startMongod(t, target{}, "--replSet", "orders", "--oplogSize", "16", "--keyFile", key)
	check(t, other.run(bsonField(bsonObject, "replSetInitiate", encodeBSON())), "")
	awaitStanding(t, "mongodb", Login{}, other.addr.String(), "it is the primary", func(st standing) bool { return st.role == Primary })
	check(t, other.run(bsonTextField("createUser", "admin"), bsonTextField("pwd", "secret"), bsonField(bsonArray, "roles", encodeBSON())), "")
	if got := standingOf(t, "mongodb", Login{}, other.addr.String()).identity; got == 0 || got == ours {
		t.Errorf("a new replica set has the identity %d, and the first has %d", got, ours)
	}
}

// The check needs no account, and its session keeps a server up that admits no further connection.
func TestMongoDBWithTLSAndConnectionLimit(t *testing.T) {
	t.Parallel()
	ca := weirtest.CA(t)
	client := &TLS{ServerName: "db.test", RootCAs: ca.Pool(), Certificates: []tls.Certificate{ca.Client("weir").TLS}}
	m := startMongod(t, target{tls: client.config()}, "--auth", "--maxConns", "8",
		"--tlsMode", "requireTLS", "--tlsCAFile", ca.File, "--tlsCertificateKeyFile", ca.Server("db.test").BothFile)
	check(t, probe(t, newProber(t, "mongodb", Params{}), m.addr.String()), "check its TLS settings")
	p := newProber(t, "mongodb", Params{TLS: client}).(*queryProber)
	defer p.follow(m.addr, nil)()
	check(t, probe(t, p, m.addr.String()), "")
	if err := fill(t, m.login, m.addr); !errors.Is(err, errDropped) {
		t.Fatalf("got %v, want %v", err, errDropped)
	}
	p.sessions.open[0].renewAt = time.Time{}
	check(t, probe(t, p, m.addr.String()), "")
}
