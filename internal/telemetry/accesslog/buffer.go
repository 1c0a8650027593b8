package accesslog

import "strings"

// Sizes for passing lines from the loops to the writer goroutine.
const (
	chunkSize = 32 << 10 // a chunk of this many bytes is queued without waiting for a Flush
	maxQueued = 64       // chunks that may wait for the writer: about 2 MiB of log when the disk is slow
)

// chunk holds whole lines for the sink.
type chunk struct {
	lines   []byte
	records int
}

// Buffer collects the lines of one event loop, on its goroutine only. It never blocks. A nil Buffer discards all lines.
type Buffer struct {
	w        *Writer
	current  chunk // used by the loop only
	limits   [NumReasons]failureLimit
	exceeded map[limitKey]*failureLimit // see limitFor
}

// NewBuffer returns a buffer for one loop.
func (w *Writer) NewBuffer() *Buffer {
	if w == nil {
		return nil
	}
	return &Buffer{w: w}
}

// Enabled reports whether records are written. If not, a loop need not fill in a Record.
func (b *Buffer) Enabled() bool { return b != nil && b.w.Format() != Off }

// WantsForwardedFor reports whether Record.ForwardedFor is logged.
func (b *Buffer) WantsForwardedFor() bool { return b != nil && b.w.settings.Load().traefik }

// WantsHeaders reports whether any headers are logged.
func (b *Buffer) WantsHeaders() bool { return b != nil && b.w.settings.Load().withHeaders }

// AppendHeader appends a header to dst in the format of Record.Headers, if the header is logged.
func (b *Buffer) AppendHeader(dst []byte, from HeaderSource, name, value []byte) []byte {
	return b.w.settings.Load().headers.append(dst, from, name, value)
}

// Append encodes r if the filter selects it. If the buffer and the writer's queue are full, r is dropped and counted.
// Failures are also kept for Writer.Failures. Append may modify r.
func (b *Buffer) Append(r *Record) {
	if b == nil {
		return
	}
	r.Cause, r.Hint = "", ""
	if r.failed() {
		b.KeepFailure(r)
	}
	set := b.w.settings.Load()
	if set.format == Off || r.Unlogged || (set.traefik && set.isNoiseForTraefik(r)) {
		return
	}
	if set.traefik && r.Protocol == HTTP {
		r.RequestCount = int(b.w.requests.Add(1))
	}
	if !set.filter.selects(r) {
		return
	}
	if len(b.current.lines) >= chunkSize && !b.enqueue() {
		b.w.dropped.Add(1)
		return
	}
	if b.current.lines == nil {
		b.current.lines = b.w.spare()
	}
	if r.failed() && r.Cause == "" {
		b.w.explain(r)
	}
	if set.fields.dropQuery {
		r.Target, _, _ = strings.Cut(r.Target, "?")
	}
	switch set.format {
	case JSON:
		b.current.lines = set.appendJSON(b.current.lines, r)
	case HAProxy:
		b.current.lines = appendHAProxy(b.current.lines, r)
	default:
		b.current.lines = set.appendCommon(b.current.lines, r)
	}
	b.current.records++
	if len(b.current.lines) >= chunkSize {
		b.enqueue()
	}
}

// Flush queues the collected lines for the writer, and reports whether the buffer is empty. A loop calls it about every
// 100 ms while there are records, and when it stops. If the queue is full, the lines stay buffered.
func (b *Buffer) Flush() (done bool) {
	return b == nil || b.current.records == 0 || b.enqueue()
}

func (b *Buffer) enqueue() bool {
	select {
	case b.w.queue <- b.current:
		b.current = chunk{}
		return true
	default:
		return false
	}
}

// spare returns an empty buffer, recycled if possible.
func (w *Writer) spare() []byte {
	select {
	case b := <-w.free:
		return b[:0]
	default:
		return make([]byte, 0, chunkSize+4<<10)
	}
}

func (w *Writer) recycle(b []byte) {
	select {
	case w.free <- b:
	default:
	}
}
