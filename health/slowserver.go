package health

import (
	"time"

	"github.com/weirlb/weir/upstream"
)

// This file decides which probes get Options.SlowTimeout. Checks that keep a session use slowLogin instead.

// slowMemory is the number of fast responses after which a server no longer counts as slow.
const slowMemory = 30

// passedSlowly reports whether the last probe has passed, and has needed more than half of the timeout.
func passedSlowly(s *Status, o Options) bool { return s.Err == nil && s.Duration > o.Timeout/2 }

// slowAfter returns Status.Slow after a probe. The first response after a failure does not count, because it may only
// end a pause.
func slowAfter(s, old *Status, o Options) int {
	switch {
	case s.Err != nil || old.Err != nil:
		return old.Slow
	case passedSlowly(s, o):
		return slowMemory
	}
	return max(old.Slow-1, 0)
}

// probeTimeout returns the timeout of a probe that starts now. s may come from a previous checker or process.
func probeTimeout(s *Status, o Options, now time.Time) time.Duration {
	long := max(o.Timeout, o.SlowTimeout)
	detected := s.FailingSince.Add(o.detectionTime())
	switch {
	case s.Slow > 0 || passedSlowly(s, o):
		return long
	case s.Health == upstream.Up:
		return o.Timeout
	case s.Err != nil && s.At.Before(detected) && now.Add(long).After(detected):
		return o.Timeout // sessions leave a hung server only when a probe after the detection time has failed
	}
	return long
}
