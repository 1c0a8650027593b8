package e2e_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// tellPort responds to each line with the client's port.
func tellPort(conn net.Conn) {
	for lines := bufio.NewScanner(conn); lines.Scan(); {
		fmt.Fprintln(conn, conn.RemoteAddr().(*net.TCPAddr).Port)
	}
}

// expectOutput runs a command, and checks its exit code and a part of its output.
func expectOutput(t *testing.T, w *weirtest.WeirProcess, line string, code int, text string) {
	t.Helper()
	r := weir(t, append(strings.Fields(line), "--admin", w.Admin)...)
	if r.code != code || !strings.Contains(r.stdout+r.stderr, text) {
		t.Errorf("weir %s: got %+v, want exit code %d and %q", line, r, code, text)
	}
}

func awaitClosed(t *testing.T, conn net.Conn) {
	t.Helper()
	weirtest.Eventually(t, soon, func() bool {
		_, err := tryAsk(conn, "open?")
		return err != nil
	}, "the connection is closed")
}

// Clients wait at a limit during two upgrades. None gets in early, no session ends, and all are served in the end.
func TestLimitsHoldThroughUpgrades(t *testing.T) {
	t.Parallel()
	const limit = 3
	const config = `
engine: { loops: 2, whenFull: wait, upgradeConnections: %s, maxConnections: %d }
listen:
  in: { address: %q, maxConnections: %d, queue: { timeout: 5m }, connect: { timeout: 1m }, servers: [ { address: %q, maxConnections: %d } ] }
`
	for name, limits := range map[string][3]int{"process": {0: limit}, "entrypoint": {1: limit}, "server": {2: limit}} {
		for _, mode := range []string{"move", "drain"} {
			t.Run(name+"/"+mode, func(t *testing.T) {
				t.Parallel()
				var open, excess atomic.Int64
				server := weirtest.Serve(t, func(conn net.Conn) {
					if open.Add(1) > limit {
						excess.Add(1)
					}
					tellPort(conn)
					open.Add(-1)
				})
				addr := weirtest.FreeAddr(t)
				w := weirtest.WeirToUpgrade(t, fmt.Sprintf(config, mode, limits[0], addr, limits[1], server.Addr, limits[2]))
				var conns []net.Conn
				for i := range limit {
					conns = append(conns, dial(t, addr))
					ask(t, conns[i], "before")
				}
				for i := range 2 {
					conns = append(conns, dial(t, addr), dial(t, addr))
					upgradeWeir(t, w, "--probation", "0s")
					conns = append(conns, dial(t, addr), dial(t, addr))
					weirtest.Eventually(t, soon, func() bool {
						return mode == "drain" || strings.Count(w.Log(), "connections=3 declined=0") > i
					}, "the sessions have moved")
				}
				var clients sync.WaitGroup
				for i, conn := range conns {
					clients.Go(func() {
						if _, err := tryAsk(conn, "after"); err != nil {
							t.Errorf("client %d: %v", i, err)
						}
						conn.Close()
					})
				}
				clients.Wait()
				if n := excess.Load(); n > 0 {
					t.Errorf("%d sessions exceeded the limit", n)
				}
				weirtest.Eventually(t, soon, func() bool { return backendAt(t, w.WeirProcess, server.Addr).Active == 0 }, "all have ended")
				for range limit {
					ask(t, dial(t, addr), "no slot is lost")
				}
			})
		}
	}
}

func TestRollbackReturnsSlots(t *testing.T) {
	t.Parallel()
	server, addr := weirtest.Serve(t, tellPort), weirtest.FreeAddr(t)
	w := weirtest.WeirToUpgrade(t, fmt.Sprintf(
		`listen: { in: { address: %q, queue: { timeout: 5m }, servers: [ { address: %q, maxConnections: 2 } ] } }`, addr, server.Addr))
	first := dial(t, addr)
	ask(t, first, "in the old process")
	pid := upgradeWeir(t, w, "--probation", "1h")
	ask(t, dial(t, addr), "in the new process")
	first.Close()
	ask(t, dial(t, addr), "the old process has reported its free slot")
	_ = syscall.Kill(pid, syscall.SIGKILL)
	awaitLogged(t, w.Log, "this one serves again")
	for range 2 {
		ask(t, dial(t, addr), "after the rollback")
	}
}

