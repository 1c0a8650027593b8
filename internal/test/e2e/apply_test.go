package e2e_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestApplyAndRollback uses the commands on a running weir.
func TestApplyAndRollback(t *testing.T) {
	t.Parallel()
	one, two := weirtest.Serve(t, weirtest.WhoWhenAsked("one")), weirtest.Serve(t, weirtest.WhoWhenAsked("two"))
	w := weirtest.Weir(t, tcpSites(tcpSite{"first", "127.0.0.1:0", one.Addr}))
	addr := addressOf(t, w, "first")
	file := filepath.Join(t.TempDir(), "new.yaml")
	if err := os.WriteFile(file, []byte(tcpSites(tcpSite{"first", "127.0.0.1:0", two.Addr})), 0o600); err != nil {
		t.Fatal(err)
	}
	run := func(code int, says string, args ...string) {
		t.Helper()
		r := weir(t, append(args, "--admin", w.Admin)...)
		if r.code != code || !strings.Contains(r.stdout+r.stderr, says) {
			t.Errorf("weir %s: exit code %d, want %d and %q\n%s%s", strings.Join(args, " "), r.code, code, says, r.stdout, r.stderr)
		}
	}
	answer := func(want string) {
		t.Helper()
		if got := ask(t, dial(t, addr), "who"); got != want {
			t.Errorf("answer %q, want %q", got, want)
		}
	}
	run(0, "+ backend first@"+two.Addr, "config", "apply", "--dry-run", file)
	answer("one")
	run(0, "is active, generation 2", "config", "apply", "--trial", "200ms", file)
	answer("two")
	run(0, "files", "status")
	run(1, "weir reload --yes", "reload")
	run(0, "generation 4", "config", "rollback")
	answer("one")
	run(0, "rolled back", "config", "history")
	run(1, "no configuration 9", "config", "rollback", "9")
	run(2, "not the number", "config", "rollback", "x")
	if err := os.WriteFile(file, []byte("log: { level: info }\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	run(1, "confirm with weir config apply --yes", "config", "apply", "--trial", "0", file)
	answer("one")
	run(1, "no such file", "config", "apply", file+".missing")
	run(2, "", "config", "apply")
}
