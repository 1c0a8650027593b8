package span

import (
	"strconv"
	"sync/atomic"

	"google.golang.org/protobuf/encoding/protowire"
)

// Sizes for passing spans from the loops to the exporter.
const (
	chunkSize     = 64 << 10 // a chunk of this many bytes is queued without waiting for a Flush
	maxQueued     = 64       // chunks that may wait for the exporter: about 4 MiB of spans when the collector is slow
	maxAttributes = 32 << 10 // bytes for the attributes of one span; further ones are omitted
	maxItems      = 8 << 10  // bytes for the items of one list; further ones are omitted
)

// Chunk holds whole spans.
type Chunk struct {
	Spans []byte // encoded as the spans fields of a ScopeSpans message
	Count int
}

// Buffer collects the spans of one event loop. Only the loop's goroutine may use it. Its methods never block.
type Buffer struct {
	queue       *Queue
	current     Chunk
	attributes  []byte // attributes for the next span
	items       []byte // items for the next list
	value, item []byte // scratch buffers
}

// Text adds an attribute to the next span given to Add. key must be a constant or come from the configuration. value
// may come from a client; up to 2048 bytes of it are written.
func (b *Buffer) Text(key, value string) {
	b.value = appendText(b.value[:0], anyString, value, maxText)
	b.addAttribute(key)
}

// Int adds an integer attribute.
func (b *Buffer) Int(key string, value int) {
	b.value = protowire.AppendVarint(protowire.AppendTag(b.value[:0], anyInt, protowire.VarintType), uint64(value))
	b.addAttribute(key)
}

// Number adds a text attribute with the digits of value.
func (b *Buffer) Number(key string, value int) {
	var digits [20]byte
	b.value = appendBytes(b.value[:0], anyString, strconv.AppendInt(digits[:0], int64(value), 10))
	b.addAttribute(key)
}

// Item adds an item to the next list.
func (b *Buffer) Item(value string) {
	b.item = appendText(b.item[:0], anyString, value, maxText)
	if len(b.items)+len(b.item) < maxItems {
		b.items = appendBytes(b.items, arrayValues, b.item)
	}
}

// List adds an attribute with the items added since the last list. Without items it adds nothing.
func (b *Buffer) List(key string) {
	if len(b.items) == 0 {
		return
	}
	b.value = appendBytes(b.value[:0], anyArray, b.items)
	b.items = b.items[:0]
	b.addAttribute(key)
}

func (b *Buffer) addAttribute(key string) {
	if len(b.attributes)+len(key)+len(b.value) < maxAttributes {
		b.attributes = appendPair(b.attributes, key, b.value)
	}
}

// Add adds a span with the attributes given since the last span. If there is no room, it drops and counts the span.
func (b *Buffer) Add(s *Span) {
	defer func() { b.attributes = b.attributes[:0] }()
	if len(b.current.Spans) >= chunkSize && !b.enqueue() {
		b.queue.Drop(1)
		return
	}
	if b.current.Spans == nil {
		b.current.Spans = b.queue.spare()
	}
	b.value = appendSpan(b.value[:0], s, b.attributes)
	b.current.Spans = appendBytes(b.current.Spans, scopeSpans, b.value)
	b.current.Count++
	if len(b.current.Spans) >= chunkSize {
		b.enqueue()
	}
}

// Flush queues the collected spans for the exporter, and reports whether the buffer is empty. A loop calls it about
// every 100 ms while there are spans, and when it stops. If the queue is full, the spans stay buffered.
func (b *Buffer) Flush() (done bool) { return b.current.Count == 0 || b.enqueue() }

func (b *Buffer) enqueue() bool {
	select {
	case b.queue.full <- b.current:
		b.current = Chunk{}
		return true
	default:
		return false
	}
}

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
