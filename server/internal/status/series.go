package status

import (
	"slices"
	"time"

	"github.com/weirlb/weir/admin"
)

const (
	sampleInterval   = 5 * time.Second
	samplesPerMinute = 12

	recentSamples = 13 // every sample is kept for at least a minute
	minuteSamples = 6  // one sample per minute is kept for at least 5 minutes
	samples       = recentSamples + minuteSamples

	maxPoints = 60 // a chart shows 5 minutes
)

// series holds past values of one object's counters, so that the rates and latencies of a window are a difference and
// event loops only need to count. All series share their sampleTimes.
type series struct {
	past   *[samples]*Totals // the values are immutable, and shared while the object is idle; see store
	latest *Totals
	seen   int // the number of the last report that included the object

	charted bool // the series keeps points; true for entrypoints
	inTotal bool // its latencies count for the total; true for backends if no entrypoint serves HTTP
	points  points

	peak int64 // the most connections in a report; only for services

	state string // as last reported
	since time.Time
}

// point is what was counted between two samples.
type point struct {
	at    time.Time // of the second sample
	took  time.Duration
	delta Totals
}

// points holds the latest points, the oldest first.
type points []point

func (p *points) add(next point) {
	if len(*p) == maxPoints {
		*p = slices.Delete(*p, 0, 1)
	}
	*p = append(*p, next)
}

// rates returns the points for a chart.
func (p points) rates() []admin.TrafficPoint {
	out := make([]admin.TrafficPoint, len(p))
	for i := range p {
		out[i] = admin.TrafficPoint{Time: p[i].at, Rates: p[i].delta.rates(p[i].took)}
	}
	return out
}

// newSeries returns a series that begins at t. What an object counted before it was first seen is not recent traffic.
func newSeries(t Totals, now time.Time) *series {
	s := &series{past: noPast, latest: &noTotals, since: now}
	s.update(t)
	for i := range s.past {
		s.store(i)
	}
	return s
}

// noTotals is shared by all objects that have counted nothing.
var noTotals Totals

// noPast is the past of all these objects. It is never written.
var noPast = (*[samples]*Totals)(slices.Repeat([]*Totals{&noTotals}, samples))

// store stores the latest values as a sample.
func (s *series) store(sample int) {
	if s.past[sample] == s.latest {
		return
	}
	if s.past == noPast {
		s.past = new(*noPast)
	}
	s.past[sample] = s.latest
}

func (s *series) update(t Totals) {
	if *s.latest != t {
		changed := t // allocates only after a change
		s.latest = &changed
	}
}

// setState records the object's state, and returns when the object entered it. It returns zero for the normal state.
func (s *series) setState(state, normal string, now time.Time) (since time.Time) {
	if s.state != state {
		s.state, s.since = state, now
	}
	if state == normal {
		return time.Time{}
	}
	return s.since
}

// window returns what was counted since a sample.
func (s *series) window(sample int) Totals {
	if s.latest == s.past[sample] {
		return Totals{open: s.latest.open} // most objects of a large configuration are idle
	}
	return s.latest.Since(s.past[sample])
}

// sampleTimes holds the times of the samples, at the same indexes as in series.past.
type sampleTimes struct {
	at    [samples]time.Time
	taken int
}

// take records the time of a new sample, and returns the indexes at which to store the sample.
func (t *sampleTimes) take(now time.Time) []int {
	indexes := []int{t.taken % recentSamples}
	if t.taken%samplesPerMinute == 0 {
		indexes = append(indexes, recentSamples+t.taken/samplesPerMinute%minuteSamples)
	}
	for _, i := range indexes {
		t.at[i] = now
	}
	t.taken++
	return indexes
}

// inOrder returns the indexes of the samples, the oldest first. A sample that is stored twice is listed once.
func (t *sampleTimes) inOrder() (indexes []int) {
	for i, at := range t.at {
		if !at.IsZero() {
			indexes = append(indexes, i)
		}
	}
	slices.SortFunc(indexes, func(a, b int) int { return t.at[a].Compare(t.at[b]) })
	return slices.CompactFunc(indexes, func(a, b int) bool { return t.at[a].Equal(t.at[b]) })
}

// atLeastAgo returns the index of the latest sample that is at least d old, or else of the oldest sample. There must be
// a sample.
func (t *sampleTimes) atLeastAgo(now time.Time, d time.Duration) int {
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
