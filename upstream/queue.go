package upstream

import (
	"slices"
	"sync"
	"sync/atomic"
)

// Waiter is a connection that waits for a slot. It may be reused after it was granted or cancelled.
type Waiter struct {
	Key   uint64     // as for Acquire
	Tried []*Backend // as for Acquire; the pool may clear it, and the caller must not change it while waiting
	Bytes int        // memory that the connection keeps while it waits

	// Grant receives a backend on which one connection was counted. It is called at most once for each Wait, from any
	// goroutine and possibly within Wait. It must not block. It may call the pool.
	Grant func(*Backend)

	// Guarded by the queue's mutex until a slot is granted, then owned by the goroutine that calls Grant.
	queued     bool
	backend    *Backend
	prev, next *Waiter
}

// queue has the waiters of a pool, first in, first out.
//
// It may use a mutex because it is used only if all backends are full. While every connection finds a slot, the data
// path only reads the atomic length. A waiter increments length before it looks for a slot the last time, and Release
// reads it after a slot was freed, so at least one of the two sees the other and no slot is lost.
type queue struct {
	length atomic.Int64
	_      [cacheLine - 8]byte

	mu         sync.Mutex
	head, tail *Waiter
	bytes      int // of all waiters

	overflows atomic.Uint64 // total number of waiters refused
}

// push appends w. The mutex must be held.
func (q *queue) push(w *Waiter) {
	w.queued, w.prev, w.next = true, q.tail, nil
	if q.tail == nil {
		q.head = w
	} else {
		q.tail.next = w
	}
	q.tail = w
	q.bytes += w.Bytes
	q.length.Add(1)
}

// remove removes w. The mutex must be held.
func (q *queue) remove(w *Waiter) {
	if w.prev == nil {
		q.head = w.next
	} else {
		w.prev.next = w.next
	}
	if w.next == nil {
		q.tail = w.prev
	} else {
		w.next.prev = w.prev
	}
	w.queued, w.prev, w.next = false, nil, nil
	q.bytes -= w.Bytes
	q.length.Add(-1)
}

// assign removes w and stores the backend on which a connection was counted for it. The mutex must be held.
func (q *queue) assign(w *Waiter, b *Backend) {
	q.remove(w)
	w.backend = b
}

// assignFreed assigns the slot that became free on b to the first waiter that may use it. It returns that waiter or
// nil. The mutex must be held.
func (q *queue) assignFreed(s *snapshot, b *Backend) *Waiter {
	if !s.uses(b) && !slices.ContainsFunc(s.fallbacks, func(g group) bool { return g.uses(b) }) {
		return nil
	}
	for w := q.head; w != nil; w = w.next {
		if slices.Contains(w.Tried, b) || !s.groupFor(w.Tried).uses(b) {
			continue
		}
		if !b.acquire() {
			return nil
		}
		s.remember(w.Key, w.Tried, b)
		q.assign(w, b)
		return w
	}
	return nil
}

// assignFree assigns free slots to waiters in order. It returns those that got one as a list linked by next. The mutex
// must be held.
//
// newcomer is a waiter that was just added, or nil. If it is set, the search stops at the first waiter that finds no
// slot and continues with the newcomer. The waiters between them have already searched, and slots that became free
// since went through assignFreed.
func (q *queue) assignFree(s *snapshot, newcomer *Waiter) *Waiter {
	var granted *Waiter
	last := &granted
	for w := q.head; w != nil; {
		next := w.next
		if len(w.Tried) > 0 && s.exhausted(w.Tried) {
			w.Tried = nil // only a backend that recovers can end this wait
		}
		b, err := s.acquire(w.Key, w.Tried)
		switch {
		case err == nil:
			q.assign(w, b)
			*last, last = w, &w.next
		case len(w.Tried) == 0 && len(s.fallbacks) == 0 && s.stickIndex == nil:
			return granted // no slot is free
		case newcomer != nil && w != newcomer:
			// The newcomer may use a backend that this waiter may not.
			next = newcomer
		}
		w = next
	}
	return granted
}

// notifyGranted calls Grant of the waiters that assignFree returned. The mutex must not be held.
func notifyGranted(w *Waiter) {
	for w != nil {
		next, b := w.next, w.backend
		w.next, w.backend = nil, nil
		w.Grant(b) // w belongs to its owner again
		w = next
	}
}
