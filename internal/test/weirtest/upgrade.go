package weirtest

import (
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// UpgradableWeir is a weir that can be replaced by other processes. Its methods for the admin endpoint reach the process
// that serves at present; those of Process are about the first one.
type UpgradableWeir struct {
	*WeirProcess
	Program string // path that weir was started from, a symbolic link that a test may replace

	log string
}

// WeirToUpgrade starts weir like Weir. The processes that replace it end with the test, too.
func WeirToUpgrade(t testing.TB, config string, flags ...string) *UpgradableWeir {
	t.Helper()
	return weirToUpgrade(t, http.DefaultClient, nil, config, flags...)
}

// WeirToUpgrade is the function of this name for a host.
func (h *Host) WeirToUpgrade(config string, flags ...string) *UpgradableWeir {
	h.t.Helper()
	enter, args := h.command(Tool(h.t, "env"))
	client := &http.Client{Transport: &http.Transport{DialContext: h.Dial, DisableKeepAlives: true}}
	return weirToUpgrade(h.t, client, append([]string{enter}, args...), config, flags...)
}

// weirToUpgrade starts weir by a command that runs its arguments.
func weirToUpgrade(t testing.TB, client *http.Client, by []string, config string, flags ...string) *UpgradableWeir {
	t.Helper()
	dir := t.TempDir()
	u := &UpgradableWeir{Program: filepath.Join(dir, "weir"), log: filepath.Join(dir, "log")}
	u.Install(t, Binary(t))
	// The log is a file, because the test's pipe ends with the first process.
	command := append(by, Tool(t, "sh"), "-c", `exec "$@" >>"$0" 2>&1`, u.log, u.Program)
	u.WeirProcess = startWeir(t, client, command, config, flags...)
	t.Cleanup(func() { u.stopAll(t) })
	return u
}

// Install replaces the program by a link to another one.
func (u *UpgradableWeir) Install(t testing.TB, path string) {
	t.Helper()
	next := u.Program + ".next"
	if err := os.Symlink(path, next); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(next, u.Program); err != nil {
		t.Fatal(err)
	}
}

// stopAll ends all processes: they are in the process group of the first one.
func (u *UpgradableWeir) stopAll(t testing.TB) {
	group := -u.PID()
	gone := func() bool { return syscall.Kill(group, 0) != nil }
	_ = syscall.Kill(group, syscall.SIGTERM)
	for begun := time.Now(); !Poll(200*time.Millisecond, gone); {
		if time.Since(begun) > time.Minute {
			t.Errorf("weir did not stop, killing it")
			_ = syscall.Kill(group, syscall.SIGKILL)
			break
		}
		// The second signal ends the wait for connections. A process that has had no time since the first one sees both as one.
		_ = syscall.Kill(group, syscall.SIGTERM)
	}
	CheckPanics(t, u.Log())
	if t.Failed() {
		t.Logf("--- log of weir:\n%s--- end of log of weir", u.Log())
	}
}

// Log returns what all processes have logged.
func (u *UpgradableWeir) Log() string {
	text, err := os.ReadFile(u.log)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// Serving returns the process that serves at present.
func (u *UpgradableWeir) Serving() int {
	u.t.Helper()
	var status struct{ PID int }
	u.JSON("/api/v1/status", &status)
	return status.PID
}

// AwaitServing waits until another process than before serves, and returns it.
func (u *UpgradableWeir) AwaitServing(before int) (now int) {
	u.t.Helper()
	Eventually(u.t, time.Minute, func() bool { now = u.Serving(); return now != before }, "another process serves")
	return now
}

// WeirInPIDNamespace starts weir as process 1 of a PID namespace, which it is in a container.
func WeirInPIDNamespace(t testing.TB, config string, flags ...string) *WeirProcess {
	t.Helper()
	w := startWeir(t, http.DefaultClient, []string{Tool(t, "unshare"), "--pid", "--fork", "--kill-child", Binary(t)}, config, flags...)
	t.Cleanup(w.Kill) // unshare ignores SIGTERM while it waits
	return w
}
