package eventloop

import (
	"fmt"
	"math"
	"slices"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// tickShift makes a tick 2^24 ns, about 17 ms: precise enough for connection timeouts, and thousands of them share a
// wake-up.
const tickShift = 24

// timers runs the timer wheel of one loop with one timerfd, which is set only while timers are armed.
type timers struct {
	wheel    wheel
	loop     *Loop
	fd       int
	epoch    time.Time
	wakeAt   int64 // tick for which the timerfd is set; 0 = not set
	deferred int64 // tick at which the timerfd was reported in an incomplete batch; 0 = it was not
	paused   bool  // by PauseTimers
}

func (t *timers) open(l *Loop) error {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return fmt.Errorf("timerfd_create: %w", err)
	}
	t.fd, t.loop, t.epoch = fd, l, time.Now()
	if err := l.watchLevel(fd, t); err != nil {
		_ = unix.Close(fd)
		return err
	}
	return nil
}

func (t *timers) close() { t.loop.closeWatched(t.fd) }

// event does nothing: the loop calls fire after the other events.
func (t *timers) event(uint32) {}

// due returns up to which tick timers may fire once the events that epoll_wait has just returned are handled; 0 = none. When the loop has stood
// still, because the machine is busy, a connection may have been established long before its timeout, and the loop has yet to learn of it.
func (t *timers) due(events []unix.EpollEvent, complete bool) int64 {
	expired := slices.ContainsFunc(events, func(e unix.EpollEvent) bool { return int(e.Fd) == t.fd })
	switch tick := t.deferred; {
	case tick != 0 && (expired || complete): // older events come before the timerfd is reported again
		t.deferred = 0
		return tick
	case expired && complete:
		return t.tick()
	case expired:
		t.deferred = t.tick()
	}
	return 0
}

// fire fires the timers that are due at a tick and sets the timerfd for the next one.
func (t *timers) fire(now int64) {
	readCounter(t.fd) // EAGAIN after a race with settime is harmless: the clock decides which timers are due
	t.wakeAt = 0
	if t.paused {
		return
	}
	t.wheel.advance(now, func(timer *Timer) { t.loop.expire(timer) })
	t.schedule()
}

// expire calls one timer's handler. A panic there neither skips other timers nor ends the loop.
func (l *Loop) expire(timer *Timer) {
	defer l.recoverPanic(-1)
	timer.expirer.Expired(timer)
}

func (t *timers) tick() int64 { return int64(time.Since(t.epoch)) >> tickShift }

// schedule sets the timerfd if a timer is due before the time it is set for. A disarmed timer does not reset it: one
// wake-up that finds nothing is cheaper than a system call per disarmed timer.
func (t *timers) schedule() {
	due, ok := t.wheel.due()
	if !ok || (t.wakeAt != 0 && t.wakeAt <= due) {
		return
	}
	t.wakeAt = due
	wait := max(time.Duration(due<<tickShift)-time.Since(t.epoch), 1)
	spec := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(wait))}
	if _, _, err := syscall.RawSyscall6(unix.SYS_TIMERFD_SETTIME, uintptr(t.fd), 0, uintptr(unsafe.Pointer(&spec)), 0, 0, 0); err != 0 {
		t.loop.log.Error("timerfd_settime failed; timers may fire late", "loop", t.loop.id, "error", err)
	}
}

// Arm makes t call e once after d, at most about 17 ms late unless the loop is busy. It moves a timer that is armed
// already.
func (l *Loop) Arm(t *Timer, d time.Duration, e Expirer) {
	t.expirer = e
	now := time.Since(l.timers.epoch)
	d = min(d, math.MaxInt64-now) // a very long timeout must not overflow
	if l.timers.wheel.empty() {
		l.timers.wheel.now = int64(now) >> tickShift // the wheel does not advance while it is empty
	}
	l.timers.wheel.add(t, int64(now+d)>>tickShift+1)
	l.timers.schedule()
}

// pauseThreshold is the delay of a timer from which the loop counts as paused, and not just busy.
const pauseThreshold = 500 * time.Millisecond

// ExpiredInPause reports, during Expired, whether the timer became due while the loop was not running. Such a timeout
// says nothing about a peer.
func (l *Loop) ExpiredInPause(t *Timer) bool {
	return time.Duration((l.timers.tick()-t.at)<<tickShift) > pauseThreshold
}

// Disarm stops t. It does nothing if t is not armed.
func (l *Loop) Disarm(t *Timer) { l.timers.wheel.remove(t) }

// AdvanceTimers moves the clock of the loop's timers forward by d and fires those that become due, in order, including those that
// they arm. It does not affect time.Now. Tests use it to expire a long timeout once a connection has reached a certain state. It
// waits for the loop, so it must not be called on it, and fails only if the loop has ended.
func (l *Loop) AdvanceTimers(d time.Duration) error {
	return l.Call(func() {
		t := &l.timers
		skipTo := func(at time.Duration) { t.epoch = t.epoch.Add(-max(at-time.Since(t.epoch), 0)) }
		end := time.Since(t.epoch) + d
		for due, ok := t.wheel.due(); ok && due <= int64(end)>>tickShift; due, ok = t.wheel.due() {
			skipTo(time.Duration(due << tickShift))
			t.wheel.advance(due, l.expire)
		}
		skipTo(end)
		t.wakeAt = 0
		t.schedule()
	})
}

// PauseTimers keeps timers from firing, other than in AdvanceTimers, until resume is called. Tests use it for steps that must precede
// a short timeout. Both wait for the loop, so they must not be called on it.
func (l *Loop) PauseTimers() (resume func()) {
	set := func(paused bool) {
		_ = l.Call(func() { // fails only if the loop has ended
			l.timers.paused = paused
			l.timers.schedule()
		})
	}
	set(true)
	return func() { set(false) }
}
