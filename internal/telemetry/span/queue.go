package span

import "sync/atomic"

// Queue passes spans from the loops to an exporter, and counts them. It outlives a replaced exporter.
type Queue struct {
	full chan Chunk  // chunks from the loops
	free chan []byte // memory for reuse by the loops

	exported atomic.Uint64
	failed   atomic.Uint64
	dropped  atomic.Uint64
}

// Stats counts spans since the Queue was created.
type Stats struct {
	Exported uint64 // accepted by the collector
	Failed   uint64 // rejected by the collector, or lost after the last attempt
	Dropped  uint64 // not sent, because the queue was full or there was no exporter
}

// NewQueue returns an empty queue.
func NewQueue() *Queue {
	return &Queue{full: make(chan Chunk, maxQueued), free: make(chan []byte, maxQueued)}
}

// NewBuffer returns a buffer for one loop.
func (q *Queue) NewBuffer() *Buffer { return &Buffer{queue: q} }

// Next returns the chunks. The receiver must Recycle each chunk, and count its spans with Export, Fail or Drop.
func (q *Queue) Next() <-chan Chunk { return q.full }

// Recycle makes the memory of a chunk available again.
func (q *Queue) Recycle(c Chunk) {
	select {
	case q.free <- c.Spans:
	default:
	}
}

// spare returns an empty buffer, recycled if possible.
func (q *Queue) spare() []byte {
	select {
	case b := <-q.free:
		return b[:0]
	default:
		return make([]byte, 0, chunkSize+8<<10)
	}
}

// Export counts spans that a collector has accepted. Like Fail and Drop, it is safe for concurrent use.
func (q *Queue) Export(n int) { q.exported.Add(uint64(n)) }

// Fail counts spans that a collector has rejected or not received.
func (q *Queue) Fail(n int) { q.failed.Add(uint64(n)) }

// Drop counts spans that were not sent.
func (q *Queue) Drop(n int) { q.dropped.Add(uint64(n)) }

// Stats returns the counters.
func (q *Queue) Stats() Stats { return Stats{q.exported.Load(), q.failed.Load(), q.dropped.Load()} }
