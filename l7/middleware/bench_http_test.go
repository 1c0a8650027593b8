package middleware_test

import (
	"fmt"
	"net/netip"
	"regexp"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/exchange"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/middleware"
)

// tenMiddlewares returns ten middlewares that let requests pass.
func tenMiddlewares(b *testServer) []*Middleware {
	b.T.Helper()
	breaker, err := breaker(b, middleware.CircuitBreakerOptions{Expression: "NetworkErrorRatio() > 0.5 || LatencyAtQuantileMS(99) > 100000",
		CheckPeriod: 100 * time.Millisecond, FallbackDuration: time.Second, RecoveryDuration: time.Second, ResponseCode: 503})
	if err != nil {
		b.T.Fatal(err)
	}
	re := regexp.MustCompile
	return []*Middleware{
		middleware.IPAllowList("only", []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, 0),
		middleware.RateLimit("calm", 1e9, 1e9, time.Second, time.Now()),
		middleware.RedirectScheme("to", middleware.RedirectSchemeOptions{Scheme: "http", Port: 80}),
		middleware.ErrorPages("errors", middleware.ErrorPagesOptions{Statuses: statusSet(500), Service: b.Svc}),
		breaker,
		middleware.Retry("retry", middleware.RetryOptions{Attempts: 3}),
		middleware.StripPrefix("strip", []string{"/some"}),
		middleware.AddPrefix("add", "/any"),
		middleware.StripPrefixRegex("regex", []*regexp.Regexp{re("/an[a-z]")}),
		compress(b, middleware.CompressOptions{MinBytes: 1024, Encodings: Codings[:]}),
	}
}

// BenchmarkMiddlewares measures requests for 1 KB without middlewares, and with ten.
func BenchmarkMiddlewares(b *testing.B) {
	for _, n := range []int{0, 10} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			bed := newTestServer(b, setup{Backends: []netip.AddrPort{weirtest.Serve(b, Kilobyte).AddrPort()}})
			if n > 0 {
				bed.Add(tenMiddlewares(bed)...)
			}
			bed.RoundTrips(b, "")
		})
	}
}
