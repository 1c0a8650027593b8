package system

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/server/internal/handover"
)

// systemd waits for a service's main process to exit before it starts the service again, but a process with open
// connections cannot exit at once. Under systemd, the main process is therefore a supervisor without connections, and
// weir runs as its child:
//
//   - On systemctl restart, the supervisor receives SIGINT (RestartKillSignal=) and exits while its child keeps
//     serving. systemd starts the next supervisor, which starts the successor; see upgrade/restart.go.
//   - On systemctl stop, the supervisor forwards SIGTERM to all processes of the service, and waits for them.
//   - If a stop takes too long or the serving process hangs, the supervisor receives SIGABRT (WatchdogSignal=,
//     TimeoutStopFailureMode=abort) and kills the hung processes.
//   - Other signals are forwarded to the serving process. If that process dies, the supervisor removes its virtual IPs
//     and exits with an error, and systemd restarts the service.

const (
	restartVariable    = "WEIR_RESTART"    // the value "handover" enables the supervisor
	supervisorVariable = "WEIR_SUPERVISOR" // the supervisor's PID, and the descriptor of the inherited pipe to it
	storeName          = "weir"            // name of the descriptor in systemd's descriptor store

	retryInterval = 3 * time.Second // minimum time between starts if weir exits at once, as with a bad configuration
	abortTimeout  = 2 * time.Second // how long a process may take to write its goroutine stacks

	// SupervisorPollInterval is how often the supervisor checks the serving process, which is not always its child.
	SupervisorPollInterval = 200 * time.Millisecond
	// PollInterval is how often to check a process that is expected to exit.
	PollInterval = 20 * time.Millisecond
)

// WantsSupervisor reports whether systemd has started this process as a service that should have a supervisor.
func WantsSupervisor() bool {
	return os.Getenv(restartVariable) == "handover" && os.Getenv("NOTIFY_SOCKET") != "" && os.Getppid() == 1
}

// Supervise runs this program as a child until systemd stops or restarts the service, or the serving process exits.
// Its arguments are the results of FindSockets.
func Supervise(sockets Sockets, others []*os.File) error {
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2,
		syscall.SIGABRT)
	defer signal.Stop(signals)
	program, err := ProgramPath(os.Args[0])
	if err != nil {
		return err
	}
	read, write, err := os.Pipe()
	if err != nil {
		return err
	}
	defer read.Close()
	stored := storedLinks(others)
	cmd := SuccessorCommand(program)
	(&Supervisor{os.Getpid(), write}).PassTo(cmd)
	release, err := sockets.PassTo(cmd)
	switch {
	case err != nil:
	case len(stored) == 0:
		err = cmd.Start()
	default:
		err = stored[len(stored)-1].StartFor(cmd)
	}
	release()
	_ = write.Close()
	for _, l := range stored {
		_ = l.Close()
	}
	if err != nil {
		return fmt.Errorf("start %s: %w", program, err)
	}
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()

	started := time.Now()
	var serving atomic.Int64
	serving.Store(int64(cmd.Process.Pid))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		followServing(read, &serving)
	}()
	for {
		select {
		case <-ended:
			cleanupErr := vip.RemoveStale()
			if pid := int(serving.Load()); pid != cmd.Process.Pid {
				return errors.Join(fmt.Errorf("process %d has exited", pid), cleanupErr)
			}
			if err := <-exited; err != nil {
				time.Sleep(time.Until(started.Add(retryInterval)))
				return errors.Join(fmt.Errorf("process %d has exited: %w", cmd.Process.Pid, err), cleanupErr)
			}
			return nil
		case sig := <-signals:
			switch sig {
			case syscall.SIGINT:
				return nil
			case syscall.SIGTERM:
				stopService(signals)
				return nil
			case syscall.SIGABRT:
				pid := int(serving.Load())
				abortProcesses([]int{pid})
				return fmt.Errorf("process %d did not respond", pid)
			default:
				signalAll([]int{int(serving.Load())}, sig.(syscall.Signal))
			}
		}
	}
}

// followServing tracks the PID of the serving process across upgrades, and returns when that process has exited.
func followServing(pipe *os.File, serving *atomic.Int64) {
	buffer := make([]byte, 512)
	for {
		alive, wait := IsAlive(int(serving.Load())), SupervisorPollInterval
		if !alive {
			wait = 10 * time.Millisecond // it may have reported a successor before it exited
		}
		_ = pipe.SetReadDeadline(time.Now().Add(wait)) // pipes support deadlines
		n, err := pipe.Read(buffer)
		ids := strings.Fields(string(buffer[:n]))
		switch {
		case len(ids) > 0:
			if pid, err := strconv.Atoi(ids[len(ids)-1]); err == nil {
				serving.Store(int64(pid))
			}
		case !alive, err != nil && !errors.Is(err, os.ErrDeadlineExceeded):
			return
		}
	}
}

// IsAlive reports whether a process exists.
func IsAlive(pid int) bool { return !errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) }

func signalAll(pids []int, sig syscall.Signal) {
	for _, pid := range pids {
		_ = syscall.Kill(pid, sig) // fails only if the process has exited
	}
}

// stopService sends SIGTERM to all processes of the service and waits for them. It forwards each further SIGTERM.
func stopService(signals <-chan os.Signal) {
	signalAll(otherProcesses(), syscall.SIGTERM)
	for len(otherProcesses()) > 0 {
		select {
		case sig := <-signals:
			switch sig {
			case syscall.SIGTERM:
				signalAll(otherProcesses(), syscall.SIGTERM)
			case syscall.SIGABRT:
				abortProcesses(otherProcesses())
			}
		case <-time.After(PollInterval):
		}
	}
}

