package exchange

import (
	"net/netip"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/internal/l7test"
)

// BenchmarkTracing compares requests for 1 KB that are not traced, that are part of a trace and not recorded, and that are recorded.
func BenchmarkTracing(b *testing.B) {
	for _, tt := range []struct {
		name    string
		by      *Tracing
		further string
	}{
		{"off", nil, ""},
		{"not recorded", NewTracing(TracingOptions{}), "traceparent: 00-" + ClientTrace + "-" + ClientSpan + "-00\r\n"},
		{"recorded", NewTracing(TracingOptions{}), "traceparent: 00-" + ClientTrace + "-" + ClientSpan + "-01\r\n"},
	} {
		b.Run(tt.name, func(b *testing.B) {
			bed := NewTestServer(b, Setup{Backends: []netip.AddrPort{weirtest.Serve(b, Kilobyte).AddrPort()}})
			bed.Server.SetTracing(tt.by)
			q := bed.Server.options.Spans
			stop, done := make(chan struct{}), make(chan struct{})
			go func() {
				defer close(done)
				for {
					select {
					case c := <-q.Next():
						q.Recycle(c)
					case <-stop:
						return
					}
				}
			}()
			bed.RoundTrips(b, tt.further)
			close(stop)
			<-done
		})
	}
}
