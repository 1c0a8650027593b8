package exchange

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/telemetry/trace"
	"github.com/weirlb/weir/l7/head"
)

// TracingOptions say which requests are recorded as spans, and what the spans contain.
type TracingOptions struct {
	// share of the traces begun here that are recorded; for others, the client's decision counts
	Rate            float64
	SafeQuery       []string // query parameters whose values are recorded; others are masked
	RequestHeaders  []string // fields that are recorded
	ResponseHeaders []string
}

// Tracing is how requests are traced. It never changes.
type Tracing struct {
	sampler   trace.Sampler
	safe      []string
	requests  []captured
	responses []captured
}

// captured is a recorded field.
type captured struct{ field, key string }

// NewTracing returns a way to trace requests.
func NewTracing(o TracingOptions) *Tracing {
	return &Tracing{
		sampler:   trace.NewSampler(o.Rate),
		safe:      slices.Clone(o.SafeQuery),
		requests:  capturedOf("http.request.header.", o.RequestHeaders),
		responses: capturedOf("http.response.header.", o.ResponseHeaders),
	}
}

func capturedOf(prefix string, fields []string) (list []captured) {
	for _, f := range fields {
		list = append(list, captured{f, prefix + strings.ToLower(f)})
	}
	return list
}

// SetTracing replaces the tracing; nil = none. It may be called from any goroutine.
func (s *Server) SetTracing(t *Tracing) { s.tracing.Store(t) }

// appendQuery appends a query with the values of unsafe parameters masked.
func (t *Tracing) appendQuery(dst, query []byte) []byte {
	first := true
	for parameter := range bytes.SplitSeq(query, []byte{'&'}) {
		if !first {
			dst = append(dst, '&')
		}
		first = false
		name, value, has := bytes.Cut(parameter, []byte{'='})
		dst = append(dst, name...)
		switch {
		case !has:
		case slices.ContainsFunc(t.safe, func(s string) bool { return s == string(name) }):
			dst = append(append(dst, '='), value...)
		default:
			dst = append(dst, "=REDACTED"...)
		}
	}
	return dst
}

// requestTrace is the trace context of an exchange. It is set once the request head is complete, and survives reloads.
type requestTrace struct {
	tracing       *Tracing        // nil if the request is not traced
	trace.Context                 // Span identifies the exchange
	parent        trace.SpanID    // the client's span; zero if the trace begins here
	attempt       clientSpan      // the span of the current attempt
	headers       []capturedValue // captured response headers
}

// clientSpan is the span of a request that the exchange makes: to a backend, a mirror or an authentication server.
type clientSpan struct {
	trace.Context
	began   time.Time
	version string // HTTP version; empty if the request was not sent
}

// capturedValue is a copy of a header, because the span is recorded after the head is gone.
type capturedValue struct{ key, value string }

// recorded reports whether spans are recorded.
func (t *requestTrace) recorded() bool { return t.tracing != nil && t.Flags&trace.Sampled != 0 }

// start continues the client's trace or begins one. It ignores malformed headers (W3C Trace Context, 3.2 to 3.4).
func (t *requestTrace) start(w *worker, by *Tracing, h *head.Head) {
	t.tracing = by
	from, ok := trace.Context{}, false
	if !h.Repeated(head.TraceParent) {
		from, ok = trace.ParseParent(h.Value(head.TraceParent))
	}
	if ok {
		t.Context, t.parent = from, from.Span
		w.cleanTraceState(h)
	} else {
		t.Trace = w.names.Trace()
		t.Flags = trace.Random
		if by.sampler.Samples(t.Trace) {
			t.Flags |= trace.Sampled
		}
		h.DeleteReceived(head.TraceState) // it belongs to the ignored trace
	}
	t.Span = w.names.Span()
}

// cleanTraceState joins a valid tracestate into one field, and removes an invalid one.
func (w *worker) cleanTraceState(h *head.Head) {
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

// inject sets traceparent to the span of the current attempt, or of the exchange if spans are not recorded.
func (t *requestTrace) inject(w *worker, h *head.Head) {
	if t.tracing == nil {
		return
	}
	w.short = t.outgoing(&t.attempt).AppendParent(w.short[:0])
	if h.SetBytes("traceparent", w.short) != nil { // the head is full
		h.DeleteReceived(head.TraceParent)
	}
}

// outgoing returns the parent context for an outgoing request.
func (t *requestTrace) outgoing(c *clientSpan) *trace.Context {
	if t.recorded() {
		return &c.Context
	}
	return &t.Context
}

func (t *requestTrace) newClientSpan(w *worker, began time.Time) clientSpan {
	c := clientSpan{Context: t.Context, began: began}
	c.Span = w.names.Span()
	return c
}

// id returns the trace ID for the access log. Without tracing, it is the ID that the client sent.
func (t *requestTrace) id(h *head.Head) trace.ID {
	if t.tracing != nil || h.Repeated(head.TraceParent) {
		return t.Trace
	}
	c, _ := trace.ParseParent(h.Value(head.TraceParent))
	return c.Trace
}

// capture copies the response headers that the span records.
func (t *requestTrace) capture(h *head.Head) {
	if !t.recorded() {
		return
	}
	for _, c := range t.tracing.responses {
		for value := range h.Values(c.field) {
			t.headers = append(t.headers, capturedValue{c.key, string(value)})
		}
	}
}
