package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/upgrade/handover"
)

// At systemctl restart, the new process is no child of the old one. They find each other by systemd's descriptor store: the old
// process has put one end of a link there, and systemd gives it to the next supervisor. From then on, it is an upgrade.
//
// systemd empties the store when the service is stopped for good. If the supervisor has ended, too, nobody will replace this process,
// and it stops.

// storeName is the name of the stored descriptor.
const storeName = "weir"

// awaitRestart lets the process that systemd starts next replace this one.
func (s *Server) awaitRestart() {
	if s.options.supervisor == nil {
		return
	}
	link, theirs, err := handover.Pair()
	if err == nil {
		err = notifyWith(os.Getenv("NOTIFY_SOCKET"), "FDSTORE=1\nFDNAME="+storeName, theirs)
		_ = theirs.Close()
	}
	if err != nil {
		s.log.Warn("systemctl restart will close connections: systemd has not taken a descriptor", "error", err)
		return
	}
	s.restartLink = link
	s.background.Go(func() { s.followRestarts(link) })
}

// followRestarts handles restarts until this process is replaced or ends.
func (s *Server) followRestarts(link *handover.Link) {
	defer context.AfterFunc(s.lifetime, link.Interrupt)()
	for {
		pid, next, err := link.AwaitStart()
		if errors.Is(err, handover.ErrInterrupted) {
			return
		}
		if err != nil {
			break
		}
		for s.upgrading() && pause(s.lifetime, drainPoll) == nil {
		}
		_, err = s.replace(s.lifetime, "restart of the service", admin.DefaultUpgradeTimeout, admin.DefaultProbation, func() (*successor, error) {
			return s.adoptSuccessor(pid, next)
		})
		if err != nil { // which is in the log
			_ = next.Fail(err) // fails if the new process has ended, as the next
			_ = next.Close()
		}
	}
	for isAlive(s.options.supervisor.pid) {
		if pause(s.lifetime, supervisorPoll) != nil {
			return
		}
	}
	s.do(s.lifetime, func() {
		if !s.replaced() {
			s.beginStop("the service has ended")
		}
	})
}

// upgrading reports whether a process is being prepared to replace this one.
func (s *Server) upgrading() (yes bool) {
	s.do(s.lifetime, func() { yes = s.successor != nil && !s.successor.serving })
	return yes
}

// endRestartLink makes systemd forget the other end.
func (s *Server) endRestartLink() {
	if s.restartLink != nil {
		s.restartLink.Interrupt()
		_ = s.restartLink.Close()
		s.restartLink = nil
	}
}

// adoptSuccessor offers the sockets to a process that this one has not started.
func (s *Server) adoptSuccessor(pid int, link *handover.Link) (*successor, error) {
	process, err := os.FindProcess(pid)
	if err == nil && s.stop.begun {
		err = errStopping
	}
	if err == nil && s.successor != nil {
		err = errUpgrading
	}
	if err != nil {
		return nil, err
	}
	s.settle()
	program, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid)) // for the log
	n := &successor{process: process, program: program, link: link, exited: make(chan struct{}), state: func() string { return "see its messages" }}
	go func() {
		defer close(n.exited)
		for isAlive(pid) {
			time.Sleep(drainPoll)
		}
	}()
	if err := s.offer(n); err != nil {
		n.kill()
		return nil, err
	}
	s.successor = n
	s.shareMemory()
	return n, nil
}
