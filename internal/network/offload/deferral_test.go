package offload

import (
	"testing"
	"time"
)

func TestDeferral(t *testing.T) {
	const ms = time.Millisecond
	for _, tt := range []struct {
		name     string
		gap, age time.Duration
		response int64
		want     bool
	}{
		{"frequent", 10 * ms, ms, 100, true},
		{"rare", 25 * ms, ms, 100, false},
		{"slow", ms, time.Second, 100, false},
		{"large", ms, ms, 1 << 20, false},
	} {
		e, now := Engine{workers: []*Worker{{}}}, epoch
		d := &e.workers[0].Deferral
		for range 1000 {
			now = now.Add(tt.gap)
			d.Ended(1, tt.response, now.Add(-tt.age), now)
		}
		if got := d.Defers(1, now); got != tt.want {
			t.Errorf("%s: Defers = %t", tt.name, got)
		}
		if d.Defers(2, now) || d.Defers(1, now.Add(maxLevel)) {
			t.Errorf("%s: another group or a later connection is deferred", tt.name)
		}
		if waits := e.PauseDeferrals(now.Add(ms)).After(now.Add(ShortTime)); waits != tt.want {
			t.Errorf("%s: a move waits: %t", tt.name, waits)
		}
		if d.Defers(1, now) || d.Defers(1, now.Add(ms)) != tt.want {
			t.Errorf("%s: the pause has the wrong length", tt.name)
		}
	}
}
