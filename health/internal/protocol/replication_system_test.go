//go:build system

package protocol

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/health/internal/election"
	"github.com/weirlb/weir/health/internal/failure"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// standingOf returns what a server reports in a new session.
func standingOf(t *testing.T, kind string, l Login, addr string) election.Standing {
	t.Helper()
	p := newProber(t, kind, Params{Login: l, Role: RoleCheck{Want: failure.Primary}}).(roleProber)
	s := p.sessions.use(netip.MustParseAddrPort(addr), p.login, nil)
	defer p.sessions.leave(s, nil)
	st, err := s.standing(t.Context(), time.Time{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return st
}

// awaitStanding waits until what a server reports meets a condition.
func awaitStanding(t *testing.T, kind string, l Login, addr, what string, cond func(election.Standing) bool) (st election.Standing) {
	t.Helper()
	weirtest.Eventually(t, time.Minute, func() bool { st = standingOf(t, kind, l, addr); return cond(st) }, what)
	return st
}

func TestMariaDBReplication(t *testing.T) {
	t.Parallel()
	start := func(id string) *weirtest.MariaDBServer {
		s := weirtest.MariaDB(t, weirtest.MariaDBOptions{Flags: []string{"--log-bin=log", "--server-id=" + id, "--skip-name-resolve"}})
		s.Query("SET sql_log_bin = 0; CREATE USER plain")
		return s
	}
	follow := func(s, source *weirtest.MariaDBServer, connection string) {
		host, port, _ := net.SplitHostPort(source.Addr)
		at := strings.Fields(source.Query("SHOW MASTER STATUS"))
		s.Query(fmt.Sprintf("CHANGE MASTER %s TO master_host='%s', master_port=%s, master_user='weir', master_log_file='%s', master_log_pos=%s; "+
			"START SLAVE %[1]s", connection, host, port, at[0], at[1]))
	}
	a, b := start("1"), start("2")
	expect := func(primary, other *weirtest.MariaDBServer, want string) {
		t.Helper()
		for _, user := range []string{"weir", "plain"} {
			p := newProber(t, "mysql", Params{Login: Login{User: user}, Role: RoleCheck{Want: failure.Primary}})
			weirtest.Eventually(t, time.Minute, func() bool {
				return strings.Contains(fmt.Sprint(probe(t, p, other.Addr)), want) && probe(t, p, primary.Addr) == nil
			}, "user "+user+" finds the primary")
		}
	}
	follow(b, a, "'named'")
	expect(a, b, "although read_only is off")
	b.Query("SET GLOBAL read_only = ON")
	follow(a, b, "")
	awaitStanding(t, "mysql", Login{}, a.Addr, "replication is circular", func(st election.Standing) bool { return st.Link == election.LinkUp })
	expect(a, b, "is a replica")

	b.Kill()
	for _, user := range []string{"weir", "plain"} {
		st := awaitStanding(t, "mysql", Login{User: user}, a.Addr, "the link is down", func(st election.Standing) bool { return st.Link != election.LinkUp })
		if !st.Replicates || (user == "weir" && st.Stalled == nil) {
			t.Errorf("user %s, without the source: %+v", user, st)
		}
	}
	a.Query("STOP SLAVE")
	if st := standingOf(t, "mysql", Login{}, a.Addr); st.Replicates {
		t.Errorf("after STOP SLAVE: %+v", st)
	}
}

func TestRedisLineage(t *testing.T) {
	t.Parallel()
	first := weirtest.Redis(t, weirtest.RedisOptions{Args: []string{"--repl-diskless-sync-delay", "0"}})
	second := weirtest.Redis(t, weirtest.RedisOptions{})
	cli := func(addr string, command ...string) {
		host, port, _ := net.SplitHostPort(addr)
		weirtest.Run(t, "redis-cli", append([]string{"-h", host, "-p", port}, command...)...)
	}
	host, port, _ := net.SplitHostPort(first.Addr)
	cli(second.Addr, "REPLICAOF", host, port)
	awaitStanding(t, "redis", Login{}, second.Addr, "the link is up", func(st election.Standing) bool { return st.Link == election.LinkUp })
	cli(first.Addr, "SET", "k", "v")
	master := standingOf(t, "redis", Login{}, first.Addr)
	awaitStanding(t, "redis", Login{}, second.Addr, "the write arrives", func(st election.Standing) bool { return st.Position >= master.Position })
	cli(second.Addr, "SAVE")
	first.Kill()
	replica := awaitStanding(t, "redis", Login{}, second.Addr, "the link is down", func(st election.Standing) bool { return st.Link == election.LinkDown })
	if master.Parent != 0 || replica.Sources[0] != master.ID {
		t.Errorf("master %+v, replica %+v", master, replica)
	}
	cli(second.Addr, "REPLICAOF", "NO", "ONE")
	if st := standingOf(t, "redis", Login{}, second.Addr); st.Parent != master.ID || !st.PromotedLive {
		t.Errorf("promoted: %+v", st)
	}
	second.Kill()
	second.Start()
	if st := standingOf(t, "redis", Login{}, second.Addr); st.PromotedLive {
		t.Errorf("restarted from a snapshot: %+v", st)
	}
}

func TestPostgresThatCannotCommit(t *testing.T) {
	t.Parallel()
	primary := weirtest.Postgres(t, weirtest.PostgresOptions{Settings: map[string]string{"synchronous_commit": "on"}})
	primary.Query("CREATE ROLE weir LOGIN")
	weirtest.Postgres(t, weirtest.PostgresOptions{ReplicaOf: primary, Settings: map[string]string{"cluster_name": "second"}})
	expect := func(setting string, warns bool) {
		primary.Query("ALTER SYSTEM SET " + setting)
		primary.Query("SELECT pg_reload_conf()")
		awaitStanding(t, "postgres", Login{}, primary.Addr, "the warning follows "+setting, func(st election.Standing) bool {
			return strings.HasPrefix(st.Warning, WritesAtRisk) == warns
		})
	}
	expect("synchronous_standby_names = 'other'", true)
	expect("synchronous_standby_names = 'ANY 1 (other, Second)'", false)
	expect("synchronous_standby_names = 'FIRST 2 (other, second)'", true)
	expect("synchronous_standby_names = 'db2, second'", false)
	expect("default_transaction_read_only = on", true)
}

func TestPostgresStandbyReportsTransactions(t *testing.T) {
	t.Parallel()
	primary := weirtest.Postgres(t, weirtest.PostgresOptions{})
	primary.Query("CREATE ROLE weir LOGIN")
	standby := weirtest.Postgres(t, weirtest.PostgresOptions{ReplicaOf: primary})
	client, err := net.Dial("tcp", standby.Addr)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	const startup = "\x00\x00\x00\x17\x00\x03\x00\x00user\x00postgres\x00\x00"
	expect := func(message []byte, want bool) {
		if _, err := client.Write(message); err != nil {
			t.Fatal(err)
		}
		awaitStanding(t, "postgres", Login{}, standby.Addr, fmt.Sprint("InTransaction is ", want), func(st election.Standing) bool {
			return st.Link == election.LinkUp && st.InTransaction == want
		})
	}
	expect([]byte(startup), false)
	expect(postgresPacket('Q', []byte("BEGIN\x00")), true)
	expect(postgresPacket('Q', []byte("COMMIT\x00")), false)
}
