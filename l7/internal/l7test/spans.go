package l7test

import (
	"encoding/hex"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/weirlb/weir/internal/telemetry/trace"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// ClientTrace and ClientSpan are a trace context that clients send.
const ClientTrace = "0af7651916cd43dd8448eb211c80319c"

const ClientSpan = "b7ad6b7169203331"

// RecordedSpan is an exported span, with its IDs and attributes as text.
type RecordedSpan struct {
	*otlp.Span
	Id, Parent, Trace string
	Attributes        map[string]string
}

// Spans waits for n spans and returns them by name, those of one name in the order in which they ended.
func (b *Proxy) Spans(n int) map[string][]RecordedSpan {
	b.T.Helper()
	all, count := map[string][]RecordedSpan{}, 0
	weirtest.Eventually(b.T, Patience, func() bool {
		b.Flush()
		for len(b.SpanQueue.Next()) > 0 {
			chunk := <-b.SpanQueue.Next()
			var s otlp.ScopeSpans
			if err := proto.Unmarshal(chunk.Spans, &s); err != nil {
				b.T.Fatal(err)
			}
			for _, s := range s.Spans {
				x := RecordedSpan{s, hex.EncodeToString(s.SpanId), hex.EncodeToString(s.ParentSpanId), hex.EncodeToString(s.TraceId), map[string]string{}}
				for _, a := range s.Attributes {
					switch v := a.Value; {
					case v.GetArrayValue() != nil:
						var items []string
						for _, item := range v.GetArrayValue().Values {
							items = append(items, item.GetStringValue())
						}
						x.Attributes[a.Key] = strings.Join(items, "|")
					case v.GetStringValue() != "":
						x.Attributes[a.Key] = v.GetStringValue()
					default:
						x.Attributes[a.Key] = fmt.Sprint(v.GetIntValue())
					}
				}
				all[s.Name] = append(all[s.Name], x)
				count++
			}
		}
		return count >= n
	}, fmt.Sprintf("%d spans come", n))
	if count != n {
		b.T.Fatalf("%d spans, not %d: %v", count, n, slices.Collect(maps.Keys(all)))
	}
	return all
}

// TraceContext is what a backend receives.
type TraceContext struct{ Trace, Span, Flags, State string }

// TraceContextIn reads the fields of a request.
func TraceContextIn(t *testing.T, h http.Header) TraceContext {
	parents := h["Traceparent"]
	if len(parents) == 0 {
		return TraceContext{State: strings.Join(h["Tracestate"], "|")}
	}
	if _, ok := trace.ParseParent([]byte(parents[0])); !ok || len(parents) > 1 {
		t.Errorf("the server gets %q", parents)
		return TraceContext{}
	}
	parts := strings.Split(parents[0], "-")
	return TraceContext{parts[1], parts[2], parts[3], strings.Join(h["Tracestate"], "|")}
}
