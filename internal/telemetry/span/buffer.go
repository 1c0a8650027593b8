package span

import (
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
)

// Sizes for passing spans from the loops to the exporter.
const (
	chunkSize     = 64 << 10 // a chunk of this many bytes is queued without waiting for a Flush
	maxQueued     = 64       // chunks that may wait for the exporter: about 4 MiB of spans when the collector is slow
	maxAttributes = 32 << 10 // bytes for the attributes of one span; further ones are omitted
	maxItems      = 8 << 10  // bytes for the items of one list; further ones are omitted
)

// Chunk is a number of whole spans.
type Chunk struct {
	Spans []byte // encoded as the spans fields of a ScopeSpans message
	Count int
}

// Buffer collects the spans of one event loop. Only the loop's goroutine may use it. Its methods never block.
type Buffer struct {
	queue      *Queue
	open       Chunk
	attributes []byte // attributes for the next span
	items      []byte // items for the next list
	word, one  []byte // reused memory
}

// Text adds an attribute to the next span given to Add. key must be a constant or come from the configuration. value may
// come from a client; up to 2048 bytes of it are written.
func (b *Buffer) Text(key, value string) {
	b.word = appendText(b.word[:0], anyString, value, maxText)
	b.pair(key)
}

// Int adds an integer attribute.
func (b *Buffer) Int(key string, value int) {
	b.word = protowire.AppendVarint(protowire.AppendTag(b.word[:0], anyInt, protowire.VarintType), uint64(value))
	b.pair(key)
}

// Number adds a text attribute with the digits of value.
func (b *Buffer) Number(key string, value int) {
	var digits [20]byte
	b.word = appendBytes(b.word[:0], anyString, strconv.AppendInt(digits[:0], int64(value), 10))
	b.pair(key)
}

// Item adds an item to the next list.
func (b *Buffer) Item(value string) {
	b.one = appendText(b.one[:0], anyString, value, maxText)
	if len(b.items)+len(b.one) < maxItems {
		b.items = appendBytes(b.items, arrayValues, b.one)
	}
}

// List adds an attribute with the items added since the last list. Without items it adds nothing.
func (b *Buffer) List(key string) {
	if len(b.items) == 0 {
		return
	}
	b.word = appendBytes(b.word[:0], anyArray, b.items)
	b.items = b.items[:0]
	b.pair(key)
}

func (b *Buffer) pair(key string) {
	if len(b.attributes)+len(key)+len(b.word) < maxAttributes {
		b.attributes = appendPair(b.attributes, key, b.word)
	}
}

// Add adds a span with the attributes given since the last one. If the buffer and the queue are full, the span is dropped
// and counted.
func (b *Buffer) Add(s *Span) {
	defer func() { b.attributes = b.attributes[:0] }()
	if len(b.open.Spans) >= chunkSize && !b.enqueue() {
		b.queue.Drop(1)
		return
	}
	if b.open.Spans == nil {
		b.open.Spans = b.queue.spare()
	}
	b.word = appendSpan(b.word[:0], s, b.attributes)
	b.open.Spans = appendBytes(b.open.Spans, scopeSpans, b.word)
	b.open.Count++
	if len(b.open.Spans) >= chunkSize {
		b.enqueue()
	}
}

// Flush queues the collected spans for the exporter, and reports whether the buffer is empty. A loop calls it about every
// 100 ms while there are spans, and when it stops. If the queue is full, the spans stay in the buffer until the next call.
func (b *Buffer) Flush() (done bool) { return b.open.Count == 0 || b.enqueue() }

func (b *Buffer) enqueue() bool {
	select {
	case b.queue.full <- b.open:
		b.open = Chunk{}
		return true
	default:
		return false
	}
}
