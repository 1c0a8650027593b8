//go:build system && !race

package clustertest

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// The guarantees of docs/reference/guarantees.md.
const (
	singleWriter = "single writer"
	liveness     = "liveness"
	health       = "health"
	oneOwner     = "one owner"
	invisible    = "planned changes keep connections"
	sessionsKept = "brief faults lose no session"
	nothingLeft  = "nothing is left behind"
	agreement    = "agreement"
)

// The times of that page.
const (
	briefTime       = 2 * time.Second // of a fault that loses no session
	deadHostTime    = 1500 * time.Millisecond
	deadProcessTime = 2500 * time.Millisecond
	cutOffTime      = 3 * time.Second         // the owner cannot reach the clients' network
	silentNodeTime  = 3500 * time.Millisecond // for which new UDP flows wait behind BGP
	detectionTime   = checkFall * (checkInterval + checkTimeout)
	unfitTime       = detectionTime + 4*time.Second // the owner cannot reach the servers
	healTime        = time.Second
	leaseTime       = 2 * time.Second  // for which the host of a killed process keeps the address
	closeTime       = 15 * time.Second // of both ends of a lost connection
	listingTime     = 3 * time.Second  // until the other nodes know a client
	holdFor         = 10 * time.Second

	// slack is added to these times, because many tiers share the CPUs. The benchmarks measure the exact times.
	slack = time.Second
)

type violation struct {
	guarantee string
	entry
}

// check returns the violations in the order of time.
func (h *history) check(t *testing.T) []violation {
	h.mu.Lock()
	defer h.mu.Unlock()
	found := slices.Clone(h.violations)
	add := func(guarantee string, at time.Time, format string, args ...any) {
		found = append(found, violation{guarantee, entry{at, fmt.Sprintf(format, args...)}})
	}
	if len(found) == 0 && !slices.ContainsFunc(h.attempts, func(a attempt) bool { return a.err == nil }) {
		t.Error("no request has succeeded")
	}
	for _, a := range h.attempts {
		if w := h.forbids(a); w != nil {
			add(w.guarantee, a.start, "%v reached %s", a, a.server.name)
		}
		switch took := a.end.Sub(a.start).Round(time.Millisecond); {
		case a.through != "" || a.inSession || h.mayFail(a):
		case a.err != nil:
			add(liveness, a.start, "%v failed after %v: %v", a, took, a.err)
		case took > overdue && !h.within(waitWindow, a.service, a.start, overdue):
			add(liveness, a.start, "%v took %v", a, took)
		}
	}
	for _, l := range h.losses {
		if guarantee, excused := h.judge(l); !excused {
			add(guarantee, l.last.start, "the connection of %s to %s, opened %v before, was lost after %v: %v", l.opened.client, l.opened.server.name,
				l.last.start.Sub(l.opened.start).Round(time.Millisecond), l.last.end.Sub(l.last.start).Round(time.Millisecond), l.last.err)
		}
	}
	for i, a := range h.tenures {
		if a.from.After(h.began) && !h.within(moveWindow, nil, a.from, 0) {
			add(oneOwner, a.from, "%s took the address without a reason", a.node)
		}
		for _, b := range h.tenures[:i] {
			if at, ok := h.twoOwners(a, b); ok {
				add(oneOwner, at, "%s and %s both have the address", a.node, b.node)
			}
		}
	}
	for _, at := range h.reroutes {
		if at.After(h.began) && !h.within(moveWindow, nil, at, 0) {
			add(oneOwner, at, "the router's paths changed without a reason")
		}
	}
	slices.SortStableFunc(found, func(a, b violation) int { return a.at.Compare(b.at) })
	return found
}

func (a attempt) String() string {
	text := fmt.Sprintf("a request of %s for %s", a.client, a.service.name)
	if a.through != "" {
		text += " through " + a.through
	}
	if a.inSession {
		text += " on an open connection"
	}
	return text
}

// forbids returns the window that forbids the server which has answered a request, or nil. A drain allows open connections.
func (h *history) forbids(a attempt) *window {
	for _, w := range h.windows {
		if w.kind == forbiddenWindow && w.server == a.server && a.start.After(w.from) && a.end.Before(w.to) && (!a.inSession || w.guarantee == singleWriter) {
			return w
		}
	}
	return nil
}

