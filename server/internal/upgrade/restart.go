package upgrade

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/handover"
	"github.com/weirlb/weir/server/internal/system"
)

// In systemctl restart, the new process is not a child of the old one. The two find each other through systemd's file
// descriptor store: the old process stores one end of a link there, and systemd passes it to the next supervisor. The
// rest is an ordinary upgrade.
//
// systemd empties the store when the service is stopped. If the supervisor has exited too, no process will replace this
// one, so it stops.

// awaitRestart lets the next process that systemd starts replace this one.
func (u *Upgrader) awaitRestart() {
	if u.options.Systemd.Supervisor() == nil {
		return
	}
	link, otherEnd, err := handover.Pair()
	if err == nil {
		err = system.StoreDescriptor(otherEnd)
		_ = otherEnd.Close()
	}
	if err != nil {
		u.log.Warn("systemctl restart will close connections: cannot store a descriptor in systemd", "error", err)
		return
	}
	u.restartLink = link
	u.loop.Go(func() { u.handleRestarts(u.loop.Context(), link) })
}

// handleRestarts runs until this process is replaced or stops.
func (u *Upgrader) handleRestarts(ctx context.Context, link *handover.Link) {
	defer context.AfterFunc(ctx, link.Interrupt)()
	for {
		pid, next, err := link.AwaitStart()
		if errors.Is(err, handover.ErrInterrupted) {
			return
		}
		if err != nil {
			break
		}
		for u.loop.Phase().Role == control.Upgrading && backoff.Sleep(ctx, system.PollInterval) == nil {
		}
		adopt := func() (*successor, error) { return u.adoptSuccessor(pid, next) }
		_, err = u.replace(ctx, "restart of the service", admin.DefaultUpgradeTimeout, admin.DefaultProbation, adopt)
		if err != nil { // replace has logged the error
			_ = next.Fail(err) // fails if the new process has exited
			_ = next.Close()
		}
	}
	for u.options.Systemd.Supervisor().Alive() {
		if backoff.Sleep(ctx, system.SupervisorPollInterval) != nil {
			return
		}
	}
	u.loop.Call(func() {
		if !u.loop.Phase().Replaced() {
			u.EndProbation()
			u.options.Shutdown.Begin("the service has ended")
		}
	})
}

// closeRestartLink makes systemd drop the other end from its store.
func (u *Upgrader) closeRestartLink() {
	if u.restartLink != nil {
		u.restartLink.Interrupt()
		_ = u.restartLink.Close()
		u.restartLink = nil
	}
}

// adoptSuccessor offers the sockets to a process that systemd has started.
func (u *Upgrader) adoptSuccessor(pid int, link *handover.Link) (*successor, error) {
	process, err := os.FindProcess(pid)
	if err != nil {
		return nil, err
	}
	u.EndProbation()
	s := &successor{process: process, link: link, exited: make(chan struct{})}
	s.program, _ = os.Readlink(fmt.Sprintf("/proc/%d/exe", pid)) // only for the log
	s.state = func() string { return "see its messages" }
	go func() {
		defer close(s.exited)
		for system.IsAlive(pid) {
			time.Sleep(system.PollInterval)
		}
	}()
	if err := u.offer(s); err != nil {
		s.kill()
		return nil, err
	}
	u.setSuccessor(s, control.Upgrading)
	return s, nil
}
