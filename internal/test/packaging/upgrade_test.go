//go:build system

package packaging_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestUpgradeUnderSystemd replaces a running weir twice, in a unit without the supervisor, as users have written them. systemd must follow the new process, and neither end the service with the old
// one nor kill old processes when it stops the service.
func TestUpgradeUnderSystemd(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "/")
	m.serve("7000")
	m.installUnit(echoConfig, "Environment=WEIR_RESTART=handover\n", "", "NotifyAccess=all\n", "", "KillMode=process\n", "")
	const program = "/usr/bin/weir"
	property := m.property
	first := m.dial("80")
	first.echo("before")
	old := property("MainPID")
	for i := range 2 {
		said := m.run(program, "upgrade", "--probation", "100ms")
		pid, _, _ := strings.Cut(strings.TrimPrefix(said, "process "), " ")
		weirtest.Eventually(t, soon, func() bool { return property("MainPID") == pid }, fmt.Sprintf("systemd follows process %s instead of %s", pid, old))
		first.echo("still here")
		m.echoOnce("80", "new")
		if i == 0 {
			m.run("systemctl", "reload", "weir")
		}
		old = pid
	}
	first.close()
	weirtest.Eventually(t, soon, func() bool { return m.run("pgrep", "--count", "--full", program+" run") == "1" }, "the old processes end")
	if state := property("ActiveState") + " " + property("NRestarts"); state != "active 0" {
		t.Errorf("after the upgrades, the service is %s", state)
	}

	lasting := m.dial("80")
	lasting.echo("before the stop")
	m.run(program, "upgrade") // the connection stays in the old process during the probation
	lasting.echo("in the old process")
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		_, _ = m.try("systemctl", "stop", "weir") // its result is below
	}()
	weirtest.Eventually(t, soon, func() bool { return property("ActiveState") == "deactivating" }, "the service stops")
	lasting.echo("while the service stops")
	lasting.close()
	<-stopped
	if got := property("Result"); got != "success" {
		t.Errorf("the service ended with %s:\n%s", got, m.run("journalctl", "--no-pager", "-u", "weir"))
	}
}
