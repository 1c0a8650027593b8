package backoff

import (
	"testing"
	"time"
)

func TestCostIgnoresOneSlowRun(t *testing.T) {
	const fast, slow = time.Millisecond, time.Minute
	var c Cost
	for i, run := range []struct{ took, want time.Duration }{
		{slow, 0}, {fast, fast}, {slow, fast}, {slow, slow}, {fast, fast},
	} {
		if got := c.Observe(run.took); got != run.want {
			t.Errorf("run %d: the estimate is %v, want %v", i, got, run.want)
		}
	}
}
