package e2e_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestUpgradeOfAClusterNode upgrades one of three nodes, once in vain and twice with success. The others do not miss it.
func TestUpgradeOfAClusterNode(t *testing.T) {
	t.Parallel()
	backend := weirtest.Serve(t, weirtest.WhoWhenAsked("one"))
	addrs := []string{weirtest.FreeAddr(t), weirtest.FreeAddr(t), weirtest.FreeAddr(t)}
	config := func(i int, front string) string {
		return fmt.Sprintf(`
engine: { loops: 1 }
entryPoints: { in: { address: "127.0.0.1:0" } }
tcp:
  routers:  { in: { entryPoints: [in], rule: "HostSNI(%[1]s*%[1]s)", service: %[2]s } }
  services: { who: { loadBalancer: { servers: [ { address: %[3]q } ], healthCheck: { timeout: 1m, interval: 200ms } } } }
cluster: { name: tier, node: lb-%[4]d, bind: %[5]q, join: [ %[6]q, %[7]q ], stateFile: %[8]q }
`, "`", front, backend.Addr, i, addrs[i], addrs[(i+1)%3], addrs[(i+2)%3], filepath.Join(t.TempDir(), "state"))
	}
	good := config(0, "who")
	w := weirtest.WeirToUpgrade(t, good)
	others := []*weirtest.WeirProcess{weirtest.Weir(t, config(1, "who")), weirtest.Weir(t, config(2, "who"))}
	alive := func(w *weirtest.WeirProcess) (n int) {
		var all []struct{ State string }
		w.JSON("/api/v1/members", &all)
		for _, m := range all {
			if m.State == "alive" {
				n++
			}
		}
		return n
	}
	together := func(what string) {
		t.Helper()
		for _, node := range append(others, w.WeirProcess) {
			weirtest.Eventually(t, soon, func() bool { return alive(node) == 3 }, what+": all nodes are members")
			awaitHealth(t, node, backend.Addr, "up")
		}
	}
	together("at first")
	if r := weir(t, "weight", "--admin", w.Admin, "who", "7"); r.code != 0 {
		t.Fatal(r.stderr)
	}
	first := w.Serving()

	// The new process gets the node's name and address, and is then not ready in time.
	w.Write(strings.Replace(good, "services: { who:", "services: { waits: { loadBalancer: { discovery: { dns: { name: backend.test, port: 80, resolver: silent } } } }, who:", 1) + silentResolver(t))
	if r := weir(t, "upgrade", "--admin", w.Admin, "--timeout", "2s"); r.code != 1 || !strings.Contains(r.stderr, "not ready in time") {
		t.Errorf("weir upgrade exits with %d: %s", r.code, r.stderr)
	}
	if now := w.Serving(); now != first {
		t.Errorf("process %d serves instead of %d", now, first)
	}
	together("after an upgrade that failed")

	w.Write(good)
	for range 2 {
		upgradeWeir(t, w, "--probation", "0s")
		together("after an upgrade")
		if got := ask(t, dial(t, addressOf(t, w.WeirProcess, "in")), "who"); got != "one" {
			t.Errorf("the backend answers %q", got)
		}
	}
	if r := weir(t, "overrides", "--admin", w.Admin); !strings.Contains(r.stdout, "7") {
		t.Errorf("the order is lost: %s%s", r.stdout, r.stderr)
	}
	for _, node := range others {
		if log := node.Log(); strings.Contains(log, "cluster node left") || strings.Contains(log, "cluster node failed") {
			t.Errorf("a node missed another one: %s", log)
		}
	}
}
