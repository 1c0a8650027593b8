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

	"github.com/coreos/go-systemd/v22/activation"

	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/server/internal/handover"
)

// systemd waits for the end of a service's main process before it starts the service again. A process with open connections cannot
// end at once, so below systemd the main process is a supervisor without any connection, and weir is its child:
//
//   - At systemctl restart, the supervisor gets SIGINT (RestartKillSignal=) and exits. Its child goes on serving. systemd starts the
//     next supervisor, which starts the process that takes over: see restart.go.
//   - At systemctl stop, the supervisor gets SIGTERM, passes it to all processes of the service, and exits after them.
//   - When a stop takes too long, or the process that serves hangs, the supervisor gets SIGABRT (WatchdogSignal=,
//     TimeoutStopFailureMode=abort) and ends what hangs.
//   - Other signals go to the process that serves. If that dies, the supervisor removes its virtual addresses and exits with an error, and systemd
//     restarts the service.

const (
	restartVariable    = "WEIR_RESTART"    // "handover" asks for a supervisor
	supervisorVariable = "WEIR_SUPERVISOR" // its process id, and the number of the inherited pipe to it
)

// WantsSupervisor reports whether systemd has started this process as a service that is to have a supervisor.
func WantsSupervisor() bool {
	return os.Getenv(restartVariable) == "handover" && os.Getenv("NOTIFY_SOCKET") != "" && os.Getppid() == 1
}

// SupervisorPoll is how often the supervisor looks whether the process that serves is alive. It is not always its child.
const SupervisorPoll = 200 * time.Millisecond

// retryInterval is how often systemd starts a weir that ends at once, for example because of its configuration.
const retryInterval = 3 * time.Second

// Supervise runs this program again as a child, until systemd ends the service or restarts it, or the child has died.
func Supervise() error {
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGABRT)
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
	stored := storedLinks()
	cmd := SameCommand(program)
	(&Supervisor{os.Getpid(), write}).PassTo(cmd)
	if len(stored) == 0 {
		err = cmd.Start()
	} else {
		err = stored[len(stored)-1].StartFor(cmd)
	}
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
			left := vip.RemoveStale()
			if pid := int(serving.Load()); pid != cmd.Process.Pid {
				return errors.Join(fmt.Errorf("process %d has ended", pid), left)
			}
			if err := <-exited; err != nil {
				time.Sleep(time.Until(started.Add(retryInterval)))
				return errors.Join(fmt.Errorf("process %d has ended: %w", cmd.Process.Pid, err), left)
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
				endProcesses([]int{pid})
				return fmt.Errorf("process %d did not respond", pid)
			default:
				_ = syscall.Kill(int(serving.Load()), sig.(syscall.Signal)) // fails only if it has ended
			}
		}
	}
}

