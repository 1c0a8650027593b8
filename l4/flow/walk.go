package flow

import "time"

// Walk visits the flows of a table in several calls of Visit, so that the loop serves datagrams in between. A table has one walk at a
// time.
type Walk struct {
	table *Table
	left  int // steps
}

// Walk starts a walk, which ends the one before it.
func (t *Table) Walk() *Walk {
	t.walk++
	t.order.visitNext = t.order.head
	return &Walk{table: t, left: 2 * t.Len()}
}

// Visit calls do for up to n flows and reports whether there may be more. Each flow that exists during the whole walk is visited once.
// do may end flows.
func (w *Walk) Visit(n int, do func(*Flow)) (more bool) {
	t := w.table
	for range n {
		f := t.order.visitNext
		if f == nil || w.left <= 0 {
			return false
		}
		// An active flow moves to the end of the order, where it comes up a second time. That happens once in activityStep, which is
		// longer than a walk, so twice the number of flows is enough.
		w.left--
		t.order.visitNext = f.next
		if f.walk != t.walk {
			f.walk = t.walk
			do(f)
		}
	}
	return true
}

// End ends a flow because an operator wants it.
func (t *Table) End(f *Flow, why EndReason, now time.Time, dst []Action) []Action {
	t.tick(now)
	if f.reason != Live {
		return dst
	}
	return t.end(f, why, dst)
}

// Live returns what the access log would say about a flow now, and an identifier that no other flow of the table has.
func (t *Table) Live(f *Flow) (r Record, id uint64) {
	r = t.Record(f)
	r.Total = t.latest - f.start
	return r, f.hash ^ uint64(f.start)*0x9e3779b97f4a7c15
}

// Sync updates the counters of the flow's backend, which are a few datagrams behind.
func (f *Flow) Sync() {
	if f.hasSlot {
		f.pending.flush(f.assignment.Backend)
	}
}

// Idle returns the time since a flow's last datagram. It may be too long by 1/64 of the idle timeout.
func (t *Table) Idle(f *Flow, now time.Time) time.Duration {
	return t.tick(now) - f.lastActive + f.idleBefore
}
