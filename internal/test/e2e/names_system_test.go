//go:build system && !race

package e2e_test

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// resolverConfig returns the settings for a name server whose answers change often.
func resolverConfig(ns *weirtest.DNSServer) string {
	return fmt.Sprintf("resolvers: { default: { nameservers: [%q], minTTL: 100ms, maxTTL: 200ms } }\n", ns.Addr)
}

// pointName makes a name in weir.test lead to a server, and returns the name with the server's port.
func pointName(t *testing.T, ns *weirtest.DNSServer, name, server string) string {
	t.Helper()
	host, port, _ := net.SplitHostPort(server)
	name += ".weir.test"
	weirtest.NSUpdate(t, ns.Addr, fmt.Sprintf("update delete %[1]s A\nupdate add %[1]s 1 A %s", name, host))
	return name + ":" + port
}

// TestOnlyNameMoves follows the guide's row for a restore to a new server, which has the same identity and timeline.
func TestOnlyNameMoves(t *testing.T) {
	t.Parallel()
	damaged := weirtest.Postgres(t, weirtest.PostgresOptions{})
	addr := netip.MustParseAddrPort(damaged.Addr)
	restored := weirtest.Postgres(t, weirtest.PostgresOptions{Host: "127.0.0.2", Port: int(addr.Port())})
	restored.Stop()
	restored.SwapData(damaged.Backup())
	restored.Start()
	damaged.Query("CREATE TABLE damage (); SELECT pg_switch_wal()")
	ns := weirtest.BIND(t, weirtest.DNSZone{Origin: "weir.test"})
	name := pointName(t, ns, "db", damaged.Addr)
	w := replicated{weirtest.Weir(t, replicatedConfig(postgresCheck, name)+resolverConfig(ns)), t}
	w.awaitUp(damaged.Addr)
	session := beginTransaction(t, addressOf(t, w.WeirProcess, "writes"))

	pointName(t, ns, "db", restored.Addr)
	w.awaitUp(restored.Addr)
	awaitEnd(t, session)

	t.Log("the name moves back")
	session = beginTransaction(t, addressOf(t, w.WeirProcess, "writes"))
	pointName(t, ns, "db", damaged.Addr)
	w.awaitUp(damaged.Addr)
	awaitEnd(t, session)
}

// awaitUp waits until a server is the only one that gets writes.
func (r replicated) awaitUp(server string) {
	r.t.Helper()
	weirtest.Await(r.t, soon, func() string {
		if up := r.writers(); !slices.Equal(up, []string{server}) {
			return fmt.Sprintf("%v are up, want %s", up, server)
		}
		return ""
	})
}

func (r replicated) writers() (up []string) {
	var all []struct{ Service, Address, Health string }
	r.JSON("/api/v1/backends", &all)
	for _, b := range all {
		if b.Service == "writes" && b.Health == "up" {
			up = append(up, b.Address)
		}
	}
	return up
}

func TestOneInstanceAtTwoAddresses(t *testing.T) {
	t.Parallel()
	for check, start := range map[string]func(*testing.T) string{
		postgresCheck: func(t *testing.T) string { return weirtest.Postgres(t, weirtest.PostgresOptions{}).Addr },
		"type: mysql": func(t *testing.T) string { return weirtest.MariaDB(t, weirtest.MariaDBOptions{}).Addr },
		"type: redis": func(t *testing.T) string { return weirtest.Redis(t, weirtest.RedisOptions{}).Addr },
	} {
		t.Run(check, func(t *testing.T) {
			t.Parallel()
			server := start(t)
			a, b := weirtest.NewFaultProxy(t, server), weirtest.NewFaultProxy(t, server)
			w := startReplicated(t, check, a.Addr, b.Addr)
			weirtest.Eventually(t, soon, func() bool { return len(w.writers()) == 2 }, "both addresses are usable")
			a.Kill()
			w.awaitUp(b.Addr)
		})
	}
}

// The latest release and this build must share their fences, and read each other's after an upgrade or a rollback.
func TestFencesInMixedCluster(t *testing.T) {
	t.Parallel()
	previousBinary := weirtest.PreviousBinary(t)
	old := weirtest.Postgres(t, weirtest.PostgresOptions{})
	next := weirtest.Postgres(t, weirtest.PostgresOptions{ReplicaOf: old})
	ns := weirtest.BIND(t, weirtest.DNSZone{Origin: "weir.test"})
	config := replicatedConfig(postgresCheck, pointName(t, ns, "db1", old.Addr), pointName(t, ns, "db2", next.Addr))
	binds := []string{weirtest.FreeAddr(t), weirtest.FreeAddr(t)}
	start := func(i int) *weirtest.UpgradableWeir {
		return weirtest.WeirToUpgrade(t, config+resolverConfig(ns)+fmt.Sprintf(
			"cluster: { node: lb%d, bind: %q, join: [%q], stateFile: %q }\n", i, binds[i], binds[1-i], t.TempDir()+"/state"))
	}
	restart := func(u *weirtest.UpgradableWeir, binary string) replicated {
		u.Stop()
		u.Install(t, binary)
		u.Start()
		return replicated{u.WeirProcess, t}
	}
	a, b := start(0), start(1)
	current, previous := replicated{a.WeirProcess, t}, restart(b, previousBinary)
	current.awaitUp(old.Addr)
	previous.awaitUp(old.Addr)

	t.Log("the earlier release misses a failover")
	b.Stop()
	old.Stop()
	next.Query("SELECT pg_promote()")
	current.awaitUp(next.Addr)
	next.Stop()
	old.Start()
	b.Start()
	refused := old.Addr + ` \(db1.weir.test\): claims to be the primary, but it was replaced`
	previous.problem(refused)
	current.problem(refused)

	t.Log("each node starts alone with the other release")
	b.Stop()
	restart(a, previousBinary).problem(refused)
	a.Stop()
	b.Install(t, weirtest.Binary(t))
	b.Start()
	previous.problem(refused)
	a.Start()
	next.Start()
	current.awaitUp(next.Addr)
	previous.awaitUp(next.Addr)
}
