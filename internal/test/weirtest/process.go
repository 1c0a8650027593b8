package weirtest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

const (
	startTimeout = 2 * time.Minute  // until the program is ready; on a busy machine, a Java program needs half a minute
	stopTimeout  = 10 * time.Second // from the first signal to SIGKILL
	logLimit     = 256 << 10        // bytes at the end of a program's output that are kept
)

// Process is a program started for a test, with its children. It ends with the test, or when the test binary dies. Only one
// goroutine may use its methods at a time, except Log and Done.
//
// The program has temporary home and state directories. The test fails if the output shows a recovered panic of weir.
type Process struct {
	t      testing.TB
	spec   spec
	log    logTail
	panics PanicWatch
	run    *running // the last start of the program
}

// spec says how a program is started and stopped, and when it is ready.
type spec struct {
	name       string
	path       string
	args       []string
	dir        string
	env        []string
	credential *syscall.Credential // nil: the user of the test
	host       *Host               // nil: that of the test process
	stopSignal syscall.Signal      // 0: SIGTERM
	ready      func(ctx context.Context) error
}

// running is a program from its start to its end.
type running struct {
	pid  int
	done chan struct{} // closed when the program has ended; err and state are set before
	err  error
	code int
}

func startProcess(t testing.TB, s spec) *Process {
	t.Helper()
	p := &Process{t: t}
	p.prepare(s)
	p.Start()
	return p
}

// prepare sets what is to be started, and registers its cleanup.
func (p *Process) prepare(s spec) {
	p.spec = s
	p.spec.host = hostOf(p.t)
	p.spec.env = append(homeEnv(p.t), s.env...)
	p.t.Cleanup(func() {
		p.Stop()
		p.panics.check(p.t, 0)
		if p.t.Failed() {
			p.t.Logf("--- log of %s:\n%s--- end of log of %s", p.spec.name, p.Log(), p.spec.name)
		}
	})
}

// Start starts the program again after Stop or Kill, with the same directory and addresses, and waits until it is ready.
func (p *Process) Start() {
	p.t.Helper()
	p.launch()
	p.awaitReady()
}

// StartAll starts programs that need each other: it starts all of them before it waits until they are ready.
func StartAll(processes ...*Process) {
	for _, p := range processes {
		p.t.Helper()
		p.launch()
	}
	for _, p := range processes {
		p.awaitReady()
	}
}

func (p *Process) launch() {
	p.t.Helper()
	run, err := launch(p.spec, io.MultiWriter(&p.log, &p.panics))
	if err != nil {
		p.t.Fatalf("start %s: %v", p.spec.name, err)
	}
	p.run = run
}

// launch starts the program on a thread that exists as long as the program. The kernel sends the parent-death signal when
// the thread ends that has started it, and the Go runtime ends threads at any time.
func launch(s spec, log io.Writer) (*running, error) {
	cmd := exec.Command(s.path, s.args...)
	cmd.Dir = s.dir
	cmd.Env = append(os.Environ(), s.env...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.WaitDelay = 2 * time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL, Credential: s.credential}
	run := &running{done: make(chan struct{})}
	started := make(chan error)
	go func() {
		runtime.LockOSThread()
		var err error
		if s.host == nil {
			defer runtime.UnlockOSThread()
		} else {
			err = s.host.join()
		}
		if err == nil {
			err = cmd.Start()
		}
		if err == nil {
			run.pid = cmd.Process.Pid
		}
		started <- err
		if err != nil {
			return
		}
		run.err = cmd.Wait()
		run.code = cmd.ProcessState.ExitCode()
		close(run.done)
	}()
	return run, <-started
}

func (p *Process) awaitReady() {
	p.t.Helper()
	if p.spec.ready == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	var last error
	ready := Poll(startTimeout, func() bool {
		if p.exited() {
			p.t.Fatalf("%s ended while starting: %v", p.spec.name, p.run.err)
		}
		here(p.t, func() { last = p.spec.ready(ctx) })
		return last == nil
	})
	if !ready {
		p.t.Fatalf("%s is not ready after %v: %v", p.spec.name, startTimeout, last)
	}
}

func (p *Process) exited() bool {
	select {
	case <-p.run.done:
		return true
	default:
		return false
	}
}

// PID returns the process id.
func (p *Process) PID() int { return p.run.pid }

// Done returns a channel that is closed when the program has ended.
func (p *Process) Done() <-chan struct{} { return p.run.done }

// ExitCode waits at most d for the program to end, and returns its exit code, or -1 if a signal ended it.
func (p *Process) ExitCode(d time.Duration) int {
	p.t.Helper()
	select {
	case <-p.run.done:
	case <-time.After(d):
		p.t.Fatalf("%s has not ended after %v", p.spec.name, d)
	}
	return p.run.code
}

// Log returns the last 256 KiB of the program's standard output and error.
func (p *Process) Log() string { return p.log.String() }

// Signal sends a signal to the program, not to its children.
func (p *Process) Signal(s syscall.Signal) {
	p.t.Helper()
	if p.exited() {
		p.t.Fatalf("signal %v for %s, which has ended", s, p.spec.name)
	}
	if err := syscall.Kill(p.run.pid, s); err != nil {
		p.t.Fatalf("signal %v for %s: %v", s, p.spec.name, err)
	}
}

