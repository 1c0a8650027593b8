package upgrade

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/handover"
	"github.com/weirlb/weir/server/internal/system"
)

// successor is the process that replaces this one.
type successor struct {
	process *os.Process
	program string
	link    *handover.Link
	sockets []offeredSocket
	exited  chan struct{} // closed when the process has ended
	state   func() string // how it has ended; call it after that

	// Only the control goroutine uses the remaining fields.
	pid    int             // as it says itself: cmd may be a script that has started it
	unused map[string]bool // entrypoints that it does not have
	admin  *os.File        // copy of the admin endpoint's socket
}

// startSuccessor starts the program again and offers it the sockets.
func (u *Upgrader) startSuccessor() (*successor, error) {
	switch {
	case u.loop.Phase().Stopping():
		return nil, control.ErrStopping
	case u.loop.Phase().Role != control.Active:
		return nil, control.ErrUpgrading
	case !u.options.Restartable:
		return nil, errNotStartable
	case os.Getpid() == 1 || system.UnderContainerInit():
		return nil, errPID1
	case len(u.replacedProcesses) >= maxReplaced:
		return nil, errTooMany
	}
	u.Settle() // this process has proved itself; the one before it need not wait any longer
	program, err := system.ProgramPath(os.Args[0])
	if err != nil {
		return nil, err
	}
	cmd := system.SameCommand(program)
	u.options.Systemd.Supervisor().PassTo(cmd)
	n := &successor{program: program, exited: make(chan struct{}), state: func() string { return cmd.ProcessState.String() }}
	if n.link, err = handover.Start(cmd); err != nil {
		return nil, fmt.Errorf("start %s: %w", program, err)
	}
	n.process = cmd.Process
	go func() { // not in background: this process ends first
		_ = cmd.Wait() // ProcessState has the outcome
		close(n.exited)
	}()
	if err := u.offer(n); err != nil {
		err = n.endedEarly(err)
		n.kill()
		return nil, fmt.Errorf("start %s: %w", program, err)
	}
	u.setSuccessor(n, control.Upgrading)
	return n, nil
}

// offer sends the listening sockets and the state.
func (u *Upgrader) offer(n *successor) error {
	var files []int
	for name, e := range u.topology.Entrypoints() {
		for _, p := range e.ShareSockets() {
			kind := "tcp"
			if p.UDP {
				kind = "udp"
			}
			n.sockets = append(n.sockets, offeredSocket{Kind: kind, Entrypoint: name, Loop: p.Loop})
			files = append(files, p.FD)
		}
	}
	var err error
	if n.admin, err = admin.CopyListener(u.options.Endpoint.Listener()); err != nil {
		return err
	}
	fd, err := control.DescriptorOf(n.admin)
	if err != nil {
		return err
	}
	n.sockets = append(n.sockets, offeredSocket{Kind: "admin", Address: u.adminAddress})
	p := &control.Parcel{Stage: control.Offer, Files: append(files, fd)}
	p.Put("sockets", n.sockets)
	p.Put("clustered", u.options.Node.Current() != nil)
	p.Put("pid", os.Getpid())
	return u.sendParcel(n, messageOffer, p)
}

// awaitReady waits until the new process could serve.
func (u *Upgrader) awaitReady(ctx context.Context, n *successor, deadline time.Time) (readiness, error) {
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
			if u.loop.Do(ctx, u.options.Node.Suspend) {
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
func (u *Upgrader) followSuccessor(n *successor) {
	defer context.AfterFunc(u.loop.Context(), n.link.Interrupt)()
	for {
		m, err := n.link.Receive(time.Time{})
		if err != nil {
			u.loop.Call(func() { u.takeBack(err) })
			return
		}
		m.CloseFiles()
		u.loop.Call(func() {
			if m.Kind == messageSettled {
				u.BeginDrain()
			} else {
				u.loop.Relay.Deliver(m.Kind, m.Decode)
			}
		})
	}
}
