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

// At systemctl restart, the new process is no child of the old one. They find each other by systemd's descriptor store: the old
// process has put one end of a link there, and systemd gives it to the next supervisor. From then on, it is an upgrade.
//
// systemd empties the store when the service is stopped for good. If the supervisor has ended, too, nobody will replace this process,
// and it stops.

// awaitRestart lets the process that systemd starts next replace this one.
func (u *Upgrader) awaitRestart() {
	if u.options.Systemd.Supervisor() == nil {
		return
	}
	link, theirs, err := handover.Pair()
	if err == nil {
		err = system.StoreDescriptor(theirs)
		_ = theirs.Close()
	}
	if err != nil {
		u.log.Warn("systemctl restart will close connections: systemd has not taken a descriptor", "error", err)
		return
	}
	u.restartLink = link
	u.loop.Go(func() { u.followRestarts(link) })
}

// followRestarts handles restarts until this process is replaced or ends.
func (u *Upgrader) followRestarts(link *handover.Link) {
	defer context.AfterFunc(u.loop.Context(), link.Interrupt)()
	for {
		pid, next, err := link.AwaitStart()
		if errors.Is(err, handover.ErrInterrupted) {
			return
		}
		if err != nil {
			break
		}
		for u.loop.Phase().Role == control.Upgrading && backoff.Sleep(u.loop.Context(), system.PollInterval) == nil {
		}
		_, err = u.replace(u.loop.Context(), "restart of the service", admin.DefaultUpgradeTimeout, admin.DefaultProbation, func() (*successor, error) {
			return u.adoptSuccessor(pid, next)
		})
		if err != nil { // which is in the log
			_ = next.Fail(err) // fails if the new process has ended, as the next
			_ = next.Close()
		}
	}
	for u.options.Systemd.Supervisor().Alive() {
		if backoff.Sleep(u.loop.Context(), system.SupervisorPoll) != nil {
			return
		}
	}
	u.loop.Call(func() {
		if !u.loop.Phase().Replaced() {
			u.Settle()
			u.options.Stop.Begin("the service has ended")
		}
	})
}

// endRestartLink makes systemd forget the other end.
func (u *Upgrader) endRestartLink() {
	if u.restartLink != nil {
		u.restartLink.Interrupt()
		_ = u.restartLink.Close()
		u.restartLink = nil
	}
}

// adoptSuccessor offers the sockets to a process that this one has not started.
func (u *Upgrader) adoptSuccessor(pid int, link *handover.Link) (*successor, error) {
	process, err := os.FindProcess(pid)
	if err == nil && u.loop.Phase().Stopping() {
		err = control.ErrStopping
	}
	if err == nil && u.successor != nil {
		err = control.ErrUpgrading
	}
	if err != nil {
		return nil, err
	}
	u.Settle()
	program, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid)) // for the log
	n := &successor{process: process, program: program, link: link, exited: make(chan struct{}), state: func() string { return "see its messages" }}
	go func() {
		defer close(n.exited)
		for system.IsAlive(pid) {
			time.Sleep(system.PollInterval)
		}
	}()
	if err := u.offer(n); err != nil {
		n.kill()
		return nil, err
	}
	u.setSuccessor(n, control.Upgrading)
	return n, nil
}
