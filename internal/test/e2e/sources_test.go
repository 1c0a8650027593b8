package e2e_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestSourceWithoutServers empties the file of a service whose server works. It is in use until an operator confirms, after an upgrade,
// too.
func TestSourceWithoutServers(t *testing.T) {
	t.Parallel()
	echo := weirtest.Serve(t, weirtest.Echo)
	path := filepath.Join(t.TempDir(), "servers.json")
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(path+".new", []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(path+".new", path); err != nil {
			t.Fatal(err)
		}
	}
	write(fmt.Sprintf("[%q]", echo.Addr))
	w := weirtest.WeirToUpgrade(t, fmt.Sprintf(`
entryPoints: { in: { address: "127.0.0.1:0" } }
tcp:
  routers:  { app: { rule: "HostSNI(`+"`*`"+`)", service: app } }
  services: { app: { loadBalancer: { discovery: { file: { path: %q } }, healthCheck: { timeout: 1m, interval: 50ms, rise: 1 } } } }
`, path))
	shown := func() string { return weir(t, "discovery", "--admin", w.Admin).stdout }
	echoes := func(when string) {
		t.Helper()
		if got := ask(t, dial(t, addressOf(t, w.WeirProcess, "in")), "hello"); got != "hello" {
			t.Errorf("%s, the answer is %q", when, got)
		}
	}
	weirtest.Eventually(t, soon, func() bool {
		return metrics(t, w.WeirProcess)[`weir_backend_up{backend="`+echo.Addr+`",protocol="tcp",service="app"}`] == 1
	}, "the server is up")

	write("[]")
	weirtest.Eventually(t, soon, func() bool { return strings.Contains(shown(), "unconfirmed") }, "the source is unconfirmed")
	echoes("without an entry in the file")
	upgradeWeir(t, w)
	weirtest.Eventually(t, soon, func() bool { return strings.Contains(shown(), "unconfirmed") }, "the source is unconfirmed after an upgrade")
	echoes("after an upgrade")

	if r := weir(t, "discovery", "confirm", "--admin", w.Admin); r.code != 2 {
		t.Errorf("confirm without a service: %d, %s", r.code, r.stderr)
	}
	r := weir(t, "discovery", "confirm", "app", "--admin", w.Admin)
	if r.code != 0 || r.stdout != "removed 1 server\n" || strings.Contains(shown(), "unconfirmed") {
		t.Errorf("confirm: %d\n%s%s", r.code, r.stdout, r.stderr)
	}
	if r := weir(t, "discovery", "confirm", "other", "--admin", w.Admin); r.code != 1 {
		t.Errorf("a service without discovery: %d, %s", r.code, r.stderr)
	}
}
