package l4

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/weirlb/weir/internal/eventloop"
)

// waitList holds the acceptors that have clients in the kernel's queue and no room for them. Each loop has its own
// queue, so the acceptors take turns; otherwise the loop whose connection ends would always keep the slot. The mutex is
// used only at a limit. Paused listeners also retry periodically, and so notice a raised limit.
type waitList struct {
	length    atomic.Int64
	mu        sync.Mutex
	acceptors []*acceptor
}

func (l *waitList) add(d *acceptor) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !d.listed {
		d.listed = true
		l.acceptors = append(l.acceptors, d)
		l.length.Add(1)
	}
}

// serve admits one connection for each acceptor that has room, in the order in which they began to wait.
func (l *waitList) serve() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.acceptors = slices.DeleteFunc(l.acceptors, func(d *acceptor) bool {
		if !d.entrypoint.admit(d.entrypoint.settings.Load()) {
			return false
		}
		d.listed = false
		_ = d.worker.loop.Post(d.wake) // fails only if the server is closed
		return true
	})
	l.length.Store(int64(len(l.acceptors)))
}

// Reserve implements eventloop.Gate.
func (d *acceptor) Reserve(ln *eventloop.Listener) bool {
	set := d.entrypoint.settings.Load()
	if !set.WaitWhenFull || d.reserved {
		return true
	}
	d.reserved = d.entrypoint.admit(set)
	if d.reserved {
		return true
	}
	if d.wake == nil {
		d.wake = func() {
			d.reserved = true
			ln.Wake()
			d.Unreserve()
		}
	}
	d.worker.server.waiting.add(d)
	d.worker.server.waiting.serve() // a connection may have ended meanwhile
	return false
}

// Unreserve implements eventloop.Gate.
func (d *acceptor) Unreserve() {
	if d.reserved {
		d.reserved = false
		d.entrypoint.release()
	}
}
