//go:build system

package packaging_test

import (
	"bytes"
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// soon is the time limit for things that should happen at once. It is long because the machine may be busy.
const soon = time.Minute

// machine is a Debian system with systemd, in namespaces that end with the test. It has no network but loopback.
type machine struct {
	t    *testing.T
	init string // process id of its systemd
}

// newMachine boots a system with the files of a root directory, which it does not change. It needs root.
func newMachine(t *testing.T, root string) *machine {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Fatal("a machine with systemd needs root")
	}
	dir := t.TempDir()
	group := "weir-" + strconv.Itoa(os.Getpid()) + "-" + filepath.Base(filepath.Dir(dir)) // has the test's name
	t.Cleanup(func() { removeGroup(t, group) })
	script, err := filepath.Abs("testdata/machine.sh")
	if err != nil {
		t.Fatal(err)
	}
	m := &machine{t: t}
	p := weirtest.Start(t, "unshare", []string{"--mount", "--propagation", "private", "sh", script, dir, root, group}, func() bool {
		return m.find(group) && exec.Command("nsenter", m.command("systemctl", "is-active", "sysinit.target")...).Run() == nil
	})
	t.Cleanup(p.Kill) // systemd would take its time
	t.Cleanup(func() {
		_, _ = m.try("journalctl", "--no-pager", "--all", "-u", "weir") // TryRun looks for panics in the output
	})
	return m
}

// find looks for the systemd in a control group.
func (m *machine) find(group string) bool {
	files, _ := filepath.Glob("/sys/fs/cgroup/" + group + "/init.scope/cgroup.procs")
	more, _ := filepath.Glob("/sys/fs/cgroup/unified/" + group + "/init.scope/cgroup.procs")
	for _, file := range append(files, more...) {
		text, err := os.ReadFile(file)
		for pid := range strings.FieldsSeq(string(text)) {
			name, _ := os.ReadFile("/proc/" + pid + "/comm")
			if err == nil && string(name) == "systemd\n" {
				m.init = pid
				return true
			}
		}
	}
	return false
}

// removeGroup removes a control group with those below it. The kernel needs a moment to notice that their processes have ended.
func removeGroup(t *testing.T, group string) {
	t.Helper()
	weirtest.Eventually(t, soon, func() bool {
		left := false
		for _, top := range []string{"/sys/fs/cgroup/", "/sys/fs/cgroup/unified/"} {
			if _, err := os.Stat(top + group); err == nil {
				_ = exec.Command("find", top+group, "-depth", "-type", "d", "-exec", "rmdir", "{}", ";").Run()
				_, err = os.Stat(top + group)
				left = left || err == nil
			}
		}
		return !left
	}, "the control groups of the machine are removed")
}

// command returns the arguments of nsenter that run a program on the machine.
func (m *machine) command(args ...string) []string {
	return append([]string{"--target", m.init, "--all", "--root", "env", "--chdir=/", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "DEBIAN_FRONTEND=noninteractive"}, args...)
}

// try runs a program and returns what it prints.
func (m *machine) try(args ...string) (string, error) {
	m.t.Helper()
	start := time.Now()
	out, err := weirtest.TryRun(m.t, "nsenter", m.command(args...)...)
	m.t.Logf("%v: %s", time.Since(start).Round(time.Millisecond), strings.Join(args, " "))
	return out, err
}

// run runs a program that must succeed.
func (m *machine) run(args ...string) string {
	m.t.Helper()
	out, err := m.try(args...)
	if err != nil {
		log, _ := m.try("journalctl", "--no-pager", "-n", "50")
		m.t.Fatalf("%s: %v\n%s\njournal:\n%s", strings.Join(args, " "), err, out, log)
	}
	return strings.TrimSpace(out)
}

// write writes a file.
func (m *machine) write(path, text string) {
	m.t.Helper()
	cmd := exec.Command("nsenter", m.command("tee", path)...)
	cmd.Stdin = strings.NewReader(text)
	if out, err := cmd.CombinedOutput(); err != nil {
		m.t.Fatalf("write %s: %v\n%s", path, err, out)
	}
}

// serve starts a service on the machine that returns each line.
func (m *machine) serve(port string) {
	m.t.Helper()
	m.run("systemd-run", "--quiet", "--unit=echo-"+port, "socat", "TCP-LISTEN:"+port+",fork,reuseaddr", "EXEC:cat")
	weirtest.Eventually(m.t, soon, func() bool {
		out, err := m.try("ss", "-Hltn", "sport", "=", ":"+port)
		return err == nil && out != ""
	}, "the echo service listens")
}

// connection is a TCP connection between two programs of the machine.
type connection struct {
	t   *testing.T
	in  io.WriteCloser
	out io.Reader
}

// dial connects to a port on the machine.
func (m *machine) dial(port string) *connection {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	cmd := exec.CommandContext(ctx, "nsenter", m.command("socat", "-", "TCP:127.0.0.1:"+port)...)
	in, err := cmd.StdinPipe()
	if err != nil {
		m.t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		m.t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() {
		cancel()
		_ = cmd.Wait()
	})
	return &connection{m.t, in, out}
}

// echo sends a line and wants it back.
func (c *connection) echo(line string) {
	c.t.Helper()
	if _, err := io.WriteString(c.in, line+"\n"); err != nil {
		c.t.Fatalf("send %q: %v", line, err)
	}
	got := make([]byte, len(line)+1)
	if _, err := io.ReadFull(c.out, got); err != nil || !bytes.Equal(got, []byte(line+"\n")) {
		c.t.Fatalf("%q comes back for %q: %v", got, line, err)
	}
}

// close ends the connection and waits until the other side has done so, too.
func (c *connection) close() {
	c.t.Helper()
	_ = c.in.Close()
	if rest, err := io.ReadAll(c.out); err != nil || len(rest) > 0 {
		c.t.Fatalf("at the end of the connection: %q, %v", rest, err)
	}
}

// echoOnce sends a line over a connection of its own and wants it back.
func (m *machine) echoOnce(port, line string) {
	m.t.Helper()
	c := m.dial(port)
	c.echo(line)
	c.close()
}
