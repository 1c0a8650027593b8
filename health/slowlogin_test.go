package health

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestOnlyLoginsAreSlow(t *testing.T) {
	const slow = 3200 * time.Millisecond // a login that ends exactly at a deadline has either result
	for name, tt := range map[string]struct {
		delay          time.Duration
		mark           error
		opened, passes bool
	}{
		"slow":                {slow, nil, true, true},
		"slow from the start": {slow, nil, false, true},
		"hung":                {time.Hour, nil, true, false},
		"dropped SYN":         {time.Hour, errConnect, true, false},
	} {
		weirtest.Bubble(t, func(t *testing.T) {
			l, sessions := new(pipeLogin), new(Sessions)
			s := sessions.use(serverAddr("a"), l, nil)
			defer sessions.leave(s, nil)
			probe := func() Status {
				time.Sleep(time.Second)
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				_, err := s.standing(ctx, time.Time{})
				return Status{Err: err}
			}
			if tt.opened {
				probe()
			}
			l.fail = func(ctx context.Context) error { return errors.Join(backoff.Sleep(ctx, tt.delay), tt.mark) }
			for range 12 {
				probe()
			}
			for range 30 {
				if got := probe(); (got.Err == nil) != tt.passes || got.Responds() == tt.passes {
					t.Fatalf("%s: got the error %v, and the server responds: %t", name, got.Err, got.Responds())
				}
			}
		})
	}
}
