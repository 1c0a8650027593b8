package eventloop

import (
	"runtime"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/memory"
)

// fairShare is how long a loop may work for the descriptors that gnet reports first before it serves all others.
const fairShare = 200 * time.Microsecond

// yieldInterval is how often a working loop yields to the Go scheduler. The runtime preempts a goroutine that has not
// yielded for 10 ms, even if it mostly waits in system calls, and that costs more.
const yieldInterval = 5 * time.Millisecond

// poll runs the loop until it is closed. Each iteration gets events, dispatches them, and flushes what they have queued.
func (l *Loop) poll() error {
	started := time.Now()
	var yielded time.Duration
	l.flush()
	for !l.tasks.closing {
		events, err := l.nextEvents()
		if err != nil {
			return err
		}
		began := time.Since(started)
		l.dispatchAll(events)
		l.flush()
		ended := time.Since(started)
		l.worked += ended - began
		if ended-yielded >= yieldInterval {
			yielded = ended
			runtime.Gosched()
		}
	}
	return nil
}

// nextEvents returns the events for an iteration. It blocks unless the loop has work left or must serve all descriptors.
func (l *Loop) nextEvents() ([]unix.EpollEvent, error) {
	if l.worked >= fairShare || l.timers.deferred != 0 || len(l.handshakes.ready) > 0 {
		l.worked = 0
		return l.poller.pollAll()
	}
	l.waiting.Store(true)
	defer l.waiting.Store(false)
	return l.poller.waitFirst()
}

// Waiting reports whether the loop waits for events, without waking it. It is safe on any goroutine.
func (l *Loop) Waiting() bool { return l.waiting.Load() }

// dispatchAll passes events to their watchers, and then fires the timers.
func (l *Loop) dispatchAll(events []unix.EpollEvent) {
	l.eventCount = len(events)
	due := l.timers.due(events, l.poller.complete)
	for group := range slices.Chunk(events, ringEntries) {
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

// flush does the work that handlers have queued: handshakes, poll hooks, datagrams and writes.
func (l *Loop) flush() {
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
}

func (l *Loop) flushDatagrams() {
	defer l.recoverPanic(-1)
	l.batcher.flush()
}
