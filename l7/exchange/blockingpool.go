package exchange

import (
	"errors"
	"fmt"
	"sync/atomic"
)

// ErrBusy is returned by Exchange.Go when the queue for blocking work is full.
var ErrBusy = errors.New("too much blocking work at once")

// maxWaiting is the length of that queue, for each loop.
const maxWaiting = 1024

// Go runs work, which may block, on a pool of goroutines, and then calls then on the exchange's loop. work must not
// touch the exchange. then calls Continue or Answer; it is not called if the exchange has ended. Go is for Request
// hooks, which return Wait after it. The error is ErrBusy.
func (x *Exchange) Go(work, then func()) error {
	return x.GoIn(x.worker.server.blocking, work, then)
}

// BlockingPool is a bounded number of goroutines for work that blocks, with a bounded queue. Work that waits for
// another server has a pool of its own, so that a slow one delays nobody else.
type BlockingPool struct {
	blocking chan struct{} // one token for each goroutine
	waiting  atomic.Int64  // running and queued
	most     int64         // limit of waiting
}

// NewBlockingPool returns a pool of n goroutines in which at most most pieces of work run or are queued.
func NewBlockingPool(n, most int) *BlockingPool {
	return &BlockingPool{blocking: make(chan struct{}, n), most: int64(most)}
}

// GoIn is Go in another pool.
func (x *Exchange) GoIn(h *BlockingPool, work, then func()) error {
	loop, gen := x.worker.Loop, x.gen
	if h.waiting.Add(1) > h.most {
		h.waiting.Add(-1)
		return ErrBusy
	}
	go func() {
		h.blocking <- struct{}{}
		err := protect(work)
		<-h.blocking
		h.waiting.Add(-1)
		// fails only when the loop has ended, and the exchange with it
		_ = loop.Post(func() { x.chain.resume(x, gen, err, then) })
	}()
	return nil
}

// protect turns a panic of work into an error, so that it costs one request and not the process.
func protect(work func()) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %v", cause)
		}
	}()
	work()
	return nil
}

// Continue calls the next middlewares after a Request hook has returned Wait. It is called by the second function of
// Go, and does nothing when the request has gone on already.
func (x *Exchange) Continue() {
	if x.phase == routing && !x.chain.suspended {
		x.run()
	}
}
