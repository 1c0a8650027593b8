//go:build system

package packaging_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// releases has the directories that dist has written, by version and formats. The tests share them.
var releases struct {
	sync.Mutex
	dirs map[string]string
}

// dist writes files of a release to a directory, and returns that.
func dist(t *testing.T, version, formats string) string {
	t.Helper()
	releases.Lock()
	defer releases.Unlock()
	if dir, made := releases.dirs[version+" "+formats]; made {
		return dir
	}
	out, err := os.MkdirTemp("", "weir-release-")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("go", "run", "../../../packaging/dist", "-source", "../../..", "-out", out, "-version", version, "-commit", "0123456789abcdef", "-time", "1700000000", "-formats", formats, "-arch", runtime.GOARCH)
	cmd.Env = append(os.Environ(), "GOTOOLCHAIN=auto")
	if text, err := cmd.CombinedOutput(); err != nil {
		os.RemoveAll(out)
		t.Fatalf("dist: %v\n%s", err, text)
	}
	if releases.dirs == nil {
		releases.dirs = map[string]string{}
	}
	releases.dirs[version+" "+formats] = out
	return out
}

// removeReleases removes what dist has written.
func removeReleases() {
	for _, dir := range releases.dirs {
		_ = os.RemoveAll(dir) // below the directory for temporary files
	}
}

// firstRelease returns the directory of v1.0.0 in all formats of the default build, which all tests share.
func firstRelease(t *testing.T) string {
	t.Helper()
	return dist(t, "v1.0.0", "deb,rpm,tar,image")
}

// file returns the only file in a directory that matches a pattern.
func file(t *testing.T, dir, pattern string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(dir, pattern))
	if err != nil || len(found) != 1 {
		t.Fatalf("%s in %s: %q, %v", pattern, dir, found, err)
	}
	return found[0]
}

const echoConfig = `entryPoints: { low: { address: ":80" } }
accessLog: { path: /var/log/weir/access.log }
tcp:
  routers: { all: { rule: "HostSNI(` + "`*`" + `)", service: echo } }
  services: { echo: { loadBalancer: { servers: [ { address: "127.0.0.1:7000" } ] } } }
`

// packageManager has the commands that differ.
type packageManager struct {
	format  string
	install []string // and upgrade
	remove  []string
}

var dpkg = packageManager{"deb", []string{"dpkg", "--install"}, []string{"dpkg", "--remove", "weir"}}

// testLifecycle installs, upgrades and removes weir with traffic on.
func testLifecycle(t *testing.T, root string, p packageManager) *machine {
	first, second := file(t, firstRelease(t), "*."+p.format), file(t, dist(t, "v1.1.0", p.format), "*."+p.format)
	m := newMachine(t, root)
	copyTo := func(from, to string) string {
		text, err := os.ReadFile(from)
		if err != nil {
			t.Fatal(err)
		}
		m.write(to, string(text))
		return to
	}
	first, second = copyTo(first, "/tmp/first."+p.format), copyTo(second, "/tmp/second."+p.format)

	m.run(append(p.install, first)...)
	if p.format == "rpm" {
		m.run("systemctl", "enable", "--now", "weir")
	}
	if got := m.run("weir", "health"); got != "ready" {
		t.Errorf("after the installation: %s", got)
	}
	if listening := m.run("ss", "-Hlnt"); strings.Count(listening, "\n") != 0 || !strings.Contains(listening, "127.0.0.1:9901") {
		t.Errorf("as it comes, weir listens on:\n%s", listening)
	}

	m.serve("7000")
	m.write("/etc/weir/site.yaml", echoConfig)
	m.run("sh", "-c", "echo '# by the operator' >>/etc/weir/weir.yaml")
	m.run("systemctl", "restart", "weir") // for accessLog
	conn := m.dial("80")
	conn.echo("before the upgrade")

	m.write("/etc/weir/bad.yaml", "tcp: { routers: { all: {} } }\n")
	if out, err := m.try("systemctl", "reload", "weir"); err == nil {
		t.Errorf("systemctl reload accepts a configuration with errors: %s", out)
	}
	m.run("rm", "/etc/weir/bad.yaml")
	m.run("systemctl", "reload", "weir")

	// Without a good configuration, the new version could not start.
	running := func() string { return m.run("curl", "-s", "http://127.0.0.1:9901/version") }
	m.write("/etc/weir/bad.yaml", "tcp: { routers: { all: {} } }\n")
	said := m.run(append(p.install, second)...)
	if !strings.Contains(said, "the old version keeps running") || !strings.Contains(running(), "v1.0.0") {
		t.Errorf("upgrade with a bad configuration: the package says:\n%s\nand this is running: %s", said, running())
	}
	conn.echo("after the refused upgrade")
	m.run("rm", "/etc/weir/bad.yaml")

	said = m.run(append(p.install, second)...)
	if !strings.Contains(running(), "v1.1.0") {
		t.Errorf("upgrade: the package says:\n%s\nand this is running: %s", said, running())
	}
	conn.echo("after the upgrade")
	conn.close()
	m.echoOnce("80", "a new connection")
	if config := m.run("cat", "/etc/weir/weir.yaml"); !strings.Contains(config, "# by the operator") {
		t.Error("the upgrade has replaced the configuration")
	}
	m.run("systemctl", "restart", "weir")
	if got := running(); !strings.Contains(got, "v1.1.0") {
		t.Errorf("after a restart, this is running: %s", got)
	}
	m.echoOnce("80", "after the restart")

	// Who has stopped weir does not want an upgrade to start it.
	m.run("systemctl", "stop", "weir")
	m.run(append(p.install, first)...)
	if out, err := m.try("systemctl", "is-active", "weir"); err == nil {
		t.Errorf("an upgrade starts a weir that was stopped: %s", out)
	}
	m.run("systemctl", "start", "weir")
	m.run(p.remove...)
	if out, err := m.try("pgrep", "-x", "weir"); err == nil {
		t.Errorf("weir is removed and still running: %s", out)
	}
	return m
}

