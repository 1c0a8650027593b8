package exchange_test

import (
	"testing"

	. "github.com/weirlb/weir/l7/exchange"
	. "github.com/weirlb/weir/l7/internal/l7test"
)

// TestTablesOverHTTP2 runs tests again with HTTP/2 clients.
func TestTablesOverHTTP2(t *testing.T) {
	OverHTTP2 = true
	defer func() { OverHTTP2 = false }()
	for _, tt := range []struct {
		name string
		test func(*testing.T)
	}{
		{"refused", TestRefusedGoesToAnother}, {"stale", TestStaleIdleConnectionIsReplayed}, {"hooks", TestHooksInOrder}, {"waiting", TestWaiting},
		{"hooks that panic", TestHooksThatPanic}, {"weighted", TestWeightedEndToEnd}, {"failover", TestFailoverByStatus},
		{"failover without response", TestFailoverWithoutResponse}, {"failovers nest", TestFailoversNest}, {"failover and host", TestFailoverRestoresHost},
		{"mirror", TestMirror}, {"mirror harms nobody", TestMirrorNeverHarms}, {"sticky", TestStickySession}, {"sticky and state", TestStickyBackendState},
		{"sticky weighted", TestStickyWeighted}, {"outcome that panics", TestOutcomeThatPanics},
		{"sticky, of all without weight", TestStickyOfAllWithoutWeight}, {"sticky, forged", TestStickyForgery},
		{"failover while uploading", TestFailoverWhileUploading}, {"inFlightReq", TestInFlightReq}, {"contentType", TestContentType},
		{"filters", TestFiltersInOrder}, {"trace context", TestTraceContext}, {"spans", TestSpansOfARequest}, {"spans of attempts", TestAttemptsAreSpans},
		{"spans of failures", TestSpansOfFailures}, {"sticky, refused", TestStickyBackendThatRefuses}, {"queue", TestQueue},
		{"unix socket", TestBackendBehindUnixSocket},
	} {
		t.Run(tt.name, func(t *testing.T) {
			UsedHTTP2 = 0
			tt.test(t)
			if UsedHTTP2 == 0 {
				t.Error("it does not speak HTTP/2")
			}
		})
	}
}
