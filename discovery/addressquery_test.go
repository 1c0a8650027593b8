package discovery

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestAddressQueriesEndWithTheContext checks that a lookup ends with its context, even if more queries are due than may run
// at the same time and none is answered.
func TestAddressQueriesEndWithTheContext(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		b := newAddressCache(Both, ttlLimits{DefaultMinTTL, DefaultMaxTTL}, 0)
		var targets []string
		for i := range 3 * maxParallel {
			targets = append(targets, fmt.Sprintf("host%d.example.test.", i))
		}
		due := b.due(targets, false, time.Now())
		done := make(chan struct{})
		go func() {
			defer close(done)
			queryAddresses(ctx, b, targets, due, maxParallel, func(ctx context.Context, _ addressKey) (answer, error) {
				<-ctx.Done()
				return answer{}, ctx.Err()
			})
		}()
		synctest.Wait()
		cancel()
		synctest.Wait()
		select {
		case <-done:
		default:
			t.Fatalf("it goes on waiting for %d addresses that nobody asks for", len(due))
		}
		if problem, err := b.problem(targets); err == nil || len(problem) != len(targets) {
			t.Errorf("%d targets are unknown, %v", len(problem), err)
		}
	})
}

// TestAllAddressesAreAskedFor checks that addresses that are known already do not end the queries for all others, and that a family without answers
// does after half a second.
func TestAllAddressesAreAskedFor(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		b := newAddressCache(Both, ttlLimits{DefaultMinTTL, DefaultMaxTTL}, 0)
		var targets []string
		for i := range 300 {
			targets = append(targets, fmt.Sprintf("host%d.example.test.", i))
		}
		const takes = 40 * time.Millisecond
		var silent family = 99
		look := func() time.Duration {
			began := time.Now()
			queryAddresses(t.Context(), b, targets, b.due(targets, true, began), maxParallel, func(ctx context.Context, key addressKey) (answer, error) {
				if key.family == silent {
					<-ctx.Done()
					return answer{}, ctx.Err()
				}
				time.Sleep(takes)
				return answer{addrs: addrs("10.0.0.1"), ttl: time.Minute}, nil
			})
			return time.Since(began)
		}
		for range 2 {
			look()
			if missing, err := b.problem(targets); err != nil {
				t.Errorf("%d targets have not been asked for: %v", len(missing), err)
			}
		}
		silent = v6
		if took, most := look(), (300/maxParallel+1)*takes+lastFamilyWait; took > most {
			t.Errorf("a family without answers delays the others to %v, more than %v", took, most)
		}
	})
}
