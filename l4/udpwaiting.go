package l4

import (
	"iter"
	"time"

	"github.com/weirlb/weir/internal/quic"
	"github.com/weirlb/weir/l4/flow"
)

// Limits of what is kept of connections whose ClientHello is not complete, for each loop of an entrypoint. A client that is real sends
// two or three datagrams of 1.2 KiB at once, and those that were lost again after a second.
const (
	maxWaiting          = 1024             // connections
	maxWaitingBytes     = 4 << 20          // of all
	maxWaitingDatagrams = 16               // of one
	maxWaitingTime      = 10 * time.Second // since the last datagram
	maxFreeWaiting      = 32
)

// handshakeKey identifies one of the handshakes of a client's socket.
type handshakeKey struct {
	flow.Key
	id      quicID
	version uint32
}

// waitingFlows are connections in their handshake. Beyond a limit the oldest is forgotten, so that a flood of forged
// datagrams does not keep others out for long.
type waitingFlows struct {
	byKey  map[handshakeKey]*waitingFlow
	first  *waitingFlow // that will expire first
	last   *waitingFlow
	bytes  int
	unused []*waitingFlow
}

// waitingFlow is one of them with its datagrams.
type waitingFlow struct {
	key        handshakeKey
	hello      quic.Hello
	data       []byte // all datagrams
	ends       []int  // where each one ends in data
	since      time.Time
	prev, next *waitingFlow
	listed     bool
}

func (w *waitingFlow) datagrams() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		start := 0
		for _, end := range w.ends {
			if !yield(w.data[start:end:end]) {
				return
			}
			start = end
		}
	}
}

func (a *waitingFlows) find(key handshakeKey) *waitingFlow {
	if len(a.byKey) == 0 {
		return nil
	}
	return a.byKey[key]
}

// new returns an empty waitingFlow, which counts only after hold.
func (a *waitingFlows) new(key handshakeKey) *waitingFlow {
	w := new(waitingFlow)
	if n := len(a.unused); n > 0 {
		w, a.unused = a.unused[n-1], a.unused[:n-1]
	}
	w.key = key
	return w
}

// hold keeps a datagram. It returns how many had to be forgotten for that.
func (a *waitingFlows) hold(w *waitingFlow, p []byte, now time.Time) (dropped int) {
	if len(w.ends) == maxWaitingDatagrams {
		dropped = 1 + len(w.ends)
		a.free(w)
		return dropped
	}
	a.unlist(w)
	w.data, w.ends, w.since = append(w.data, p...), append(w.ends, len(w.data)+len(p)), now
	a.list(w)
	for len(a.byKey) > maxWaiting || a.bytes > maxWaitingBytes {
		dropped += a.forget()
	}
	return dropped
}

// takeHello keeps the complete ClientHello of w, to which the connection's later Initial packets are compared.
func (a *waitingFlows) takeHello(key handshakeKey, w *waitingFlow, now time.Time) {
	if old := a.find(key); old != nil {
		a.free(old)
	}
	kept := a.new(key)
	kept.hello, w.hello = w.hello, kept.hello
	a.hold(kept, nil, now)
}

// forget forgets the oldest one and returns how many datagrams it had.
func (a *waitingFlows) forget() int {
	w := a.first
	n := len(w.ends)
	a.free(w)
	return n
}

func (a *waitingFlows) expire(now time.Time) (dropped int) {
	for a.first != nil && now.Sub(a.first.since) >= maxWaitingTime {
		dropped += a.forget()
	}
	return dropped
}

func (a *waitingFlows) clear() (dropped int) {
	for a.first != nil {
		dropped += a.forget()
	}
	return dropped
}

func (a *waitingFlows) nextExpiry() (time.Time, bool) {
	if a.first == nil {
		return time.Time{}, false
	}
	return a.first.since.Add(maxWaitingTime), true
}

func (a *waitingFlows) list(w *waitingFlow) {
	if a.byKey == nil {
		a.byKey = make(map[handshakeKey]*waitingFlow)
	}
	a.byKey[w.key] = w
	a.bytes += len(w.data)
	w.listed, w.prev = true, a.last
	if a.last == nil {
		a.first = w
	} else {
		a.last.next = w
	}
	a.last = w
}

func (a *waitingFlows) unlist(w *waitingFlow) {
	if !w.listed {
		return
	}
	delete(a.byKey, w.key)
	a.bytes -= len(w.data)
	if w.prev == nil {
		a.first = w.next
	} else {
		w.prev.next = w.next
	}
	if w.next == nil {
		a.last = w.prev
	} else {
		w.next.prev = w.prev
	}
	w.listed, w.prev, w.next = false, nil, nil
}

// free removes a waitingFlow and keeps its memory for another one.
func (a *waitingFlows) free(w *waitingFlow) {
	a.unlist(w)
	if len(a.unused) < maxFreeWaiting {
		w.hello.Reset()
		w.data, w.ends = w.data[:0], w.ends[:0]
		a.unused = append(a.unused, w)
	}
}
