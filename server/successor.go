package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/upgrade/handover"
)

// successor is the process that replaces this one.
type successor struct {
	process *os.Process
	program string
	link    *handover.Link
	sockets []offeredSocket
	exited  chan struct{} // closed when the process has ended
	state   func() string // how it has ended; call it after that

	serving bool            // it has taken over; Run's goroutine only, as the following
	pid     int             // as it says itself: cmd may be a script that has started it
	unused  map[string]bool // entrypoints that it does not have
	admin   *os.File        // copy of the admin endpoint's socket
}

// startSuccessor starts the program again and offers it the sockets.
func (s *Server) startSuccessor() (*successor, error) {
	switch {
	case s.stop.begun:
		return nil, errStopping
	case s.successor != nil:
		return nil, errUpgrading
	case !s.options.restartable:
		return nil, errNotStartable
	case os.Getpid() == 1 || endsWithParent():
		return nil, errPID1
	case len(s.replacedProcesses) >= maxReplaced:
		return nil, errTooMany
	}
	s.settle() // this process has proved itself; the one before it need not wait any longer
	program, err := programPath(os.Args[0])
	if err != nil {
		return nil, err
	}
	cmd := sameCommand(program)
	s.options.supervisor.passTo(cmd)
	n := &successor{program: program, exited: make(chan struct{}), state: func() string { return cmd.ProcessState.String() }}
	if n.link, err = handover.Start(cmd); err != nil {
		return nil, fmt.Errorf("start %s: %w", program, err)
	}
	n.process = cmd.Process
	go func() { // not in background: this process ends first
		_ = cmd.Wait() // ProcessState has the outcome
		close(n.exited)
	}()
	if err := s.offer(n); err != nil {
		err = n.endedEarly(err)
		n.kill()
		return nil, fmt.Errorf("start %s: %w", program, err)
	}
	s.successor = n
	s.shareMemory()
	return n, nil
}

// sameCommand returns the command that starts a program as this one was started.
func sameCommand(program string) *exec.Cmd {
	cmd := exec.Command(program, os.Args[1:]...)
	cmd.Args[0] = os.Args[0]
	cmd.Env = successorEnv(os.Environ())
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	return cmd
}

// programPath returns the program to start: by the path of the command line, which may be a symbolic link that names another version
// by now, or else that of the running program.
func programPath(arg0 string) (string, error) {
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

// endsWithParent reports whether the parent is an init program for containers, which ends the container with its child.
func endsWithParent() bool {
	if syscall.Getppid() != 1 {
		return false
	}
	name, err := os.ReadFile("/proc/1/comm")
	return err == nil && slices.Contains([]string{"tini", "docker-init", "dumb-init", "catatonit"}, strings.TrimSpace(string(name)))
}

// offer sends the listening sockets and the state.
func (s *Server) offer(n *successor) error {
	var files []int
	for _, name := range sortedKeys(s.entrypoints) {
		for _, p := range s.entrypoints[name].share() {
			kind := "tcp"
			if p.UDP {
				kind = "udp"
			}
			n.sockets = append(n.sockets, offeredSocket{Kind: kind, Entrypoint: name, Loop: p.Loop})
			files = append(files, p.FD)
		}
	}
	var err error
	if n.admin, err = admin.CopyListener(s.adminListener); err != nil {
		return err
	}
	fd, err := descriptorOf(n.admin)
	if err != nil {
		return err
	}
	n.sockets = append(n.sockets, offeredSocket{Kind: "admin", Address: s.startOptions.admin})
	o := offer{Sockets: n.sockets, State: s.inheritedState(), Clustered: s.cluster != nil, PID: os.Getpid(), Addresses: s.addressHandover()}
	return n.link.Send(messageOffer, o, append(files, fd)...)
}

// descriptorOf returns the number of a file's descriptor. Unlike Fd, it does not make the socket blocking, which this
// process shares with the new one.
func descriptorOf(f *os.File) (int, error) {
	raw, err := f.SyscallConn()
	if err != nil {
		return -1, err
	}
	number := -1
	err = raw.Control(func(fd uintptr) { number = int(fd) })
	return number, err
}

// awaitReady waits until the new process could serve.
func (s *Server) awaitReady(ctx context.Context, n *successor, deadline time.Time) (readiness, error) {
	var r readiness
	defer context.AfterFunc(ctx, n.link.Interrupt)()
	waiting := ""
	for {
		m, err := n.link.Receive(deadline)
		switch {
		case ctx.Err() != nil:
			return r, errors.New("the request for the upgrade was cancelled")
		case errors.Is(err, os.ErrDeadlineExceeded):
			return r, fmt.Errorf("the new process was not ready in time%s", waiting)
		case err != nil:
			return r, n.endedEarly(err)
		}
		m.CloseFiles()
		if err := m.Failure(); err != nil {
			return r, fmt.Errorf("the new process refuses to start: %w", err)
		}
		switch m.Kind {
		case messageReady:
			return r, m.Decode(&r)
		case messageCluster:
			if s.do(ctx, s.suspendCluster) {
				_ = n.link.Send(messageCluster, nil) // Receive returns the same error
			}
		case messageWaiting:
			var reasons []string
			if m.Decode(&reasons) == nil {
				waiting = ": " + strings.Join(reasons, "; ")
			}
		}
	}
}

// endedEarly says how the new process has ended, if it has.
func (n *successor) endedEarly(err error) error {
	select {
	case <-n.exited:
		return fmt.Errorf("the new process ended before it was ready (%s); its messages are in the log", n.state())
	case <-time.After(time.Second):
		return fmt.Errorf("the new process does not answer: %w", err)
	}
}

// kill ends a process that serves nobody.
func (n *successor) kill() {
	_ = n.process.Kill() // fails only if it has ended
	<-n.exited
	_ = n.link.Close() // may be closed already, as the next
	_ = n.admin.Close()
}

// awaitServing waits until the new process serves.
func (n *successor) awaitServing() error {
	for {
		m, err := n.link.Receive(time.Now().Add(takeOverTimeout))
		if err != nil {
			return err
		}
		m.CloseFiles()
		if err := m.Failure(); err != nil || m.Kind == messageServing {
			return err
		}
	}
}

// followSuccessor handles the messages of the new process until it or this one ends.
func (s *Server) followSuccessor(n *successor) {
	defer context.AfterFunc(s.lifetime, n.link.Interrupt)()
	for {
		m, err := n.link.Receive(time.Time{})
		if err != nil {
			s.do(s.lifetime, func() { s.takeBack(err) })
			return
		}
		m.CloseFiles()
		s.do(s.lifetime, func() {
			switch m.Kind {
			case messageSettled:
				s.beginDrain()
			case messageReopen:
				s.reopenLogs()
			case messageOrders:
				s.adoptOrders(m)
			case messageHold:
				s.followHold(m)
			case messagePrimaries:
				s.adoptPrimaries(m)
			case messageReloaded:
				s.closeOutdated()
			}
		})
	}
}
