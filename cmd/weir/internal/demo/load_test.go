package demo

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestLoad runs a load whose clients wait for a second, then fail for half a second.
func TestLoad(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		start := time.Now()
		var clients atomic.Int32
		load := startLoad(t.Context(), "requests", 100, 100*time.Millisecond, func(context.Context) error {
			clients.Add(1)
			switch at := time.Since(start); {
			case at > time.Second && at < 2*time.Second:
				time.Sleep(2*time.Second - at)
			case at > 2500*time.Millisecond && at < 3*time.Second:
				return errors.New("refused")
			}
			return nil
		})
		time.Sleep(4*time.Second + time.Millisecond)
		r := load.stop()
		if n := int(clients.Load()); n != 400 || r.responses.total()+r.errors.total() != n || r.errors.total() != 49 || r.reasons["refused"] != 49 {
			t.Errorf("%d clients, %d responses, %d errors, %v", n, r.responses.total(), r.errors.total(), r.reasons)
		}
		if r.pause != time.Second || r.slowest != 990*time.Millisecond {
			t.Errorf("pause %v, slowest %v", r.pause, r.slowest)
		}
		var out strings.Builder
		r.print(&out)
		want := `requests: 351 responses, 49 errors, longest pause 1000 ms, slowest response 990 ms
    109 |                    #
        |                    #
        |                    #
        |                    #
        |###########         ######    ###########
      0 +----------------------------------------- responses in each 100ms, for 4.1s
     10 |                         #####
`
		if !strings.HasPrefix(out.String(), want) {
			t.Errorf("printed:\n%s\nwant:\n%s", out.String(), want)
		}
	})
}

// TestLoadIsBounded checks that clients that never finish do not add up.
func TestLoadIsBounded(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		var open, most atomic.Int32
		load := startLoad(t.Context(), "requests", maxLoadRate, time.Second, func(ctx context.Context) error {
			most.Store(max(most.Load(), open.Add(1)))
			defer open.Add(-1)
			<-ctx.Done()
			return ctx.Err()
		})
		time.Sleep(10 * time.Second)
		if r := load.stop(); most.Load() != maxLoadOpen || r.errors.total() != maxLoadOpen || r.slowest != loadTimeout {
			t.Errorf("%d at once, %d errors, slowest %v", most.Load(), r.errors.total(), r.slowest)
		}
	})
}
