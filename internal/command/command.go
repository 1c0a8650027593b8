// Package command runs the programs that a configuration names, without a shell.
package command

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	// maxOutput is how much of a program's output an error shows.
	maxOutput = 1 << 10
	// outputDelay is how long output is read after a program exits. A process that it started may keep the pipe open.
	outputDelay = time.Second
)

// Run runs a program with additional environment variables, and returns an error unless it exits with status 0. When ctx
// ends, the program's process group is killed. The program is also killed when this process dies.
func Run(ctx context.Context, args []string, env ...string) error {
	return await(ctx, args[0], func() error { return runInGroup(ctx, args, env) })
}

func runInGroup(ctx context.Context, args, env []string) error {
	runtime.LockOSThread() // the kernel sends Pdeathsig when the starting thread ends
	defer runtime.UnlockOSThread()
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	err := run(ctx, cmd, env)
	if cmd.Process != nil && os.Getpid() == 1 {
		go reapGroup(cmd.Process.Pid)
	}
	return err
}

// Launch is like Run for a program that starts a server. It kills only the program itself, and only when ctx ends.
func Launch(ctx context.Context, args []string, env ...string) error {
	return run(ctx, exec.CommandContext(ctx, args[0], args[1:]...), env)
}

func run(ctx context.Context, cmd *exec.Cmd, env []string) error {
	var out tail
	cmd.Env = append(slices.DeleteFunc(os.Environ(), isForSystemd), env...)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &out, &out, outputDelay
	err := cmd.Run()
	switch {
	case cmd.ProcessState != nil && cmd.ProcessState.Success():
		return nil
	case ctx.Err() != nil:
		err = ctx.Err()
	case cmd.ProcessState == nil:
		return err // it names the program
	}
	if text := bytes.TrimSpace(out); len(text) > 0 {
		return fmt.Errorf("%s: %w: %q", cmd.Args[0], err, text)
	}
	return fmt.Errorf("%s: %w", cmd.Args[0], err)
}

// isForSystemd reports whether a variable would make a program report its own state as the state of weir's service.
func isForSystemd(variable string) bool {
	return strings.HasPrefix(variable, "NOTIFY_SOCKET=") || strings.HasPrefix(variable, "WATCHDOG_")
}

// reapGroup waits for the orphans of a process group, which the first process of a container inherits.
func reapGroup(id int) {
	for {
		if _, err := syscall.Wait4(-id, nil, 0, nil); err != nil && !errors.Is(err, syscall.EINTR) {
			return
		}
	}
}

// tail is a writer that keeps the last maxOutput bytes.
type tail []byte

func (t *tail) Write(b []byte) (int, error) {
	*t = append(*t, b[max(len(b)-maxOutput, 0):]...)
	*t = slices.Delete(*t, 0, max(len(*t)-maxOutput, 0))
	return len(b), nil
}
