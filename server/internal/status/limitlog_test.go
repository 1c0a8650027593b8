package status

import (
	"testing"
	"time"
)

func TestLimitsAreLoggedOncePerInterval(t *testing.T) {
	logged, k, start := make(limitLog), limitKey{"dns", "too-many"}, time.Unix(1000, 0)
	for _, step := range []struct {
		after time.Duration
		total uint64
		want  uint64
	}{
		{0, 0, 0}, {10 * time.Second, 5, 5}, {20 * time.Second, 9, 0}, {69 * time.Second, 20, 0}, {70 * time.Second, 20, 15}, {10 * time.Minute, 20, 0},
		{11 * time.Minute, 3, 3}, // the counter has restarted
	} {
		if got := logged.rejectedSince(k, step.total, start.Add(step.after)); got != step.want {
			t.Errorf("after %v, %d in all: logged of %d, want %d", step.after, step.total, got, step.want)
		}
	}
	if n := logged.rejectedSince(limitKey{"dns", "rate-limited"}, 1, start); n != 1 {
		t.Errorf("another limit: logged of %d", n)
	}
}
