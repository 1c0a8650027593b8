package discovery

import (
	"context"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/panics"
)

// keepRunning calls the main loop of a provider, which returns when ctx ends. If the loop panics, keepRunning passes
// the error to fail, which reports a failed attempt, and restarts the loop after a delay.
func keepRunning(ctx context.Context, source string, loop func(), fail func(error)) {
	for restarts := 1; ; restarts++ {
		err := panics.Call("discovery source", source, func() error { loop(); return nil })
		if err == nil {
			return
		}
		// The state that caused the panic may cause another one, which is logged too.
		_ = panics.Call("discovery source", source, func() error { fail(err); return nil })
		if backoff.Sleep(ctx, backoff.Delay(restarts, time.Second, time.Minute)) != nil {
			return
		}
	}
}

// containQuery runs a DNS query that has a goroutine of its own. A panic makes the query fail.
func containQuery[T any](subject T, query func() (answer, error)) (a answer, err error) {
	err = panics.Call("DNS query", subject, func() (err error) {
		a, err = query()
		return err
	})
	return a, err
}