// The sessions outlast two upgrades and a rollback, and their entrypoint and service have been renamed.
func TestOldProcessIsAccountedFor(t *testing.T) {
	t.Parallel()
	server, other, addr := weirtest.Serve(t, tellPort), weirtest.Serve(t, tellPort), weirtest.FreeAddr(t)
	const config = drainOnUpgrade + `
rollout: { allowRemoval: true }
entryPoints: { %[1]s: { address: %[2]q, transport: { lifeCycle: { graceTimeOut: 1ms } } } }
tcp:
  routers: { %[1]s: { rule: "HostSNI(` + "`*`" + `)", service: %[1]s, middlewares: [two] } }
  services: { %[1]s: { loadBalancer: { servers: [ { address: %[3]q } ] } } }
  middlewares: { two: { inFlightConn: { amount: 2 } } }
`
	u := weirtest.WeirToUpgrade(t, fmt.Sprintf(config, "before", addr, server.Addr))
	w, old := u.WeirProcess, u.Serving()
	first, second := dial(t, addr), dial(t, addr)
	port := ask(t, first, "port")
	ask(t, second, "port")
	upgradeWeir(t, u, "--probation", "0s")
	w.Reload(fmt.Sprintf(config, "db", addr, server.Addr))
	upgradeWeir(t, u, "--probation", "0s")
	_ = syscall.Kill(upgradeWeir(t, u, "--probation", "1h"), syscall.SIGKILL)
	awaitLogged(t, u.Log, "this one serves again")

	if conn, err := net.Dial("tcp", addr); err == nil {
		defer conn.Close()
		if _, err := tryAsk(conn, "third"); err == nil {
			t.Error("inFlightConn admits a third connection")
		}
	}
	expectOutput(t, w, "hold db --for 1s", 1, "still in flight: 2 on")
	expectOutput(t, w, "connections --service db --entrypoint db --source-port "+port, 0, first.LocalAddr().String())
	expectOutput(t, w, "connections close --yes --source-port "+port, 0, "closed 1 connection")
	awaitClosed(t, first)

	_ = syscall.Kill(old, syscall.SIGSTOP)
	expectOutput(t, w, "connections close --yes --client 192.0.2.1", 1, fmt.Sprintf("old process %d does not respond", old))
	expectOutput(t, w, "drain db --wait", 1, fmt.Sprintf("old process %d does not respond", old))
	_ = syscall.Kill(old, syscall.SIGCONT)

	ask(t, second, "before the removal")
	w.Reload(fmt.Sprintf(config, "db", addr, other.Addr))
	awaitClosed(t, second)
	awaitProcessExit(t, old)
}

func TestCommandsCoverTheCluster(t *testing.T) {
	t.Parallel()
	server, log := weirtest.Serve(t, tellPort), filepath.Join(t.TempDir(), "access.log")
	gossip := []string{weirtest.FreeAddr(t), weirtest.FreeAddr(t)}
	var nodes []*weirtest.WeirProcess
	for i, own := range gossip {
		keys := fmt.Sprintf("accessLog: { path: %q }\ncluster: { name: pair, node: lb%d, bind: %q, join: [%q] }", log, i, own, gossip[0])
		nodes = append(nodes, weirtest.Weir(t, fmt.Sprintf(relay, keys, "", server.Addr)))
	}
	busy, idle := nodes[0], nodes[1]
	awaitMembers(t, busy, 2)
	awaitMembers(t, idle, 2)
	first, second := dial(t, addressOf(t, busy, "in")), dial(t, addressOf(t, busy, "in"))
	firstPort, secondPort := ask(t, first, "port"), ask(t, second, "port")

	expectOutput(t, idle, "connections", 0, "2 on lb0")
	expectOutput(t, idle, "connections close --all --yes", 0, "2 on lb0")
	var list []admin.Connection
	r := weir(t, "connections", "--all-nodes", "--sort", "age", "--limit", "1", "-o", "json", "--admin", idle.Admin)
	if json.Unmarshal([]byte(r.stdout), &list) != nil || len(list) != 1 || list[0].Node != "lb0" {
		t.Errorf("got %+v, want one connection of lb0", r)
	}
	expectOutput(t, idle, "connections close --all-nodes --yes --source-port "+firstPort, 0, "closed 1 connection")
	awaitClosed(t, first)

	drained := make(chan result, 1)
	go func() { drained <- weir(t, "drain", server.Addr, "--wait", "--admin", idle.Admin) }()
	expectOutput(t, idle, "hold echo --for 2s", 1, "the hold has ended")
	if len(drained) > 0 {
		t.Fatalf("the drain has returned beside a session: %+v", <-drained)
	}
	second.Close()
	if r := <-drained; r.code != 0 {
		t.Errorf("weir drain --wait: %+v", r)
	}
	expectOutput(t, idle, "drain echo --wait --over 1h", 0, "no connections are left")
	records := awaitLog(t, log, 2)
	if !slices.ContainsFunc(records, func(r record) bool { return fmt.Sprint(r.SourcePort) == secondPort }) {
		t.Errorf("the access log lacks port %s: %+v", secondPort, records)
	}

	busy.Kill()
	awaitMembers(t, idle, 1)
	for _, line := range []string{"hold echo", "drain echo --wait", "connections --all-nodes", "connections close --all --all-nodes -y"} {
		expectOutput(t, idle, line, 1, "node lb0: it does not respond")
	}
}
