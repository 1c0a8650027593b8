package exchange

import (
	"bytes"
	"time"

	"github.com/weirlb/weir/internal/telemetry/trace"
	"github.com/weirlb/weir/l7/head"
)

// requestTrace is the trace context of an exchange. It is set when the request's head is complete, and a reload does not change
// it.
type requestTrace struct {
	by            *Tracing        // nil = not traced
	trace.Context                 // Span is the exchange's
	parent        trace.SpanID    // the client's span; zero = the trace begins here
	attempt       clientSpan      // the current one
	seen          []capturedValue // fields of the response's head
}

// clientSpan is the span of a request that the exchange makes: to a backend, a mirror or an authentication server.
type clientSpan struct {
	trace.Context
	began time.Time
	way   string // version of HTTP; empty = not sent
}

// capturedValue is a field kept for the span, which is recorded after the head is gone.
type capturedValue struct{ key, value string }

// recorded reports whether spans are recorded.
func (t *requestTrace) recorded() bool { return t.by != nil && t.Flags&trace.Sampled != 0 }

// startTrace continues the client's trace, or begins one. Malformed headers are ignored (W3C Trace Context, sections 3.2 to 3.4).
func (t *requestTrace) startTrace(w *worker, by *Tracing, h *head.Head) {
	t.by = by
	from, ok := trace.Context{}, false
	if !h.Repeated(head.TraceParent) {
		from, ok = trace.ParseParent(h.Value(head.TraceParent))
	}
	if ok {
		t.Context, t.parent = from, from.Span
		w.cleanState(h)
	} else {
		t.Trace = w.names.Trace()
		if t.Flags = trace.Random; by.sampler.Samples(t.Trace) {
			t.Flags |= trace.Sampled
		}
		h.DeleteReceived(head.TraceState) // it belongs to the ignored trace
	}
	t.Span = w.names.Span()
}

// cleanState joins a valid tracestate into one field, and removes an invalid one.
func (w *worker) cleanState(h *head.Head) {
	if !h.Has(head.TraceState) {
		return
	}
	joined := w.scratch()
	for field := range h.Values("tracestate") {
		if len(joined) > 0 {
			joined = append(joined, ',')
		}
		joined = append(joined, field...)
	}
	switch state, ok := trace.CleanState(joined); {
	case !ok, len(state) == 0:
		h.DeleteReceived(head.TraceState)
	case h.Repeated(head.TraceState) || !bytes.Equal(h.Value(head.TraceState), state):
		if h.SetBytes("tracestate", state) != nil { // the head is full
			h.DeleteReceived(head.TraceState)
		}
	}
	w.keepScratch(joined)
}

// pass sets traceparent for the server: the span of the current attempt, or the exchange's if attempts are not recorded.
func (t *requestTrace) pass(w *worker, h *head.Head) {
	if t.by == nil {
		return
	}
	w.short = t.sender(&t.attempt).AppendParent(w.short[:0])
	if h.SetBytes("traceparent", w.short) != nil { // the head is full
		h.DeleteReceived(head.TraceParent)
	}
}

// sender is the context that a request carries as its parent.
func (t *requestTrace) sender(c *clientSpan) *trace.Context {
	if t.recorded() {
		return &c.Context
	}
	return &t.Context
}

// call starts a client span.
func (t *requestTrace) call(w *worker, began time.Time) clientSpan {
	c := clientSpan{Context: t.Context, began: began}
	c.Span = w.names.Span()
	return c
}

// traceID is the trace in the access log: without tracing, the client's.
func (t *requestTrace) traceID(h *head.Head) trace.ID {
	if t.by != nil || h.Repeated(head.TraceParent) {
		return t.Trace
	}
	c, _ := trace.ParseParent(h.Value(head.TraceParent))
	return c.Trace
}

// capture keeps the fields of the response's head that the span needs.
func (t *requestTrace) capture(h *head.Head) {
	if !t.recorded() {
		return
	}
	for _, c := range t.by.responses {
		for value := range h.Values(c.field) {
			t.seen = append(t.seen, capturedValue{c.key, string(value)})
		}
	}
}
