//go:build system

package packaging_test

import "testing"

// A socket unit starts weir. The socket reaches weir through the supervisor, and survives upgrades and restarts.
func TestSocketUnit(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "/")
	m.serve("7000")
	m.installUnit(echoConfig)
	m.write("/etc/systemd/system/weir-low.socket", "[Socket]\nListenStream=80\nFileDescriptorName=low\nService=weir.service\n")
	m.run("systemctl", "stop", "weir")
	m.run("systemctl", "enable", "--now", "weir-low.socket")
	conn := m.dial("80")
	conn.echo("this connection starts weir")
	m.run("systemctl", "start", "weir") // waits until weir is ready
	m.run("weir", "upgrade")
	m.echoOnce("80", "after the upgrade")
	m.run("systemctl", "restart", "weir")
	m.echoOnce("80", "after the restart")
	conn.echo("still open")
	conn.close()
}
