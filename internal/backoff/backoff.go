// Package backoff computes and waits out the delays between retries.
package backoff

import (
	"context"
	"time"
)

// Delay returns the delay after a number of consecutive failures: first after one, doubled for each further failure, and
// never more than limit.
func Delay(failures int, first, limit time.Duration) time.Duration {
	d := first
	for i := 1; i < failures && 0 < d && d < limit; i++ {
		d *= 2
	}
	return min(d, limit)
}

// Sleep waits for d. It returns the context's error if the context ends first.
func Sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
