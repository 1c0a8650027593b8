package server

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l7/exchange"
)

// TestOvertakenReloadCompilesInBackground lets a provider change while the files are compiled, so that they must be
// compiled again. The control goroutine has to respond all the time, because the watchdog waits for it.
func TestOvertakenReloadCompilesInBackground(t *testing.T) {
	t.Parallel()
	var service atomic.Value
	service.Store("blue")
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, "http: { services: { %s: { loadBalancer: { servers: [] } } } }", service.Load())
	}))
	defer api.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	compiling := make(chan context.CancelFunc) // receives a function that lets the compilation continue
	pause := func(name string, _ json.RawMessage) (*exchange.Middleware, error) {
		if name == "check" {
			paused, resume := context.WithCancel(ctx)
			defer resume()
			select {
			case compiling <- resume:
				<-paused.Done()
			case <-ctx.Done():
			}
		}
		return new(exchange.Middleware), nil
	}
	files := fmt.Sprintf(`
entryPoints: { web: { address: "127.0.0.1:0" } }
providers: { http: { endpoint: %q, pollInterval: 1s } }
http:
  routers: { shop: { rule: 'Path("/")', service: blue@http } }
`, api.URL)
	r := launchWith(t, files, map[string]MiddlewareFactory{"pause": pause})
	select {
	case <-r.Ready():
	case <-r.done:
		t.Fatalf("Run: %v", r.err)
	}
	hasGreen := func() bool { return r.topology.View().Plan.HTTP.Services["green@http"].Pool != nil }

	reloaded := make(chan error, 1)
	go func() { reloaded <- r.tryReload(files + "  middlewares: { slow: { plugin: { pause: {} } } }") }()
	for i := range 2 {
		select {
		case resume := <-compiling:
			if !r.loop.Do(ctx, func() {}) {
				t.Fatalf("compilation %d blocks the control goroutine", i+1)
			}
			service.Store("green")
			weirtest.Eventually(t, time.Minute, hasGreen, "the provider's change is active")
			resume()
		case err := <-reloaded:
			t.Fatalf("the reload returned %v after %d compilations, want 2 compilations", err, i)
		}
	}
	if err := <-reloaded; err != nil {
		t.Fatal(err)
	}
	if !hasGreen() {
		t.Error("the reload has reverted the provider's change")
	}
	const reason = `recompiled="the files refer to blue@http"`
	if got := strings.Count(r.log.String(), reason); got < 2 {
		t.Errorf("the log has %s %d times, want it for the provider's change and for the reload", reason, got)
	}
}
