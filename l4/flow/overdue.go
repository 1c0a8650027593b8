package flow

import "time"

// responseWait is a flow's entry in a waitList.
type responseWait struct {
	prev, next *Flow
	since      time.Duration
	listed     bool
	overdue    bool // the flow leaves its backend with the next datagram, if the backend is still quiet
}

// waitList has the flows that wait for a response, the oldest request first. If the services of one entrypoint have
// different timeouts, a longer one can delay a shorter one.
type waitList struct{ head, tail *Flow }

// add starts a wait, unless the flow already waits or expects no response.
func (l *waitList) add(f *Flow, at time.Duration) {
	if f.assignment.ResponseTimeout == 0 || f.wait.listed {
		return
	}
	f.wait = responseWait{prev: l.tail, since: at, listed: true}
	if l.tail == nil {
		l.head = f
	} else {
		l.tail.wait.next = f
	}
	l.tail = f
}

// remove ends the wait of a flow, if there is one.
func (l *waitList) remove(f *Flow) {
	w := &f.wait
	w.overdue = false
	if !w.listed {
		return
	}
	if w.prev == nil {
		l.head = w.next
	} else {
		w.prev.wait.next = w.next
	}
	if w.next == nil {
		l.tail = w.prev
	} else {
		w.next.wait.prev = w.prev
	}
	*w = responseWait{since: w.since}
}

// responseDue returns when the response that a flow waits for becomes overdue.
func (t *Table) responseDue(f *Flow) time.Duration {
	return f.wait.since + min(f.assignment.ResponseTimeout, t.options.IdleTimeout)
}

// reportOverdue reports overdue responses to the pools. Their flows stay open, because a response may still arrive.
func (t *Table) reportOverdue(now time.Time) {
	for range maxEndedPerCall {
		f := t.waits.head
		if f == nil || t.latest < t.responseDue(f) {
			return
		}
		t.waits.remove(f)
		pool, b := f.assignment.Pool, f.assignment.Backend
		since := t.epoch.Add(f.wait.since)
		if pool.Options().Passive.MaxFailedAttempts <= 0 || !pool.Quiet(b, since) || t.awaySince(f, f.wait.since) {
			f.missed = 0
			continue
		}
		if pool.Options().ResponsesToDNS && !f.assignment.otherProtocol && pool.AnswersProbes(b) {
			pool.Overdue(b) // only a probe can overrule the passing check
		}
		if f.checkOverrulesTimeout() {
			f.missed = 1 // it leaves as soon as the backend is down
			continue
		}
		f.wait.overdue = !f.isSession() || f.miss()
		if pool.Options().ActiveStandby || f.missed == 2 { // a session counts once, and not for one lost datagram
			pool.Unanswered(b, since, now)
		}
		if f.wait.overdue {
			pool.Avoid(b, f.Key.Client, now)
			t.ignored.add(f, since)
		}
	}
}

// checkOverrulesTimeout reports whether a port's default timeout does not apply, because the backend passes its check and
// the request may only be slow or invalid. Accounting is exempt: a server that cannot store a record must stay silent
// (RFC 2866, section 2), although it still responds to Status-Server.
func (f *Flow) checkOverrulesTimeout() bool {
	a := &f.assignment
	return a.portTimeout && !f.independent && a.Pool.AnswersProbes(a.Backend)
}

// miss counts a failure of a session, and reports whether it has had as many as eject a backend. One client cannot eject
// a backend for the others, but it must be able to leave a dead one.
func (f *Flow) miss() bool {
	limit := f.assignment.Pool.Options().Passive.MaxFailedAttempts
	f.missed++
	return limit > 0 && int(f.missed) >= limit
}

// leaveQuiet moves a flow with an overdue response to another backend, if its own backend is still quiet. A flow that
// has used its retries stays for the idle timeout, because the backends may only be slow.
func (t *Table) leaveQuiet(f *Flow, now time.Time, dst []Action) []Action {
	f.wait.overdue = false
	old := f.assignment
	if t.latest-f.assignedAt >= t.options.IdleTimeout {
		f.tries = 0
	}
	if !old.Pool.Quiet(old.Backend, t.epoch.Add(max(f.wait.since, f.unansweredSince))) || !t.mayLeave(f) {
		return dst
	}
	if !f.addFailed(old.Backend, old.Pool.Options().Connect.Retries) {
		return dst
	}
	t.skipped = append(t.skipped[:0], f.tried[:f.tries]...)
	if old.Pool.AnswersProbes(old.Backend) && !old.Backend.Ejected() {
		t.skipped = appendBackups(t.skipped, old.service, old.Pool, old.Backend)
	}
	c, err := f.route.Pick(f.Key, t.skipped, now)
	if err != nil {
		f.tries--
		return dst
	}
	t.options.fail(Failure{Key: f.Key, Route: f.route, Backend: old.Backend}, old.Counters, now)
	t.leaveBackend(f)
	old.Counters.transfer(c.Counters)
	return t.reassign(f, c, dst)
}

// MayGetLateResponse reports, during the action Close, whether the backend may still send to the closed socket.
func (f *Flow) MayGetLateResponse() bool {
	switch f.reason {
	case Done, Unreachable:
		return false
	case Idle:
		return f.unanswered || f.expectedReplies > 0 || f.in.Datagrams > f.out.Datagrams
	case Live:
		return f.hasSlot // otherwise the backend has refused the flow
	}
	return true
}
