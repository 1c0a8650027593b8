// Package system talks to systemd, and checks the limits and capabilities of the host.
package system

import (
	"context"
	"fmt"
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
	supervisor *Supervisor
	sockets    Sockets
}

// NewSystemd returns a notifier. supervisor is nil if this process is the main process of its service.
func NewSystemd(loop *control.Loop, supervisor *Supervisor, sockets Sockets) *Systemd {
	return &Systemd{loop: loop, supervisor: supervisor, sockets: sockets}
}

// Supervisor returns the supervisor of this process, or nil.
func (s *Systemd) Supervisor() *Supervisor { return s.supervisor }

// Sockets returns the sockets from socket activation.
func (s *Systemd) Sockets() Sockets { return s.sockets }

// NotifyReady reports that the startup or a reload is complete.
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
		s.loop.Log.Warn("cannot notify systemd", "error", err)
	}
}

// StoreDescriptor puts a file into systemd's descriptor store, which passes it to the next supervisor.
func StoreDescriptor(f *os.File) error { return notifyWith("FDSTORE=1\nFDNAME="+storeName, f) }

// barrierTimeout is how long systemd may take to handle notifications.
const barrierTimeout = 5 * time.Second

// PassMainPID reports a new main process to systemd. systemd accepts notifications only from the main process
// (NotifyAccess=main) and stops the service when that process exits. So the new process cannot report itself, and this
// process must not exit before systemd has handled the notification. If there is a supervisor, it stays the main
// process and receives the PID instead.
func (s *Systemd) PassMainPID(pid int) {
	if s.supervisor != nil {
		_, _ = fmt.Fprintln(s.supervisor.pipe, pid) // fails only if the supervisor has exited
		return
	}
	sent, err := daemon.SdNotify(false, "MAINPID="+strconv.Itoa(pid))
	if err == nil && sent {
		err = notifyBarrier()
	}
	if err != nil {
		s.loop.Log.Warn("cannot report the new main process to systemd, which may kill it", "pid", pid, "error", err)
	}
}

// notifyBarrier waits until systemd has handled all earlier notifications. systemd then closes the pipe that is sent
// with BARRIER=1; see sd_notify_barrier(3).
func notifyBarrier() error {
	read, write, err := os.Pipe()
	if err != nil {
		return err
	}
	defer read.Close()
	err = notifyWith("BARRIER=1", write)
	_ = write.Close()
	if err != nil {
		return fmt.Errorf("send BARRIER=1: %w", err)
	}
	if err := read.SetReadDeadline(time.Now().Add(barrierTimeout)); err != nil {
		return err
	}
	if _, err := read.Read(make([]byte, 1)); os.IsTimeout(err) {
		return fmt.Errorf("BARRIER=1 was not handled within %v", barrierTimeout)
	}
	return nil
}

// notifyWith sends a notification with a descriptor.
func notifyWith(text string, file *os.File) error {
	socket, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer syscall.Close(socket)
	to := &syscall.SockaddrUnix{Name: os.Getenv("NOTIFY_SOCKET")}
	return syscall.Sendmsg(socket, []byte(text), syscall.UnixRights(int(file.Fd())), to, 0)
}

// StartWatchdog notifies systemd's watchdog twice per watchdog interval. Each notification waits until the control
// goroutine and all event loops have responded, so that systemd restarts a hung process.
func (s *Systemd) StartWatchdog(loops []*eventloop.Loop) {
	interval, err := daemon.SdWatchdogEnabled(false)
	if err != nil {
		s.loop.Log.Warn("cannot read systemd watchdog settings; watchdog is off", "error", err)
	}
	if interval <= 0 {
		return
	}
	feed := func(time.Time) {
		// A replaced process leaves the watchdog to its successor.
		if s.loop.Call(func() {}) && !s.loop.Phase().Replaced() && LoopsRespond(s.loop.Context(), loops) {
			s.notify(daemon.SdNotifyWatchdog)
		}
	}
	s.loop.Go(func() { feed(time.Now()) })
	s.loop.Every(interval/2, feed)
}

// LoopsRespond reports whether every event loop runs a task before ctx ends.
func LoopsRespond(ctx context.Context, loops []*eventloop.Loop) bool {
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
