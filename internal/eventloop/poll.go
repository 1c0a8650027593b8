package eventloop

import (
	"errors"
	"reflect"
	"slices"
	"syscall"
	"unsafe"

	"github.com/panjf2000/gnet/v2/pkg/netpoll"
	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/memory"
)

const pollEvents = 256 // events returned by one epoll_wait

// firstWaitMillis is how long a loop waits in epoll_wait before it tells the scheduler that it is blocked. It is longer
// than a kernel tick (4 ms at 250 Hz): a timer that expires before the next tick makes the kernel reprogram the clock twice
// for each wait, which takes microseconds in a virtual machine. With 1 ms an HTTP connection took 12 % more CPU time, with
// 10 ms no less.
const firstWaitMillis = 5

var errNoDescriptor = errors.New("gnet's poller does not have its descriptor where it was in v2.10.0")

// descriptorOf returns the epoll descriptor of a poller. gnet exports only Polling to wait for events, which yields to the
// scheduler whenever it finds none: another thread is then woken and continues this loop on another processor.
func descriptorOf(p *netpoll.Poller) (int, error) {
	fd := reflect.ValueOf(p).Elem().FieldByName("fd")
	if !fd.IsValid() || !fd.CanInt() {
		return -1, errNoDescriptor
	}
	return int(fd.Int()), nil
}

// poll runs the loop until it is closed. Each iteration first does what the previous one has queued (handshakes, poll hooks,
// datagrams, writes), then waits for events and dispatches them, timers last. In the first iteration that is what was queued before the loop
// ran.
func (l *Loop) poll() error {
	events := make([]unix.EpollEvent, pollEvents)
	for {
		if len(l.handshakes.ready) > 0 {
			l.runHandshakes()
		}
		if len(l.pollHooks) > 0 {
			l.runPollHooks()
		}
		if l.batcher != nil {
			l.flushDatagrams()
		}
		l.flushWrites()
		if l.tasks.closing {
			return nil
		}
		n, err := l.wait(events)
		switch err {
		case 0:
		case syscall.EINTR:
			continue
		default:
			return err
		}
		l.eventCount = n
		due := l.timers.due(events[:n])
		for group := range slices.Chunk(events[:n], ringEntries) {
			l.prefetch(group)
			for _, e := range group {
				l.dispatch(int(e.Fd), e.Events)
			}
			if l.Memory().Level() >= memory.DropStalled { // shedding must not wait behind the flood's events
				l.tasks.event(0)
			}
		}
		if due > 0 {
			l.timers.fire(due)
		}
	}
}

func (l *Loop) flushDatagrams() {
	defer l.recoverPanic(-1)
	l.batcher.flush()
}

// wait returns the events that are ready. It first waits up to firstWaitMillis without telling the scheduler, which saves
// work but occupies a processor; after that it releases the processor, and returns nothing when there are events.
func (l *Loop) wait(events []unix.EpollEvent) (int, syscall.Errno) {
	first, size := uintptr(unsafe.Pointer(&events[0])), uintptr(len(events))
	if len(l.handshakes.ready) > 0 { // there is work left, so do not wait
		n, _, err := syscall.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(l.epoll), first, size, 0, 0, 0)
		return int(n), err
	}
	n, _, err := syscall.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(l.epoll), first, size, firstWaitMillis, 0, 0)
	if n != 0 || err != 0 {
		return int(n), err
	}
	return 0, l.parking.wait()
}
