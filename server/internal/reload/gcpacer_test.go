package reload

import (
	"runtime/debug"
	"testing"
	"time"
)

func gcPercent() int {
	percent := debug.SetGCPercent(defaultGCPercent)
	debug.SetGCPercent(percent)
	return percent
}

func TestGCPacer(t *testing.T) {
	defer debug.SetGCPercent(gcPercent())
	for name, c := range map[string]struct {
		env            string
		before, during int
	}{
		"default": {"", defaultGCPercent, loadGCPercent}, "GOGC": {"100", 100, 100}, "set by the program": {"", 300, 300},
	} {
		t.Setenv("GOGC", c.env)
		debug.SetGCPercent(c.before)
		var g gcPacer
		now := time.Now()
		check := func(when string, at time.Time, wantRelease bool, wantNext time.Time, wantPercent int) {
			t.Helper()
			if release, next := g.poll(at); release != wantRelease || !next.Equal(wantNext) || gcPercent() != wantPercent {
				t.Errorf("%s, %s: release is %t, next is %v, the percentage is %d", name, when, release, next, gcPercent())
			}
		}
		later := now.Add(time.Hour)
		check("before a load", later, false, time.Time{}, c.before)
		g.begin(startGCPercent)
		g.begin(loadGCPercent)
		g.end(now)
		check("during the second load", later, false, time.Time{}, c.during)
		g.end(now)
		check("after the loads", now, false, now.Add(releaseDelay), c.during)
		g.schedule(later)
		check("after the activation", later, false, later.Add(releaseDelay), c.during)
		check("after the delay", later.Add(releaseDelay), true, time.Time{}, c.before)
		check("after the release", later.Add(time.Hour), false, time.Time{}, c.before)
	}
}
