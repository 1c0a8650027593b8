package e2e_test

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestCommandsWithARunningWeir follows one process from its start, through commands and reloads, to SIGTERM.
func TestCommandsWithARunningWeir(t *testing.T) {
	t.Parallel()
	w := weirtest.Weir(t, fmt.Sprintf(relay, "", "", "127.0.0.1:1"))
	prints := func(want string, args ...string) {
		t.Helper()
		if r := weir(t, append(args, "--admin", w.Admin)...); r.code != 0 || !strings.Contains(r.stdout, want) {
			t.Errorf("weir %s: %+v, want %q", strings.Join(args, " "), r, want)
		}
	}
	prints("generation 1", "status")
	prints(`"ready": true`, "status", "-o", "json")
	prints("127.0.0.1:1", "servers")
	prints("SERVICE", "servers", "--protocol", "udp")
	prints(addressOf(t, w, "in"), "entrypoints")
	prints("HostSNI", "routers")
	prints("echo", "services")
	command(t, w, "log-level", "debug")
	prints("debug", "status")
	prints("generation 2 is active", "reload")

	w.Reload(fmt.Sprintf(relay, "", "", "127.0.0.1:2")) // by SIGHUP
	prints("127.0.0.1:2", "servers")

	w.Write(broken)
	r := weir(t, "reload", "--admin", w.Admin)
	if r.code != 1 || !strings.Contains(r.stderr, "wieght") || !strings.Contains(r.stderr, "dbb") {
		t.Errorf("reload of a broken file: %+v", r)
	}

	w.Signal(syscall.SIGTERM)
	if code := w.ExitCode(soon); code != 0 {
		t.Errorf("exit code %d after SIGTERM", code)
	}
}
