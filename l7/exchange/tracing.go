package exchange

import (
	"bytes"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/telemetry/trace"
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