// within reports whether a time is in a window of a kind, or at most early before it.
func (h *history) within(kind windowKind, s *service, at time.Time, early time.Duration) bool {
	return slices.ContainsFunc(h.windows, func(w *window) bool { return w.kind == kind && w.covers(s, at, at.Add(early)) })
}

// covers reports whether a window applies to a service at some time between from and to.
func (w *window) covers(s *service, from, to time.Time) bool {
	return (w.service == nil || w.service == s) && !from.After(w.to) && !to.Before(w.from)
}

// mayFail reports whether a request began in an outage, or was in flight when one began. A request that has to wait is like an open connection.
func (h *history) mayFail(a attempt) bool {
	if !h.within(waitWindow, a.service, a.start, slow) {
		return h.within(outageWindow, a.service, a.start, min(overdue, a.end.Sub(a.start)))
	}
	if expiry := a.start.Add(holdFor); !exactTimes && a.end.After(expiry) {
		outlasts := func(w *window) bool {
			return w.kind == waitWindow && w.covers(a.service, a.start, a.start.Add(slow)) && w.to.After(expiry)
		}
		if slices.ContainsFunc(h.windows, outlasts) { // a database can take that long to start
			return true
		}
	}
	return slices.ContainsFunc(h.windows, func(w *window) bool {
		return (w.kind == outageWindow || (w.kind == lossWindow && w.server == nil && !w.onlyMoved)) && w.covers(a.service, a.start, a.end)
	})
}

// judge returns the guarantee that covers a lost session, and whether a window excuses the loss. If the session has
// worked until a fault that must lose none, the windows that closed before that fault do not count.
func (h *history) judge(l loss) (guarantee string, excused bool) {
	guarantee = invisible
	var since time.Time
	for _, w := range h.windows {
		if w.kind == keepWindow && l.last.start.After(w.from.Add(-slack)) && l.last.start.Before(w.to) {
			guarantee = sessionsKept
			since = w.from
		}
	}
	excuses := func(w *window) bool { return w.to.After(since) && h.excuses(w, l) }
	return guarantee, slices.ContainsFunc(h.windows, excuses)
}

// isExcused is judge for a caller that does not hold the lock.
func (h *history) isExcused(l loss) (excused bool) {
	h.record(func() { _, excused = h.judge(l) })
	return excused
}

// excuses reports whether a window allows the loss of a connection. The server of a waiter is unknown.
func (h *history) excuses(w *window, l loss) bool {
	opened := l.opened
	switch {
	case w.doomed && opened.start.Before(w.from) && l.last.end.After(w.from):
		return true
	case w.kind != lossWindow || !w.covers(opened.service, l.last.start.Add(-slow), l.last.end):
		return false
	case w.server != nil && opened.server != nil && w.server != opened.server:
		return false
	case w.spares != nil && w.spares(opened):
		return false
	case w.onlyRelayed && !h.within(waitWindow, opened.service, opened.start, slow) && !h.within(outageWindow, opened.service, opened.start, slow):
		return false
	case w.onlyMoved:
		latest := w.from
		if w.alsoMoving {
			latest = w.to
		}
		return slices.ContainsFunc(h.tenures, func(t *tenure) bool { return t.from.After(opened.start) && t.from.Before(latest) })
	case w.node != "":
		return slices.ContainsFunc(h.tenures, func(t *tenure) bool { return t.node == w.node && t.to.After(opened.start) && t.from.Before(w.from) })
	}
	return true
}

// twoOwners returns a time at which two tenures have overlapped for longer than a handover takes, outside a split.
func (h *history) twoOwners(a, b *tenure) (time.Time, bool) {
	for at := a.from.Add(handoverTime + h.linger); at.Before(a.to) && at.Before(b.to) && at.Before(time.Now()); at = at.Add(requestInterval) {
		if at.After(h.began) && !h.within(splitWindow, nil, at.Add(-h.linger), h.linger) {
			return at, true
		}
	}
	return time.Time{}, false
}
