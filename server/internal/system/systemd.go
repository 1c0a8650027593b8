// Package system talks to systemd, and checks the limits and capabilities of the host.
package system

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/server/internal/control"
)

// Systemd sends notifications to the service manager (sd_notify(3)). Without NOTIFY_SOCKET, it sends nothing.
type Systemd struct {
	loop       *control.Loop
	log        *slog.Logger
	supervisor *Supervisor
}

// NewSystemd returns a notifier. supervisor is nil if this process is the main process of its service.
func NewSystemd(loop *control.Loop, supervisor *Supervisor) *Systemd {
	return &Systemd{loop: loop, log: loop.Log, supervisor: supervisor}
}

// Supervisor returns the supervisor of this process, or nil.
func (s *Systemd) Supervisor() *Supervisor { return s.supervisor }

// NotifyReady reports that the start or a reload is complete.
func (s *Systemd) NotifyReady() { s.notify(daemon.SdNotifyReady) }

// NotifyReloading reports that a reload begins, with the start time that systemd requires.
func (s *Systemd) NotifyReloading() {
	s.notify(daemon.SdNotifyReloading + "\n" + daemon.SdNotifyMonotonicUsec())
}

// NotifyStopping reports that the shutdown begins.
func (s *Systemd) NotifyStopping() { s.notify(daemon.SdNotifyStopping) }

func (s *Systemd) notify(state string) {
	if s.supervisor != nil && !s.supervisor.Alive() {
		return // the service is restarting, and systemd would attribute the message to the new process
	}
	if _, err := daemon.SdNotify(false, state); err != nil {
		s.log.Warn("cannot notify systemd", "error", err)
	}
}

// StoreDescriptor puts a file into systemd's descriptor store, from which the next supervisor gets it.
func StoreDescriptor(f *os.File) error {
	return notifyWith(os.Getenv("NOTIFY_SOCKET"), "FDSTORE=1\nFDNAME="+storeName, f)
}

// barrierTimeout is how long systemd may take to handle notifications.
const barrierTimeout = 5 * time.Second

// PassMainPID tells systemd that the service's main process is another one now. systemd hears only the main process
// (NotifyAccess=main) and ends the service with it. So the new process cannot say this itself, and this one must not exit before
// systemd has heard it. Below a supervisor, that is the main process and stays it.
func (s *Systemd) PassMainPID(pid int) {
	if s.supervisor != nil {
		s.supervisor.follow(pid)
		return
	}
	sent, err := daemon.SdNotify(false, "MAINPID="+strconv.Itoa(pid))
	if err == nil && sent {
		err = notifyBarrier(os.Getenv("NOTIFY_SOCKET"), barrierTimeout)
	}
	if err != nil {
		s.log.Warn("systemd may not know the new main process and end it with this one", "pid", pid, "error", err)
	}
}

// notifyBarrier waits until systemd has handled all earlier notifications: it then closes the pipe that BARRIER=1 carries
// (sd_notify_barrier(3)).
func notifyBarrier(address string, timeout time.Duration) error {
	read, write, err := os.Pipe()
	if err != nil {
		return err
	}
	defer read.Close()
	err = notifyWith(address, "BARRIER=1", write)
	_ = write.Close()
	if err != nil {
		return fmt.Errorf("send BARRIER=1: %w", err)
	}
	if err := read.SetReadDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	if _, err := read.Read(make([]byte, 1)); os.IsTimeout(err) {
		return fmt.Errorf("BARRIER=1 was not handled within %v", timeout)
	}
	return nil
}

// notifyWith sends a notification with a descriptor.
func notifyWith(address, text string, file *os.File) error {
	socket, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer syscall.Close(socket)
	return syscall.Sendmsg(socket, []byte(text), syscall.UnixRights(int(file.Fd())), &syscall.SockaddrUnix{Name: address}, 0)
}

// FeedWatchdog notifies the service manager's watchdog twice per interval until ctx ends, but only after Run's goroutine and all
// event loops have responded: a process that hangs is to be restarted.
func (s *Systemd) FeedWatchdog(loops []*eventloop.Loop) {
	interval, err := daemon.SdWatchdogEnabled(false)
	if err != nil {
		s.log.Warn("cannot read systemd watchdog settings; watchdog is off", "error", err)
	}
	if interval <= 0 {
		return
	}
	ctx := s.loop.Context()
	s.loop.Go(func() {
		tick := time.NewTicker(interval / 2)
		defer tick.Stop()
		for {
			// A replaced process leaves the watchdog to its successor.
			if s.loop.Call(func() {}) && !s.loop.Phase().Replaced() && loopsRespond(ctx, loops) {
				s.notify(daemon.SdNotifyWatchdog)
			}
			select {
			case <-tick.C:
			case <-ctx.Done():
				return
			}
		}
	})
}

// loopsRespond reports whether every event loop runs a task before ctx ends.
func loopsRespond(ctx context.Context, loops []*eventloop.Loop) bool {
	for _, l := range loops {
		done := make(chan struct{})
		if l.Post(func() { close(done) }) != nil {
			return false
		}
		select {
		case <-done:
		case <-ctx.Done():
			return false
		}
	}
	return true
}