// getAddress gives weir a virtual address, and the rights for it as weir says.
func (m *machine) getAddress() {
	m.t.Helper()
	for _, line := range []string{"link add eth0 type veth peer name eth1", "link set eth0 up", "link set eth1 up", "address add 192.0.2.2/24 dev eth0"} {
		m.run(append([]string{"ip"}, strings.Fields(line)...)...)
	}
	m.write("/etc/weir/cluster.key", "YmVuY2gta2V5LW9mLTMyLWJ5dGVzLWV4YWN0bHktLi4=")
	m.write("/etc/weir/cluster.yaml", `cluster: { name: prod, node: lb-1, bind: "192.0.2.2:7946", join: ["192.0.2.2"], keyFile: /etc/weir/cluster.key, addresses: [ { address: 192.0.2.10 } ] }`)
	mend := func() string {
		out, _ := m.try("weir", "check", "--host", "-c", "/etc/weir")
		_, found, _ := strings.Cut(out, "install -D")
		found, _, _ = strings.Cut(found, ")\n")
		return found
	}
	line := mend()
	if line == "" {
		m.t.Fatal("weir check --host does not say how to grant the rights for a virtual address")
	}
	m.run("sh", "-c", "install -D"+line)
	if left := mend(); left != "" {
		m.t.Errorf("weir check --host still wants: %s", left)
	}
	weirtest.Eventually(m.t, soon, func() bool {
		out, _ := m.try("ip", "-o", "address", "show", "dev", "eth0")
		return strings.Contains(out, "192.0.2.10/32")
	}, "the service has its virtual address")
	m.run("sh", "-c", "rm -r /etc/weir/cluster.* /etc/systemd/system/weir.service.d")
}

// TestDebianPackage installs the .deb on this Debian, below an overlay.
func TestDebianPackage(t *testing.T) {
	t.Parallel()
	m := testLifecycle(t, "/", dpkg)
	m.run("test", "-e", "/etc/weir/weir.yaml")
	m.run("dpkg", "--install", "/tmp/second.deb")
	if files := m.run("dpkg-query", "--show", "--showformat", "${Conffiles}", "weir"); strings.Contains(files, "/etc/weir/") {
		t.Errorf("a change of the sample would make dpkg prompt in an upgrade; the conffiles are:\n%s", files)
	}
	if got := m.run("weir", "health"); got != "ready" {
		t.Errorf("after the second installation: %s", got)
	}
	m.run("logrotate", "--force", "/etc/logrotate.d/weir")
	m.echoOnce("80", "after logrotate")
	weirtest.Eventually(t, soon, func() bool {
		out, err := m.try("sh", "-c", "grep -c Protocol /var/log/weir/access.log.1 && stat -c %U /var/log/weir/access.log")
		return err == nil && strings.HasSuffix(out, "\nweir\n")
	}, "weir writes to a new access log")
	m.getAddress()
	m.run("dpkg", "--purge", "weir")
	if left := m.run("sh", "-c", "ls -d /etc/weir/* /var/lib/weir /var/log/weir /etc/logrotate.d/weir 2>/dev/null || true"); left != "/etc/weir/site.yaml" {
		t.Errorf("purge leaves %s; want the operator's file only", left)
	}
}
