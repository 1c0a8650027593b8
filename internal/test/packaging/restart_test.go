//go:build system

package packaging_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// installUnit installs weir and its unit on the machine without the package, and starts it. The pairs of edits change lines of the unit.
func (m *machine) installUnit(config string, edits ...string) {
	m.t.Helper()
	unit, err := os.ReadFile("../../../packaging/weir.service")
	if err != nil {
		m.t.Fatal(err)
	}
	binary, err := os.ReadFile(weirtest.Binary(m.t))
	if err != nil {
		m.t.Fatal(err)
	}
	m.write("/usr/bin/weir", string(binary)) // the machine does not see all directories of this one
	m.run("chmod", "755", "/usr/bin/weir")
	m.run("mkdir", "-p", "/etc/weir")
	m.write("/etc/weir/site.yaml", config)
	text := string(unit)
	for pair := range slices.Chunk(append(edits, "User=weir\n", "", "Group=weir\n", ""), 2) {
		if !strings.Contains(text, pair[0]) {
			m.t.Fatalf("weir.service does not have %q", pair[0])
		}
		text = strings.ReplaceAll(text, pair[0], pair[1])
	}
	m.write("/etc/systemd/system/weir.service", text)
	m.run("systemctl", "daemon-reload")
	m.run("systemctl", "start", "weir")
}

// property returns a property of the service.
func (m *machine) property(name string) string {
	m.t.Helper()
	return m.run("systemctl", "show", "--value", "--property", name, "weir")
}

// serving returns the process that serves.
func (m *machine) serving() (pid string) {
	m.t.Helper()
	weirtest.Eventually(m.t, soon, func() bool {
		out, err := m.try("curl", "-sf", "http://127.0.0.1:9901/api/v1/status")
		var status struct{ PID int }
		if err != nil || json.Unmarshal([]byte(out), &status) != nil {
			return false
		}
		pid = strconv.Itoa(status.PID)
		return true
	}, "weir serves")
	return pid
}

// awaitClients waits until the process that serves has got connections from the clients of startLoad.
func (m *machine) awaitClients() {
	m.t.Helper()
	total := regexp.MustCompile(`weir_entrypoint_connections_total\{entrypoint="tcp"\} (\d+)`)
	clients := func() int {
		out, _ := m.try("curl", "-sf", "http://127.0.0.1:9901/metrics") // fails while the endpoint moves to another process
		n := 0
		if found := total.FindStringSubmatch(out); found != nil {
			n, _ = strconv.Atoi(found[1])
		}
		return n
	}
	before := clients()
	weirtest.Eventually(m.t, soon, func() bool { return clients() >= before+50 }, "clients connect")
}

// wantNone fails if there is a process of weir.
func (m *machine) wantNone() {
	m.t.Helper()
	if left, err := m.try("pgrep", "--list-full", "weir"); err == nil {
		m.t.Errorf("after the stop, there are still:\n%s", left)
	}
}

// TestRestartLosesNothing restarts the service again and again under load.
func TestRestartLosesNothing(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "/")
	m.installUnit(loadConfig)
	end := m.startLoad()
	for range 6 {
		m.awaitClients()
		m.run("systemctl", "restart", "weir")
	}
	m.awaitClients()
	for name, r := range end() {
		t.Logf("%s: %+v", name, *r)
		if r.Steps < 100 || r.faults() > 0 {
			t.Errorf("%s: %d of %d steps failed: %s", name, r.faults(), r.Steps, r.Example)
		}
	}
	m.run("systemctl", "stop", "weir")
	m.wantNone()
}

// TestSupervisor breaks what the supervisor of the unit looks after.
func TestSupervisor(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "/")
	m.serve("7000")
	// With drain, the connection stays in the first process, which must outlive the crash of a later process.
	m.installUnit(echoConfig+"engine: { upgradeConnections: drain }\n", "TimeoutStopSec=60", "TimeoutStopSec=3")

	// A lasting connection outlives a restart that follows an upgrade at once.
	lasting := m.dial("80")
	lasting.echo("before")
	m.run("weir", "upgrade")
	m.run("systemctl", "restart", "weir")
	lasting.echo("after")

	crashed := m.serving()
	m.run("kill", "-KILL", crashed)
	weirtest.Eventually(t, soon, func() bool { return m.property("NRestarts") == "1" && m.property("ActiveState") == "active" }, "systemd starts weir again after a crash")
	m.echoOnce("80", "after the crash")
	lasting.echo("still here")

	// Only from here on, because a weir on a busy machine stands still for two seconds, too.
	const hasty = "/etc/systemd/system/weir.service.d/hasty.conf"
	m.run("mkdir", "-p", filepath.Dir(hasty))
	m.write(hasty, "[Service]\nWatchdogSec=2\n")
	m.run("systemctl", "daemon-reload")
	m.run("systemctl", "restart", "weir")
	hung, restarts := m.serving(), m.property("NRestarts")
	m.run("kill", "-STOP", hung)
	weirtest.Eventually(t, soon, func() bool { return m.property("NRestarts") != restarts && m.property("ActiveState") == "active" }, "systemd replaces a weir that hangs")
	if now := m.serving(); now == hung {
		t.Errorf("process %s still serves", now)
	}
	m.echoOnce("80", "after the hang")
	lasting.close()

	// systemctl stop ends a process that hangs, too.
	m.run("kill", "-STOP", m.serving())
	m.run("systemctl", "stop", "weir")
	m.wantNone()

	// After a restart with a bad configuration, the old weir serves until the file is mended.
	m.run("rm", hasty)
	m.run("systemctl", "daemon-reload")
	m.run("systemctl", "start", "weir")
	old := m.serving()
	m.write("/etc/weir/bad.yaml", "tcp: { routers: { all: {} } }\n")
	if out, err := m.try("systemctl", "restart", "weir"); err == nil {
		t.Errorf("systemctl restart accepts a configuration with errors: %s", out)
	}
	m.echoOnce("80", "after the failed restart")
	if now := m.serving(); now != old {
		t.Errorf("process %s serves instead of %s", now, old)
	}
	m.run("rm", "/etc/weir/bad.yaml")
	weirtest.Eventually(t, soon, func() bool { return m.serving() != old && m.property("ActiveState") == "active" }, "the new weir serves")
	m.echoOnce("80", "at the end")

	// So it does after a restart with a valid one that takes everything away.
	old = m.serving()
	m.write("/etc/weir/site.yaml", "entryPoints: { low: { address: \":80\" } }\n")
	if out, err := m.try("systemctl", "restart", "weir"); err == nil {
		t.Errorf("systemctl restart takes all routers away: %s", out)
	}
	m.echoOnce("80", "with a configuration without routers")
	if log := m.run("journalctl", "--no-pager", "-u", "weir", "-n", "20"); !strings.Contains(log, "the running process refuses to be replaced: this configuration removes") {
		t.Errorf("the new process does not say why it ends:\n%s", log)
	}
	m.write("/etc/weir/site.yaml", echoConfig)
	weirtest.Eventually(t, soon, func() bool { return m.serving() != old && m.property("ActiveState") == "active" }, "the new weir serves again")

	// If there is no further try, the old weir ends, too.
	m.write("/etc/weir/bad.yaml", "tcp: { routers: { all: {} } }\n")
	_, _ = m.try("systemctl", "restart", "weir") // fails, as above
	m.run("systemctl", "stop", "weir")
	weirtest.Eventually(t, soon, func() bool { _, err := m.try("pgrep", "weir"); return err != nil }, "the old weir ends")
}
