package e2e_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// Responses to ROLE.
const (
	roleMaster  = "*3\r\n$6\r\nmaster\r\n:0\r\n*0\r\n"
	roleReplica = "*5\r\n$5\r\nslave\r\n$9\r\n127.0.0.1\r\n:1\r\n$9\r\nconnected\r\n:0\r\n"
	roleLoading = "-LOADING\r\n"
)

// roleRedis is a Redis server that knows ROLE, and responds to who with its name.
type roleRedis struct {
	addr string
	role atomic.Value // string
}

func startRoleRedis(t *testing.T, name, role string) *roleRedis {
	s := new(roleRedis)
	s.role.Store(role)
	s.addr = weirtest.Serve(t, func(conn net.Conn) {
		for lines := bufio.NewScanner(conn); lines.Scan(); {
			responses := map[string]string{"ROLE": s.role.Load().(string), "INFO": "-NOPERM\r\n", "who": name + "\n"}
			_, _ = io.WriteString(conn, responses[lines.Text()])
		}
	}).Addr
	return s
}

// roleWeir starts a weir that finds the master among two discovered servers, alone or as a cluster of one node.
func roleWeir(t *testing.T, clustered bool, a, b *roleRedis) *weirtest.UpgradableWeir {
	dir := t.TempDir()
	servers := filepath.Join(dir, "servers.json")
	if err := os.WriteFile(servers, fmt.Appendf(nil, `[{"address": %q}, {"address": %q}]`, a.addr, b.addr), 0o600); err != nil {
		t.Fatal(err)
	}
	config := fmt.Sprintf(`
engine: { loops: 1 }
entryPoints: { in: { address: "127.0.0.1:0" } }
tcp:
  routers:  { in: { rule: "HostSNI(%[1]s*%[1]s)", service: db } }
  services:
    db:
      loadBalancer:
        discovery: { file: { path: %[2]q } }
        slowStart: 1h
        healthCheck: { type: redis, role: primary, interval: 100ms, timeout: 1m }
`, "`", servers)
	if clustered {
		config += fmt.Sprintf("cluster: { name: tier, node: lb, bind: %q, stateFile: %q }\n", weirtest.FreeAddr(t), filepath.Join(dir, "state"))
	}
	w := weirtest.WeirToUpgrade(t, config)
	awaitHealth(t, w.WeirProcess, a.addr, "up")
	awaitHealth(t, w.WeirProcess, b.addr, "down")
	return w
}

// awaitEnd fails unless weir closes a connection.
func awaitEnd(t *testing.T, conn net.Conn) {
	t.Helper()
	if line, err := readLine(conn); err == nil || os.IsTimeout(err) {
		t.Errorf("the session with the replaced master continues: %q, %v", line, err)
	}
}

// An upgrade changes nothing that the admin API reports about the servers, and both processes keep acting on their checks.
func TestUpgradeKeepsRoles(t *testing.T) {
	t.Parallel()
	for _, clustered := range []bool{false, true} {
		t.Run(fmt.Sprint("clustered=", clustered), func(t *testing.T) {
			t.Parallel()
			a, b := startRoleRedis(t, "a", roleMaster), startRoleRedis(t, "b", roleReplica)
			w := roleWeir(t, clustered, a, b)
			a.role.Store(roleLoading)
			b.role.Store(roleMaster)
			awaitHealth(t, w.WeirProcess, b.addr, "up")
			a.role.Store(roleMaster)
			state := func() (all []struct {
				Address, Health, Role, LastCheckError string
				Since, SlowStartUntil                 time.Time
				Sources                               []string
				RoleConflict                          bool
			}) {
				w.JSON("/api/v1/backends", &all)
				return all
			}
			weirtest.Eventually(t, soon, func() bool {
				return strings.Contains(weir(t, "status", "--admin", w.Admin).stdout, "replaced by "+b.addr)
			}, "the status shows the replaced master")
			before, session := state(), dial(t, addressOf(t, w.WeirProcess, "in"))
			ask(t, session, "who")
			for range 2 {
				upgradeWeir(t, w, "--probation", "0s")
				if diff := cmp.Diff(before, state()); diff != "" {
					t.Errorf("backends (-before +after):\n%s", diff)
				}
			}
			if got := ask(t, session, "who"); got != "b" {
				t.Errorf("the open session reaches server %s", got)
			}
			b.role.Store(roleReplica)
			awaitEnd(t, session)
			awaitHealth(t, w.WeirProcess, b.addr, "down")
			command(t, w.WeirProcess, "primary", "db", a.addr)
			if got := ask(t, dial(t, addressOf(t, w.WeirProcess, "in")), "who"); got != "a" {
				t.Errorf("a new session reaches server %s", got)
			}
		})
	}
}
