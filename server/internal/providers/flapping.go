package providers

import (
	"slices"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/control"
)

const (
	// flapWindow is how soon an object must disappear again to count as flapping, and how long it is then kept.
	flapWindow = time.Minute
	// MaxFlaps is how often an object may disappear before it counts as flapping.
	MaxFlaps = 2
)

// flapping detects objects that keep appearing and disappearing, such as the router of a container that crashes after
// each start. Every change would cost a full reload, so these objects stay in the configuration while they are absent.
// Without servers, they respond with 503. The zero value is ready to use.
type flapping struct {
	previous []*config.Provided
	absences map[string]*absence // by path; kept for flapWindow, even if the object returns
}

// absence is the latest disappearance of an object.
type absence struct {
	object   *config.Provided
	count    int // consecutive absences, each within flapWindow of the previous one
	since    time.Time
	returned bool
}

// stabilize returns the results with the absent flapping objects added. recheck is when the first of these objects
// expires, or zero if there are none.
func (f *flapping) stabilize(results *Results, now time.Time) (stable *Results, recheck time.Time) {
	changed := f.compare(results.Objects(), now)
	var kept []*config.Provided
	for path, a := range f.absences {
		switch {
		case now.Sub(a.since) >= flapWindow:
			delete(f.absences, path)
		case a.returned:
		case changed: // the new object may be a replacement for the absent one
			a.count = 0
		case a.count > MaxFlaps:
			kept = append(kept, a.object)
			recheck = control.Earlier(recheck, a.since.Add(flapWindow))
		}
	}
	if len(kept) == 0 {
		return results, recheck
	}
	stable = &Results{objects: slices.Concat(results.objects, kept), results: results.results}
	slices.SortFunc(stable.objects, comparePaths)
	return stable, recheck
}

// compare updates the absences, and reports whether any object is new or has changed since the previous call.
func (f *flapping) compare(after []*config.Provided, now time.Time) (changed bool) {
	before := f.previous
	f.previous = after
	for len(before)+len(after) > 0 {
		switch {
		case len(after) == 0 || len(before) > 0 && before[0].Path < after[0].Path:
			f.markAbsent(before[0], now)
			before = before[1:]
		case len(before) == 0 || after[0].Path < before[0].Path:
			a := f.absences[after[0].Path]
			if changed = changed || a == nil || !sameObject(a.object, after[0]); a != nil {
				a.returned = true
			}
			after = after[1:]
		default:
			changed = changed || !sameObject(before[0], after[0])
			before, after = before[1:], after[1:]
		}
	}
	return changed
}

func (f *flapping) markAbsent(o *config.Provided, now time.Time) {
	next := &absence{object: o, count: 1, since: now}
	if a := f.absences[o.Path]; a != nil && now.Sub(a.since) < flapWindow {
		next.count += a.count
	}
	if f.absences == nil {
		f.absences = make(map[string]*absence)
	}
	f.absences[o.Path] = next
}
