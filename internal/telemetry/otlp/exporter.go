//go:build !notracing

package otlp

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/telemetry/span"
)

// Included reports whether this build can export spans.
const Included = true

const (
	batchChunks = 8                      // chunks of 64 KiB in one request
	batchWait   = time.Second            // how long to wait for further chunks after the first
	sendTimeout = 10 * time.Second       // for one attempt
	maxAttempts = 4                      // for one batch
	firstDelay  = 500 * time.Millisecond // before the second attempt; doubles with each further one
	maxDelay    = 30 * time.Second       // the longest delay that a collector may request
	logInterval = time.Minute            // between warnings about lost spans
)

// Exporter sends the chunks of a queue to one collector. End it with either Retire or Finish.
type Exporter struct {
	queue    *span.Queue
	sender   sender
	envelope envelope
	log      *slog.Logger
	ctx      context.Context // for all requests
	cancel   context.CancelFunc
	drain    atomic.Bool   // send what is in the queue before ending
	quit     chan struct{} // closed by Retire and Finish
	done     chan struct{} // closed when the goroutine has ended

	batchWait, firstDelay time.Duration

	// Owned by the goroutine of run.
	failing bool      // the last batch was lost
	lost    int       // spans lost since the last warning
	logged  time.Time // time of the last warning
}

// sender makes one attempt to send a request. It must not keep body.
type sender interface {
	send(ctx context.Context, body []byte) (rejected int, err error)
}

type sendError struct {
	error
	final bool          // do not retry
	delay time.Duration // requested by the collector; zero if none
}

func (r sendError) Unwrap() error { return r.error }

// Start starts exporting the spans of a queue.
func Start(o Options, q *span.Queue, log *slog.Logger) *Exporter {
	e := &Exporter{
		queue: q, log: log.With("collector", o.URL), envelope: newEnvelope(o), quit: make(chan struct{}),
		done: make(chan struct{}), batchWait: cmp.Or(o.batchWait, batchWait),
		firstDelay: cmp.Or(o.firstDelay, firstDelay),
	}
	e.sender = newHTTPSender(o)
	if o.GRPC {
		e.sender = newGRPCSender(o)
	}
	e.ctx, e.cancel = context.WithCancel(context.Background())
	go e.run()
	return e
}

// Retire ends the exporter without waiting for it. It sends the chunks that it has already taken, in one attempt, and
// leaves the rest of the queue to the next exporter.
func (e *Exporter) Retire() { close(e.quit) }

// Finish ends the exporter once the queue is empty, without waiting for it.
func (e *Exporter) Finish() {
	e.drain.Store(true)
	close(e.quit)
}

// Wait waits until the exporter has ended. Spans not sent by the end of ctx are dropped and counted.
func (e *Exporter) Wait(ctx context.Context) {
	select {
	case <-e.done:
	case <-ctx.Done():
		e.cancel()
		<-e.done
	}
}

func (e *Exporter) run() {
	defer close(e.done)
	defer e.cancel()
	for {
		select {
		case <-e.quit:
			e.drainQueue()
			return
		case c := <-e.queue.Next():
			e.deliver(e.collect(c))
		}
	}
}

// drainQueue sends what is left in the queue after Finish.
func (e *Exporter) drainQueue() {
	for e.drain.Load() {
		select {
		case c := <-e.queue.Next():
			if e.ctx.Err() != nil {
				e.queue.Drop(c.Count)
				continue
			}
			e.deliver(e.collect(c))
		default:
			return
		}
	}
}

// batch is an encoded request.
type batch struct {
	body  []byte
	spans int
}

// collect combines the first chunk and any that arrive within batchWait into a batch.
func (e *Exporter) collect(first span.Chunk) batch {
	chunks := []span.Chunk{first}
	timer := time.NewTimer(e.batchWait)
	defer timer.Stop()
	for more := true; more && len(chunks) < batchChunks; {
		select {
		case c := <-e.queue.Next():
			chunks = append(chunks, c)
		case <-timer.C:
			more = false
		case <-e.quit:
			more = e.drain.Load() && len(e.queue.Next()) > 0
		}
	}
	b := batch{body: e.envelope.encode(chunks)}
	for _, c := range chunks {
		b.spans += c.Count
		e.queue.Recycle(c)
	}
	return b
}

// deliver sends a batch, and retries if that can help. Once the exporter is stopping, it makes one more attempt.
func (e *Exporter) deliver(b batch) {
	delay, last := e.firstDelay, false
	for attempt := 1; ; attempt++ {
		ctx, cancel := context.WithTimeout(e.ctx, sendTimeout)
		rejected, err := e.sender.send(ctx, b.body)
		cancel()
		if err == nil {
			e.delivered(b.spans, min(rejected, b.spans))
			return
		}
		var r sendError
		if errors.As(err, &r) && r.delay > 0 {
			delay = min(r.delay, maxDelay)
		}
		if r.final || last || attempt == maxAttempts {
			e.failed(b.spans, err)
			return
		}
		last = !e.wait(delay)
		delay *= 2
	}
}

// wait waits before the next attempt. It returns false if the exporter is stopping.
func (e *Exporter) wait(delay time.Duration) bool {
	timer := time.NewTimer(delay)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-e.quit:
		return false
	}
}

func (e *Exporter) delivered(spans, rejected int) {
	e.queue.Export(spans - rejected)
	e.queue.Fail(rejected)
	if rejected > 0 {
		e.logLoss(rejected, errRejected)
		return
	}
	if e.failing {
		e.failing, e.lost, e.logged = false, 0, time.Time{}
		e.log.Info("trace export recovered")
	}
}

var errRejected = errors.New("the collector rejected some of the spans")

func (e *Exporter) failed(spans int, err error) {
	e.queue.Fail(spans)
	e.logLoss(spans, err)
}

func (e *Exporter) logLoss(spans int, err error) {
	e.failing = true
	e.lost += spans
	if now := time.Now(); now.Sub(e.logged) >= logInterval {
		e.log.Warn("trace export failed, spans dropped", "spans", e.lost, "error", err)
		e.lost, e.logged = 0, now
	}
}
