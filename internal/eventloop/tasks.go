package eventloop

import (
	"fmt"
	"sync"

	"golang.org/x/sys/unix"
)

// tasks holds the functions that were posted to a loop.
type tasks struct {
	loop    *Loop
	fd      int  // eventfd, readable while tasks are queued
	closing bool // Close was called; used by the loop only

	mu     sync.Mutex
	posted []func() // in order; nil closes the loop
	spare  []func() // memory for the next posted
}

func (t *tasks) open(l *Loop) error {
	fd, err := unix.Eventfd(0, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC)
	if err != nil {
		return fmt.Errorf("eventfd: %w", err)
	}
	t.fd, t.loop = fd, l
	if err := l.watchLevel(fd, t); err != nil {
		_ = unix.Close(fd)
		return err
	}
	return nil
}

func (t *tasks) close() { t.loop.closeWatched(t.fd) }

// push adds a task and wakes the loop. Safe from any goroutine, but the loop must not be closed meanwhile.
func (t *tasks) push(task func()) error {
	t.mu.Lock()
	alone := len(t.posted) == 0
	t.posted = append(t.posted, task)
	t.mu.Unlock()
	if !alone {
		return nil // the first task has woken the loop
	}
	return signalCounter(t.fd)
}

// event runs the queued tasks. Tasks that these post run after other events.
func (t *tasks) event(uint32) {
	readCounter(t.fd) // EAGAIN if the event was stale
	t.mu.Lock()
	batch := t.posted
	t.posted = t.spare[:0]
	t.mu.Unlock()
	for i, task := range batch {
		batch[i] = nil
		if task == nil {
			t.closing = true
			continue
		}
		t.loop.runTask(task)
	}
	t.mu.Lock()
	t.spare = batch[:0]
	t.mu.Unlock()
}