// followServing keeps the id of the process that serves, which upgrades change, and returns when that process has ended.
func followServing(pipe *os.File, serving *atomic.Int64) {
	buffer := make([]byte, 512)
	for {
		alive, wait := IsAlive(int(serving.Load())), SupervisorPoll
		if !alive {
			wait = 10 * time.Millisecond // it may have named another process before its end
		}
		_ = pipe.SetReadDeadline(time.Now().Add(wait)) // pipes have deadlines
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

func IsAlive(pid int) bool { return !errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) }

// stopService tells all processes of the service to stop, and waits for their end. Further signals repeat that.
func stopService(signals <-chan os.Signal) {
	tick := time.NewTicker(PollInterval)
	defer tick.Stop()
	for tell := true; ; {
		others := otherProcesses()
		if len(others) == 0 {
			return
		}
		for _, pid := range others {
			if tell {
				_ = syscall.Kill(pid, syscall.SIGTERM) // fails only if it has ended
			}
		}
		select {
		case sig := <-signals:
			tell = sig == syscall.SIGTERM
			if sig == syscall.SIGABRT {
				endProcesses(others)
			}
		case <-tick.C:
			tell = false
		}
	}
}

// abortTimeout is how long a process may take to write the stacks of its goroutines.
const abortTimeout = 2 * time.Second

// endProcesses ends processes at once. They log what they were doing if they still can.
func endProcesses(pids []int) {
	for _, sig := range []syscall.Signal{syscall.SIGABRT, syscall.SIGKILL} {
		for _, pid := range pids {
			_ = syscall.Kill(pid, sig) // fails only if it has ended
		}
		for deadline := time.Now().Add(abortTimeout); slices.ContainsFunc(pids, IsAlive) && time.Now().Before(deadline); {
			time.Sleep(PollInterval)
		}
	}
}

// otherProcesses returns the processes of the service, which are those of its control group, without this one.
func otherProcesses() (pids []int) {
	groups, _ := os.ReadFile("/proc/self/cgroup") // without it, there is no group
	text, _ := os.ReadFile(processList(string(groups), func(path string) bool { _, err := os.Stat(path); return err == nil }))
	for field := range strings.FieldsSeq(string(text)) {
		// 0 stands for a process of another PID namespace.
		if pid, err := strconv.Atoi(field); err == nil && pid > 1 && pid != os.Getpid() {
			pids = append(pids, pid)
		}
	}
	return pids
}

// processList returns the file that lists the processes of the service to which a process with these control groups belongs, or nothing
// if they are not those of a service.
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

// storedLinks returns the links to processes that wait for their replacement, the newest last. systemd has kept them.
func storedLinks() (links []*handover.Link) {
	for _, f := range activation.Files(true) {
		if f.Name() != storeName {
			_ = f.Close()
		} else if l, err := handover.Attach(f); err == nil {
			links = append(links, l)
		}
	}
	return links
}

// Supervisor is what a process that serves knows of its supervisor; nil = it has none.
type Supervisor struct {
	pid  int
	pipe *os.File // takes the ids of processes that serve
}

// FindSupervisor returns the supervisor that has started this process or one before it, nil if there is none.
func FindSupervisor() (*Supervisor, error) {
	text, ok := os.LookupEnv(supervisorVariable)
	if !ok {
		return nil, nil
	}
	_ = os.Unsetenv(supervisorVariable) // for programs that this process starts
	var pid, fd int
	if _, err := fmt.Sscanf(text, "%d %d", &pid, &fd); err != nil || fd < 3 {
		return nil, fmt.Errorf("%s=%q is not a process id and a descriptor", supervisorVariable, text)
	}
	syscall.CloseOnExec(fd)
	return &Supervisor{pid, os.NewFile(uintptr(fd), "supervisor")}, nil
}

// PassTo makes the process that cmd will start a child of the same supervisor.
func (p *Supervisor) PassTo(cmd *exec.Cmd) {
	if p != nil {
		cmd.Env = append(cmd.Env, fmt.Sprintf("%s=%d %d", supervisorVariable, p.pid, 3+len(cmd.ExtraFiles)))
		cmd.ExtraFiles = append(cmd.ExtraFiles, p.pipe)
	}
}

// follow tells the supervisor which process serves from now on.
func (p *Supervisor) follow(pid int) {
	_, _ = fmt.Fprintln(p.pipe, pid) // fails only if it has ended
}

// Alive reports whether the supervisor still runs.
func (p *Supervisor) Alive() bool { return IsAlive(p.pid) }

// PollInterval is how often a process that is expected to end is checked.
const PollInterval = 20 * time.Millisecond

// storeName is the name of the stored descriptor.
const storeName = "weir"

// SameCommand returns the command that starts a program as this one was started.
func SameCommand(program string) *exec.Cmd {
	cmd := exec.Command(program, os.Args[1:]...)
	cmd.Args[0] = os.Args[0]
	cmd.Env = successorEnv(os.Environ())
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	return cmd
}

// ProgramPath returns the program to start: by the path of the command line, which may be a symbolic link that names another version
// by now, or else that of the running program.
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

// successorEnv removes what service managers address to this process by its PID. Without WATCHDOG_PID, the new process feeds
// the watchdog.
func successorEnv(env []string) []string {
	return slices.DeleteFunc(env, func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return name == "WATCHDOG_PID" || name == "LISTEN_PID" || name == "LISTEN_FDS" || name == "LISTEN_FDNAMES"
	})
}

// UnderContainerInit reports whether the parent is an init program for containers, which ends the container with its child.
func UnderContainerInit() bool {
	if syscall.Getppid() != 1 {
		return false
	}
	name, err := os.ReadFile("/proc/1/comm")
	return err == nil && slices.Contains([]string{"tini", "docker-init", "dumb-init", "catatonit"}, strings.TrimSpace(string(name)))
}