// Stop ends the program with its stop signal, and with SIGKILL after ten seconds. It may be called repeatedly.
func (p *Process) Stop() {
	if p.run == nil || p.exited() {
		return
	}
	polite := p.spec.stopSignal
	if polite == 0 {
		polite = syscall.SIGTERM
	}
	p.Resume() // a paused process handles no signal but SIGKILL
	_ = syscall.Kill(p.run.pid, polite)
	select {
	case <-p.run.done:
	case <-time.After(stopTimeout):
		p.t.Logf("%s did not stop within %v, killing it", p.spec.name, stopTimeout)
		p.Kill()
	}
}

// Kill ends the program and its children with SIGKILL.
func (p *Process) Kill() {
	if p.run == nil || p.exited() {
		return
	}
	// Paused first, so that it cannot start further children meanwhile.
	_ = syscall.Kill(p.run.pid, syscall.SIGSTOP)
	victims := children(p.run.pid)
	_ = syscall.Kill(-p.run.pid, syscall.SIGKILL)
	for _, pid := range victims {
		// PostgreSQL's children have sessions of their own and are not in the process group.
		_ = syscall.Kill(pid, syscall.SIGKILL)
	}
	<-p.run.done
}

// Pause suspends the program and its process group. Connections stay open, and the kernel still accepts new ones.
func (p *Process) Pause() { p.signalGroup(syscall.SIGSTOP) }

// Resume ends the effect of Pause.
func (p *Process) Resume() { p.signalGroup(syscall.SIGCONT) }

func (p *Process) signalGroup(s syscall.Signal) {
	if p.exited() {
		return
	}
	_ = syscall.Kill(-p.run.pid, s)
	for _, pid := range children(p.run.pid) {
		_ = syscall.Kill(pid, s)
	}
}

// children returns the process ids of the direct children.
func children(pid int) []int {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	var out []int
	for _, list := range lists {
		text, err := os.ReadFile(list)
		if err != nil {
			continue
		}
		for field := range strings.FieldsSeq(string(text)) {
			if child, err := strconv.Atoi(field); err == nil {
				out = append(out, child)
			}
		}
	}
	return out
}

// serverDir creates a data directory owned by the user c. t.TempDir is not suitable: other users cannot access its parent,
// and its name may be too long for a Unix socket.
func serverDir(t testing.TB, name string, c *syscall.Credential) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "weirtest-"+name+"-")
	if err != nil {
		t.Fatalf("make a directory for %s: %v", name, err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Errorf("remove the directory of %s: %v", name, err)
		}
	})
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatalf("open the directory of %s: %v", name, err)
	}
	give(t, dir, c)
	return dir
}

// give changes the owner of a file to the user of a server.
func give(t testing.TB, path string, c *syscall.Credential) {
	t.Helper()
	if c == nil {
		return
	}
	if err := os.Chown(path, int(c.Uid), int(c.Gid)); err != nil {
		t.Fatalf("give %s away: %v", path, err)
	}
}

// giveCopy copies a file to a server's directory. Only the server can read the copy, because databases reject keys that
// others can read.
func giveCopy(t testing.TB, from, dir, name string, c *syscall.Credential) string {
	t.Helper()
	content, err := os.ReadFile(from)
	if err != nil {
		t.Fatalf("read %s: %v", from, err)
	}
	to := filepath.Join(dir, name)
	writeFile(t, to, 0o600, content)
	give(t, to, c)
	return to
}

// unprivileged returns the first of the named users that exists, or nil if the test does not run as root.
func unprivileged(t testing.TB, names ...string) *syscall.Credential {
	t.Helper()
	if os.Geteuid() != 0 {
		return nil
	}
	for _, name := range names {
		u, err := user.Lookup(name)
		if err != nil {
			continue
		}
		uid, errUID := strconv.ParseUint(u.Uid, 10, 32)
		gid, errGID := strconv.ParseUint(u.Gid, 10, 32)
		if err := errors.Join(errUID, errGID); err != nil {
			t.Fatalf("user %s has no numeric ids: %v", name, err)
		}
		return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid), NoSetGroups: false}
	}
	t.Fatalf("none of the users %v exists", names)
	return nil
}

// runAs runs a program as the given user and waits for its end.
func runAs(t testing.TB, c *syscall.Credential, dir, path string, args ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), runTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Dir = dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: c}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", filepath.Base(path), err, out)
	}
}

// logTail keeps the last logLimit bytes written to it.
type logTail struct {
	mu   sync.Mutex
	text []byte
}

func (l *logTail) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text = append(l.text, b...)
	if len(l.text) > 2*logLimit {
		l.text = append(l.text[:0], l.text[len(l.text)-logLimit:]...)
	}
	return len(b), nil
}

func (l *logTail) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return string(l.text[max(0, len(l.text)-logLimit):])
}

// makeDir makes a directory of a server.
func makeDir(t testing.TB, path string, c *syscall.Credential) {
	t.Helper()
	if err := os.Mkdir(path, 0o755); err != nil {
		t.Fatal(err)
	}
	give(t, path, c)
}
