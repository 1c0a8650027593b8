package backoff

import "time"

// Cost estimates the duration of a recurring task, for callers that pause for a multiple of that duration. It ignores
// a single slow run, because the process may have been waiting for a CPU, or frozen. The zero value is ready to use.
type Cost struct{ last time.Duration }

// Observe records the duration of a run, and returns the shorter of the last two durations. The first result is zero.
func (c *Cost) Observe(took time.Duration) time.Duration {
	estimate := min(c.last, took)
	c.last = took
	return estimate
}
