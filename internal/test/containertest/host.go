package containertest

import (
	"context"
	_ "embed"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const (
	// where scripts/container-deps.sh installs programs
	programs         = "/opt/weir-test-deps/bin"
	registryPrograms = "/opt/weir-test-deps-registries/bin"
	// commandTimeout exceeds the 5 minutes that tests give kubectl and Helm, so that these report what they waited for.
	commandTimeout = 6 * time.Minute
)

// Host is a machine in namespaces of its own on which containers run.
type Host struct {
	t     testing.TB
	dir   string
	group string   // control group of all containers, in each hierarchy
	init  string   // PID of its first process
	env   []string // for the programs that Run starts
}

// start runs a script as the first process of a new host. The script gets the host's directory and its control group.
func start(t testing.TB, script string, env func(dir string) []string, ready func(h *Host) error) *Host {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Fatal("containers need root")
	}
	if _, err := os.Stat(programs); err != nil {
		t.Fatal("run scripts/container-deps.sh first")
	}
	dir, err := os.MkdirTemp("", "weir-containers-") // a short path, because sockets lie in it
	if err != nil {
		t.Fatal(err)
	}
	h := &Host{t: t, dir: dir, group: filepath.Base(dir)}
	h.env = append([]string{"STATE_DIRECTORY=" + dir, "KUBECACHEDIR=" + filepath.Join(dir, "cache")}, env(dir)...)
	t.Cleanup(h.remove)
	t.Cleanup(func() {
		if t.Failed() {
			h.printLogs()
		}
	})
	file := filepath.Join(dir, "start.sh")
	if err := os.WriteFile(file, []byte(script), 0o600); err != nil {
		t.Fatal(err)
	}
	p := weirtest.Start(t, "unshare", []string{"--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", file, dir, h.group}, func() bool {
		return h.find() && ready(h) == nil
	})
	t.Cleanup(func() {
		// The logs of the containers and pods that still exist. grep fails if it finds nothing.
		stacks, _ := h.TryRun("sh", "-c", `grep -hs stack "$0"/data/containers/*/*.log /var/log/pods/*/*/*.log`, dir)
		weirtest.CheckPanics(t, stacks)
		// It ends all others of its PID namespace.
		_ = exec.Command("kill", "-KILL", h.init).Run()
		p.Kill()
	})
	return h
}

// find looks for the host's first process, which has written its PID as seen from outside.
func (h *Host) find() bool {
	if h.init != "" {
		return true
	}
	out, err := exec.Command("pgrep", "--full", "--oldest", "^sh "+h.dir+"/start.sh").Output()
	h.init = strings.TrimSpace(string(out))
	return err == nil && h.init != ""
}

// Run runs a program on the host and returns what it prints. The test fails if the program does.
func (h *Host) Run(program string, args ...string) string {
	h.t.Helper()
	out, err := h.TryRun(program, args...)
	if err != nil {
		h.t.Fatalf("%s %s: %v\n%s", program, strings.Join(args, " "), err, out)
	}
	return out
}

// TryRun is Run for programs that may fail.
func (h *Host) TryRun(program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	args = append(append([]string{"--target", h.init, "--net", "--mount", "--pid", "env"}, h.env...), append([]string{program}, args...)...)
	out, err := exec.CommandContext(ctx, "nsenter", args...).CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// Image returns an archive of an image that contains only busybox and a page. Its containers serve the page at a port.
func (h *Host) Image(name, page, port string) string {
	h.t.Helper()
	file := filepath.Join(h.dir, "image.tar")
	if out, err := exec.Command("sh", "-c", imageScript, "sh", file, name, page, port).CombinedOutput(); err != nil {
		h.t.Fatalf("write an image: %v\n%s", err, out)
	}
	return file
}

//go:embed image.sh
var imageScript string

func (h *Host) printLogs() {
	logs, _ := filepath.Glob(filepath.Join(h.dir, "logs", "*"))
	for _, file := range logs {
		text, err := os.ReadFile(file)
		if err == nil {
			h.t.Logf("--- end of %s:\n%s", filepath.Base(file), text[max(0, len(text)-2000):])
		}
	}
}

// remove removes the host's files and control groups. The kernel needs a moment to notice that their processes have ended.
func (h *Host) remove() {
	if err := os.RemoveAll(h.dir); err != nil {
		h.t.Errorf("remove the host's files: %v", err)
	}
	var left error
	for range 100 {
		groups, _ := filepath.Glob("/sys/fs/cgroup/*/" + h.group)
		if _, err := os.Stat("/sys/fs/cgroup/" + h.group); err == nil {
			groups = append(groups, "/sys/fs/cgroup/"+h.group)
		}
		left = nil
		for _, group := range groups {
			left = errors.Join(left, exec.Command("find", group, "-depth", "-type", "d", "-exec", "rmdir", "{}", "+").Run())
		}
		if left == nil {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	h.t.Errorf("remove the host's control groups: %v", left)
}
