package flow

import (
	"time"

	"github.com/weirlb/weir/upstream"
)

// If the path to all backends fails, a move only destroys a session that would continue afterward.

const (
	doubtPatience = 30 * time.Second // for backends that have no traffic to prove themselves with
	recentFailure = 10 * time.Second
)

// mayLeave reports whether another backend is likely to be better than the flow's unreachable or silent one.
func (t *Table) mayLeave(f *Flow) bool {
	a := &f.assignment
	if !f.isSession() || a.ResponseTimeout > 0 || a.Backend.PortClosed() {
		return true
	}
	if f.doubtedSince == 0 || t.latest-f.doubtedSince > 4*doubtPatience { // no response ends the doubt of a one-way session
		f.doubtedSince = t.latest
		f.othersRespond = false
	}
	if f.othersRespond { // the backends do not recover at the same instant
		return t.latest-f.doubtedSince > upstream.BriefSilence
	}
	responds, allFail := otherBackends(a, t.epoch.Add(f.doubtedSince), t.epoch.Add(t.latest))
	if responds || allFail {
		f.doubtedSince = t.latest
		f.othersRespond = responds
	}
	return t.latest-f.doubtedSince >= doubtPatience
}

// otherBackends reports whether another backend of the pool has responded since a time, or else whether all of them fail.
func otherBackends(a *Assignment, since, now time.Time) (responds, allFail bool) {
	backends := a.Pool.Backends()
	allFail = len(backends) > 1 && a.Pool.Stats().Usable > 0 // otherwise, another pool may take the flow
	for _, b := range backends {
		if b == a.Backend {
			continue
		}
		if !a.Pool.Quiet(b, since) {
			return true, false
		}
		allFail = allFail && now.Sub(a.Pool.ConnResults(b).Failed) < recentFailure
	}
	return false, allFail
}