// abortProcesses kills processes. SIGABRT comes first, so that they log their goroutine stacks if they still can.
func abortProcesses(pids []int) {
	for _, sig := range []syscall.Signal{syscall.SIGABRT, syscall.SIGKILL} {
		signalAll(pids, sig)
		for start := time.Now(); slices.ContainsFunc(pids, IsAlive) && time.Since(start) < abortTimeout; {
			time.Sleep(PollInterval)
		}
	}
}

// otherProcesses returns the other processes in the cgroup of the service.
func otherProcesses() (pids []int) {
	groups, _ := os.ReadFile("/proc/self/cgroup") // after an error, the list is empty
	exists := func(path string) bool { _, err := os.Stat(path); return err == nil }
	text, _ := os.ReadFile(processList(string(groups), exists))
	for field := range strings.FieldsSeq(string(text)) {
		// A process in another PID namespace is listed as 0.
		if pid, err := strconv.Atoi(field); err == nil && pid > 1 && pid != os.Getpid() {
			pids = append(pids, pid)
		}
	}
	return pids
}

// processList returns the path of the service's cgroup.procs, given the content of /proc/self/cgroup. It returns "" if
// the process does not belong to a service.
func processList(groups string, exists func(path string) bool) string {
	for _, h := range []struct{ controllers, top string }{
		{"", "/sys/fs/cgroup"}, {"", "/sys/fs/cgroup/unified"}, {"name=systemd", "/sys/fs/cgroup/systemd"},
	} {
		for line := range strings.Lines(groups) {
			fields := strings.SplitN(strings.TrimSpace(line), ":", 3) // number, controllers, path
			if len(fields) != 3 || fields[1] != h.controllers || !strings.HasSuffix(fields[2], ".service") {
				continue
			}
			if list := filepath.Join(h.top, fields[2], "cgroup.procs"); exists(list) {
				return list
			}
		}
	}
	return ""
}

// storedLinks returns the links in systemd's descriptor store, newest last. They lead to processes that are waiting to
// be replaced.
func storedLinks(files []*os.File) (links []*handover.Link) {
	for _, f := range files {
		if f.Name() != storeName {
			_ = f.Close()
		} else if l, err := handover.Attach(f); err == nil {
			links = append(links, l)
		}
	}
	return links
}

// Supervisor is a serving process's handle to its supervisor. It is nil if the process has no supervisor.
type Supervisor struct {
	pid  int
	pipe *os.File // for reporting the PID of the serving process
}

// FindSupervisor returns the supervisor that started this process or one of its predecessors, or nil.
func FindSupervisor() (*Supervisor, error) {
	text, ok := os.LookupEnv(supervisorVariable)
	if !ok {
		return nil, nil
	}
	_ = os.Unsetenv(supervisorVariable) // child processes must not inherit it
	var pid, fd int
	if _, err := fmt.Sscanf(text, "%d %d", &pid, &fd); err != nil || fd < 3 {
		return nil, fmt.Errorf("%s=%q is not a process id and a descriptor", supervisorVariable, text)
	}
	syscall.CloseOnExec(fd)
	return &Supervisor{pid, os.NewFile(uintptr(fd), "supervisor")}, nil
}

// PassTo makes the process that cmd will start use the same supervisor. It does nothing if p is nil.
func (p *Supervisor) PassTo(cmd *exec.Cmd) {
	if p != nil {
		cmd.Env = append(cmd.Env, fmt.Sprintf("%s=%d %d", supervisorVariable, p.pid, 3+len(cmd.ExtraFiles)))
		cmd.ExtraFiles = append(cmd.ExtraFiles, p.pipe)
	}
}

// Alive reports whether the supervisor is still running.
func (p *Supervisor) Alive() bool { return IsAlive(p.pid) }

// SuccessorCommand returns a command that starts program with the arguments, environment and output of this process.
func SuccessorCommand(program string) *exec.Cmd {
	cmd := exec.Command(program, os.Args[1:]...)
	cmd.Args[0] = os.Args[0]
	// Remove the variables that systemd addresses to one PID. Without WATCHDOG_PID, the new process feeds the watchdog.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return name == "WATCHDOG_PID" || name == "LISTEN_PID" || name == "LISTEN_FDS" || name == "LISTEN_FDNAMES"
	})
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	return cmd
}

// ProgramPath returns the path of the program to start. It prefers the path on the command line, which may be a
// symbolic link that now points to another version, to the path of the running executable.
func ProgramPath(arg0 string) (string, error) {
	if strings.ContainsRune(arg0, '/') {
		return arg0, nil
	}
	if path, err := exec.LookPath(arg0); err == nil {
		return path, nil
	}
	path, err := os.Executable()
	if err != nil {
		return "", fmt.Errorf("find this program: %w", err)
	}
	return path, nil
}

// UnderContainerInit reports whether the parent is a container init, which stops the container when its child exits.
func UnderContainerInit() bool {
	if syscall.Getppid() != 1 {
		return false
	}
	name, err := os.ReadFile("/proc/1/comm")
	inits := []string{"tini", "docker-init", "dumb-init", "catatonit"}
	return err == nil && slices.Contains(inits, strings.TrimSpace(string(name)))
}
