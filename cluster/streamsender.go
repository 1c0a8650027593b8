package cluster

import (
	"context"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/backoff"
)

const (
	// maxStreams is how many connections this node opens at a time.
	maxStreams = 16
	// queueDepth is how many messages wait for one member. Beyond that the oldest is dropped; the member requests its
	// content again.
	queueDepth = 8
	// streamRate is how many bytes a second one member gets, so that replies to members that request everything leave
	// bandwidth for the rest.
	streamRate = 8 << 20
)

// streamSender sends messages over connections without blocking the loop. Each member gets one connection at a time.
type streamSender struct {
	ctx     context.Context
	deliver func(to string, b []byte) error
	slots   chan struct{}
	done    sync.WaitGroup

	mu      sync.Mutex
	queues  map[string][]Message // messages by member; a key exists while a goroutine serves it
	closed  bool
	dropped uint64
	failed  uint64
}

func newStreamSender(ctx context.Context, deliver func(to string, b []byte) error) *streamSender {
	return &streamSender{ctx: ctx, deliver: deliver, slots: make(chan struct{}, maxStreams), queues: map[string][]Message{}}
}

// post queues a message. It does not block. The message is encoded later, so it must not be modified.
func (c *streamSender) post(to string, m Message) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	queue, served := c.queues[to]
	if len(queue) >= queueDepth {
		queue = queue[1:]
		c.dropped++
	}
	c.queues[to] = append(queue, m)
	if !served {
		c.done.Go(func() { c.serve(to) })
	}
}

// next returns the next message to a member. It removes the queue if that is empty.
func (c *streamSender) next(to string) (Message, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	queue := c.queues[to]
	if len(queue) == 0 || c.closed {
		delete(c.queues, to)
		return Message{}, false
	}
	c.queues[to] = queue[1:]
	return queue[0], true
}

// serve sends the queued messages of a member, at most streamRate.
func (c *streamSender) serve(to string) {
	for {
		m, ok := c.next(to)
		if !ok {
			return
		}
		select {
		case c.slots <- struct{}{}:
		case <-c.ctx.Done():
			continue
		}
		b := Encode(m)
		err := c.deliver(to, b)
		<-c.slots
		if err != nil {
			c.mu.Lock()
			c.failed++
			c.mu.Unlock()
		}
		_ = backoff.Sleep(c.ctx, time.Duration(len(b))*time.Second/streamRate)
	}
}

// close drops all queued messages and waits for those being sent.
func (c *streamSender) close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.done.Wait()
}

// measure returns how many messages were dropped and how many failed.
func (c *streamSender) measure() (dropped, failed uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.dropped, c.failed
}
