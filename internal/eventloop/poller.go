package eventloop

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"unsafe"

	gneterrors "github.com/panjf2000/gnet/v2/pkg/errors"
	"github.com/panjf2000/gnet/v2/pkg/netpoll"
	"golang.org/x/sys/unix"
)

// The most events that one iteration takes from the nested epoll instance, and from gnet. With a larger batch, gnet
// would allocate.
const (
	pollEvents = 256
	gnetEvents = netpoll.InitPollEventsCap
)

// Interests of the descriptors in the nested epoll instance.
const (
	levelRead     = netpoll.ReadEvents
	edgeRead      = levelRead | unix.EPOLLET | unix.EPOLLRDHUP
	edgeReadWrite = edgeRead | unix.EPOLLOUT
)

// errLeavePolling makes Polling return. The poller stays usable.
var errLeavePolling = gneterrors.ErrEngineShutdown

// poller reports the events of a loop through gnet's Polling. gnet watches the entrypoints, and a nested epoll instance
// that has all other descriptors.
//
// Polling does not report the end of a batch. If it continues past that end, it allocates, polls once more and wakes
// another thread before it sleeps. So the callback leaves Polling as soon as it has the events that it needs. gnet drops
// the rest of its batch, and reports those descriptors again because they are level-triggered.
type poller struct {
	gnet   *netpoll.Poller
	nested int // epoll instance
	marker int // edge-triggered eventfd that marks the end of a batch

	entrypoints [gnetEvents]unix.EpollEvent
	events      [pollEvents + gnetEvents]unix.EpollEvent
	complete    bool // the last result has all descriptors that were ready
}

func (p *poller) open() (err error) {
	p.nested, p.marker = -1, -1
	if p.gnet, err = netpoll.OpenPoller(); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			p.close()
		}
	}()
	if p.nested, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return fmt.Errorf("epoll_create1: %w", err)
	}
	if p.marker, err = unix.Eventfd(0, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC); err != nil {
		return fmt.Errorf("eventfd: %w", err)
	}
	if err := p.gnet.AddRead(&netpoll.PollAttachment{FD: p.nested}, false); err != nil {
		return err
	}
	return p.gnet.AddRead(&netpoll.PollAttachment{FD: p.marker}, true)
}

func (p *poller) close() {
	_ = p.gnet.Close()
	closeFD(p.nested)
	closeFD(p.marker)
}

// addEntrypoint registers a listening TCP socket or a bound UDP socket with gnet, level-triggered.
func (p *poller) addEntrypoint(fd int) error {
	return p.gnet.AddRead(&netpoll.PollAttachment{FD: fd}, false)
}

// add registers any other descriptor.
func (p *poller) add(fd int, interest uint32) error {
	err := unix.EpollCtl(p.nested, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Fd: int32(fd), Events: interest})
	return os.NewSyscallError("epoll_ctl add", err)
}

// modify changes the interest that was passed to add. It does nothing for other descriptors.
func (p *poller) modify(fd int, interest uint32) {
	_ = unix.EpollCtl(p.nested, unix.EPOLL_CTL_MOD, fd, &unix.EpollEvent{Fd: int32(fd), Events: interest})
}

// remove undoes add or addEntrypoint. It does nothing for other descriptors.
func (p *poller) remove(fd int) {
	if err := unix.EpollCtl(p.nested, unix.EPOLL_CTL_DEL, fd, nil); err != nil {
		_ = p.gnet.Delete(fd)
	}
}

// waitFirst blocks until an entrypoint or the nested instance is ready, and returns the events of the first. That one
// comes first for as long as it stays ready, so a busy caller must also call pollAll.
func (p *poller) waitFirst() ([]unix.EpollEvent, error) { return p.collect(1) }

// pollAll returns the events of all descriptors without blocking. If they are too many, the next call continues.
func (p *poller) pollAll() ([]unix.EpollEvent, error) {
	// epoll queues the marker behind the descriptors that are already ready.
	if err := signalCounter(p.marker); err != nil {
		return nil, fmt.Errorf("write to eventfd: %w", err)
	}
	return p.collect(gnetEvents)
}

// collect runs Polling until it has reported the marker or limit descriptors.
func (p *poller) collect(limit int) ([]unix.EpollEvent, error) {
	entrypoints, nestedReady := p.entrypoints[:0], false
	p.complete = false
	err := p.gnet.Polling(func(fd int, mask netpoll.IOEvent, _ netpoll.IOFlags) error {
		switch fd {
		case p.marker:
			p.complete = true
			return errLeavePolling
		case p.nested:
			nestedReady = true
		default:
			entrypoints = append(entrypoints, unix.EpollEvent{Fd: int32(fd), Events: mask})
		}
		limit--
		if limit == 0 {
			return errLeavePolling
		}
		return nil
	})
	if !errors.Is(err, errLeavePolling) {
		return nil, err
	}
	if !nestedReady && len(entrypoints) < gnetEvents { // a full batch may have left the nested instance out
		return entrypoints, nil
	}
	events, err := p.pollNested()
	p.complete = p.complete && len(events) < pollEvents
	return append(events, entrypoints...), err // connections that end make room for new clients
}

// pollNested returns the events of the nested instance without blocking.
func (p *poller) pollNested() ([]unix.EpollEvent, error) {
	n, _, errno := syscall.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(p.nested), uintptr(unsafe.Pointer(&p.events)), pollEvents, 0, 0, 0)
	if errno != 0 {
		return nil, fmt.Errorf("epoll_wait: %w", errno)
	}
	return p.events[:n], nil
}
