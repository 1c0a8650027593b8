package flow

import (
	"time"

	"github.com/weirlb/weir/upstream"
)

// maxTried is how many backends that failed in a row a flow remembers. It also limits the flow's retries.
const maxTried = 3

// Flow is the exchange of datagrams between one client and a backend. The Table owns it until the action End, then the
// caller until Free.
type Flow struct {
	Key        Key    // read only
	PayloadKey uint64 // read only; 0 = none
	Socket     any    // set and used by the caller only

	route      *Route
	admission  Admission  // that admitted the flow; nil = none
	assignment Assignment // Backend is kept for the record after the slot is released
	hash       uint64
	prev, next *Flow // in the order of activity; of free flows only next is used
	wait       responseWait

	start, lastActive time.Duration // since the table's epoch; lastActive may be too early by up to activityStep
	assignedAt        time.Duration // when the backend was assigned
	in, out           Traffic
	expectedReplies   int64 // responses still expected, if Responses is set
	tried             [maxTried]*upstream.Backend
	pending           pendingBytes
	generation        uint32 // the table's generation when the backend was assigned
	optionsSet        uint32 // the table's optionsSet when the route was chosen
	walk              uint32 // the last Walk that has visited it
	moves             uint32
	tries             uint8 // length of tried
	reason            EndReason
	hasSlot           bool // it has a slot on its backend; if not, it gets one with the client's next datagram
	rerouted          bool // the route leads to another service than that of the backend
	socketOpen        bool // the last socket action was Open
	assignedDown      bool // the backend was already down when assigned, in panic mode, so that is no reason to leave it
	backendReplied    bool // the current backend has responded
	unanswered        bool // the current backend has not responded since the client's last datagram
	clientSentTo      bool // a response was sent to the client
	validated         bool // the client's address is validated: it has sent a datagram after a response
}

// Backend returns the flow's backend, or nil if it has none until the client's next datagram.
func (f *Flow) Backend() *upstream.Backend {
	if !f.hasSlot {
		return nil
	}
	return f.assignment.Backend
}

// Pool returns the pool that picked the last backend.
func (f *Flow) Pool() *upstream.Pool { return f.assignment.Pool }

// Service returns the counters of the flow's service; nil = not counted.
func (f *Flow) Service() *Counters { return f.assignment.Counters }

// Record has the access log fields of a flow.
type Record struct {
	Key     Key
	Backend *upstream.Backend // the last one
	Start   time.Time
	Total   time.Duration
	In      Traffic // from the client
	Out     Traffic // to the client
	Moves   int     // times it moved to another backend
	Reason  EndReason
}

// stale reports whether the flow must pick a backend again: it has none, the routing has changed, or its backend is
// draining or went down after it was assigned. It also must if passive checks have ejected the backend and the client waits for a response: hosts limit
// how many ICMP errors they send, so most flows never hear that nobody listens. A flow that has had a response stays while
// its backend is only suspect.
func (f *Flow) stale(generation uint32) bool {
	b := f.assignment.Backend
	if !f.hasSlot || f.generation != generation || f.rerouted || b.Draining() {
		return true
	}
	if f.unanswered && b.Ejected() {
		return true
	}
	down := b.Health() == upstream.Down
	f.assignedDown = f.assignedDown && down
	return down && f.BackendFailed()
}

// BackendFailed reports whether the next datagram makes the flow leave its backend, because the backend went down.
func (f *Flow) BackendFailed() bool {
	b := f.assignment.Backend
	return b != nil && b.Health() == upstream.Down && !f.assignedDown && (!f.backendReplied || !b.Suspect())
}

// headers is the size of the IPv4 and UDP headers. They count in the amplification limit, so that a response to an
// empty datagram is possible.
const headers = 28

// withinAmplification reports whether a response of n bytes is within the amplification limit.
func (f *Flow) withinAmplification(n, factor int) bool {
	if factor <= 0 || f.validated {
		return true
	}
	sent := f.in.Bytes + headers*f.in.Datagrams
	drawn := f.out.Bytes + headers*f.out.Datagrams + headers + uint64(n)
	return drawn <= uint64(factor)*sent
}

// addFailed remembers that the backend has failed this flow, and reports whether another one may be tried.
func (f *Flow) addFailed(b *upstream.Backend, retries int) bool {
	if int(f.tries) >= min(retries, maxTried) {
		return false
	}
	f.tried[f.tries] = b
	f.tries++
	return true
}

// assign sets another backend for the flow.
func (f *Flow) assign(c Assignment, at time.Duration) {
	f.assignment, f.assignedAt, f.hasSlot = c, at, true
	f.backendReplied, f.unanswered, f.expectedReplies = false, false, 0
	f.socketOpen = true
}

// leaveBackend releases the slot. The assignment is kept for the counters.
func (t *Table) leaveBackend(f *Flow) {
	t.waits.remove(f)
	f.pending.flush(f.assignment.Backend)
	f.assignment.Pool.Release(f.assignment.Backend)
	f.hasSlot = false
}

// succeed records the first response of a backend. It counts as healthy, and the backends that failed this flow earlier
// may be tried again.
func (f *Flow) succeed(at time.Duration, now time.Time) {
	if f.backendReplied {
		if f.assignment.ResponseTimeout > 0 { // other flows must know that the backend is not quiet
			f.assignment.Pool.Succeeded(f.assignment.Backend, now)
		}
		return
	}
	f.backendReplied = true
	f.tries, f.tried = 0, [maxTried]*upstream.Backend{}
	f.assignment.Pool.Succeeded(f.assignment.Backend, now)
	f.assignment.Backend.AddFirstByte(at - f.assignedAt)
}
