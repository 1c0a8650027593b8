package provider

import (
	"context"
	"fmt"
	"time"

	"github.com/weirlb/weir/internal/panics"
)

// ReportSlow calls report on another goroutine unless stop is called within limit. A stalled connection thus marks a
// provider as stale early, while a request that is only slow can still finish. stop must be called once. It waits for
// report to return, and returns whether report was called.
func ReportSlow(ctx context.Context, limit time.Duration, report func(error)) (stop func() (reported bool)) {
	done := make(chan struct{})
	timer := time.AfterFunc(limit, panics.Guard(ctx, func() {
		defer close(done)
		report(fmt.Errorf("no complete response within %s: the connection has stalled, or the server is overloaded", limit))
	}))
	return func() bool {
		if timer.Stop() {
			return false
		}
		<-done
		return true
	}
}
