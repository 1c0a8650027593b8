package eventloop

import (
	"time"

	"golang.org/x/sys/unix"
)

// BufferingHandler is a Handler that can take input into memory without backpressure, such as a new request. While the
// memory budget postpones input, it stays in the kernel. Otherwise, peers that are already connected could fill the
// memory faster than stalled connections are dropped.
type BufferingHandler interface {
	// BuffersInput reports whether the handler would buffer the next input.
	BuffersInput() bool
}

// postponedEvents holds the events of BufferingHandlers until the memory budget admits their input.
type postponedEvents struct {
	loop   *Loop
	events map[int32]postponedEvent // by descriptor
	order  []int32                  // descriptors, oldest first; may include some that take has removed
	resume Timer                    // armed while order is not empty
}

type postponedEvent struct {
	mask  uint32
	since time.Time
}

// Postponed reports whether input has arrived that the handler has not been told about, because memory is short. The
// peer then waits for weir, and must not be treated as idle.
func (s *Conn) Postponed() bool { return s.open && s.loop.postponed.events[s.fd].mask != 0 }

// InputPending reports whether input is postponed, or waits for a busy loop. It can make a system call.
func (s *Conn) InputPending() bool {
	return s.Postponed() || (s.open && s.transport == nil && !s.readable && s.UnreadBytes() > len(s.in))
}

// hold postpones an event if its input would be buffered, and reports whether it has.
func (p *postponedEvents) hold(s *Conn, events uint32) bool {
	if events&^unix.EPOLLOUT != unix.EPOLLIN || (events&unix.EPOLLOUT != 0 && len(s.out) > 0) {
		return false // the event may free memory
	}
	if h, ok := s.handler.(BufferingHandler); !ok || !h.BuffersInput() {
		return false
	}
	if len(p.order) == 0 {
		p.loop, p.events = s.loop, make(map[int32]postponedEvent)
		p.loop.Arm(&p.resume, congestionPause, p)
	}
	e, held := p.events[s.fd]
	if !held {
		e.since, p.order = time.Now(), append(p.order, s.fd)
	}
	e.mask |= events
	p.events[s.fd] = e
	return true
}

// take removes and returns the postponed events of a descriptor.
func (p *postponedEvents) take(fd int32) (events uint32) {
	if len(p.events) > 0 {
		events = p.events[fd].mask
		delete(p.events, fd)
	}
	return events
}

// Expired delivers postponed events for as long as the budget admits them.
func (p *postponedEvents) Expired(*Timer) {
	for n := 0; n < pollEvents && len(p.order) > 0 && !p.loop.Memory().PostponesInput(); n++ {
		fd := p.order[0]
		p.order = p.order[1:]
		if events := p.take(fd); events != 0 {
			p.loop.dispatch(int(fd), events)
		}
	}
	if len(p.order) > 0 {
		p.loop.Arm(&p.resume, congestionPause, p)
	} else {
		p.events, p.order = nil, nil
	}
}
