package status

import "time"

// A series has the counters of one object as they were at past times, so that the rates and latencies of a window are a difference.
// Event loops only count. The times are the same for all objects; see sampleTimes.
type series struct {
	past   [samples]*Totals // immutable; the same one again while nothing is counted
	latest *Totals
	pass   int // the last report that found the object

	charted bool // keep points: entrypoints
	points  points

	state string // as last reported
	since time.Time
}

const (
	sampleInterval = 5 * time.Second

	recentSamples = 13 // each sampleInterval: at least the last minute
	minuteSamples = 6  // each twelfth of them: at least the last 5 minutes
	perMinute     = 12
	samples       = recentSamples + minuteSamples

	maxPoints = 60 // 5 minutes
)

// point is what was counted between two samples.
type point struct {
	at    time.Time // of the second sample
	took  time.Duration
	delta Totals
}

// points are the latest points, the oldest first.
type points []point

func (p *points) add(next point) {
	if len(*p) == maxPoints {
		copy(*p, (*p)[1:])
		*p = (*p)[:maxPoints-1]
	}
	*p = append(*p, next)
}

// newSeries returns a series that begins with the given counters: what an object has counted before it was first seen is not traffic of
// late.
func newSeries(c Totals, now time.Time) *series {
	s := &series{latest: &c, since: now}
	for i := range s.past {
		s.past[i] = &c
	}
	return s
}

// update sets the latest counters.
func (s *series) update(c Totals) {
	if *s.latest != c {
		changed := c
		s.latest = &changed
	}
}

// enter notes the state of the object and returns since when it has been in it.
func (s *series) enter(state string, now time.Time) time.Time {
	if s.state != state {
		s.state, s.since = state, now
	}
	return s.since
}

// window returns what was counted since a sample.
func (s *series) window(from int) Totals {
	if s.latest == s.past[from] {
		return Totals{} // most objects of a big configuration are idle
	}
	return s.latest.Since(s.past[from])
}

// sampleTimes are the times of the samples, at the same positions as in series.past.
type sampleTimes struct {
	at    [samples]time.Time
	taken int
	last  time.Time // of the last sample
}

// take returns the positions at which the next sample belongs.
func (t *sampleTimes) take(now time.Time) []int {
	at := []int{t.taken % recentSamples}
	if t.taken%perMinute == 0 {
		at = append(at, recentSamples+t.taken/perMinute%minuteSamples)
	}
	for _, i := range at {
		t.at[i] = now
	}
	t.taken++
	t.last = now
	return at
}

// from returns the latest sample that is at least d old, or else the oldest one. There must be a sample.
func (t *sampleTimes) from(now time.Time, d time.Duration) int {
	oldest, latest := -1, -1
	for i, at := range t.at {
		if at.IsZero() {
			continue
		}
		if oldest < 0 || at.Before(t.at[oldest]) {
			oldest = i
		}
		if now.Sub(at) >= d && (latest < 0 || at.After(t.at[latest])) {
			latest = i
		}
	}
	if latest < 0 {
		return oldest
	}
	return latest
}
