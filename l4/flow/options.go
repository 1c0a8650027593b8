package flow

import (
	"net/netip"
	"time"

	"github.com/weirlb/weir/upstream"
)

// Options are the common options of Table and SharedForwarder. Pick is required; the zero value of all others is a safe
// default.
type Options struct {
	// Pick chooses a backend for a datagram, as Choose does. It is called on the loop, and must not block or call the
	// table. tried has the backends that have just failed this client; it is valid only during the call. The slot on
	// the returned backend is released to the returned pool. Errors are those of upstream.Pool.Acquire.
	Pick func(key Key, tried []*upstream.Backend, now time.Time) (Assignment, error)

	// Routes sends the flows of one table to several services. It replaces Pick and Gate, also for existing flows. nil = all flows go to one.
	// Only Table uses it.
	Routes Routes

	IdleTimeout time.Duration // ends flows, or shared sockets, without a datagram in either direction, up to 1/64 late; 0 = 60 s

	// SessionTimeout keeps idle sessions beyond IdleTimeout while few flows are in use. Only Table uses it.
	SessionTimeout time.Duration

	Flows   *Limit    // of the entrypoint, for all loops; nil = 65,536 for this one alone
	Sockets *Limit    // of flows, for the whole process; nil = no limit. Shared sockets do not count
	Gate    Admission // nil = no limit for each source

	// Own reports whether an address belongs to a UDP socket of this process. Datagrams from there are dropped, because
	// they would loop forever (CVE-2024-2169). It should know the sockets of entrypoints and those to backends. It is
	// called for new flows, and with shared sockets for each datagram. nil = no check.
	Own func(source netip.AddrPort) bool

	// Amplification limits the responses to a client whose address is not validated, because the source address may be
	// forged to flood a victim: responses may be this many times as large as what the client has sent, headers
	// included, until it has sent another datagram after a response. An attacker who sends twice bypasses the limit:
	// UDP itself has no better validation. 0 = no limit. Only Table uses it; for DNS, use response rate limiting on the
	// servers.
	Amplification int

	// Overloaded reports whether new flows must be refused, with FlowLimit. It may be nil. Only Table uses it.
	Overloaded func() bool

	// AwaySince reports whether this host has lacked a local address at some point since a time. Missing responses to
	// the flows of that address then do not count against backends. It may be nil. Only Table uses it.
	AwaySince func(local netip.Addr, since time.Time) bool

	Counters *Counters // of the entrypoint on this loop; nil = private ones

	OnFailure func(Failure, time.Time) // may be nil; must not call the table or forwarder

	// OnDenied is like OnFailure for a client that an Admission denies. The route is nil with shared sockets.
	OnDenied func(Key, *Route, time.Time)
}

// Admission decides whether a source may open another flow, and counts its flows. Equal values (==) are treated as the
// same Admission.
type Admission interface {
	// Enter counts a flow of the source and returns NotDropped, or returns why the flow is refused. It is called on the
	// loop and must not block.
	Enter(source netip.Addr, now time.Time) DropReason
	// Leave is called when a flow that Enter has counted ends.
	Leave(source netip.Addr)
}

// Defaults of Options.
const (
	defaultIdleTimeout = time.Minute
	defaultMaxFlows    = 1 << 16
)

// withDefaults sets the defaults. Counters and limits that flows already use are taken from old.
func (o Options) withDefaults(old Options) Options {
	if o.IdleTimeout <= 0 {
		o.IdleTimeout = defaultIdleTimeout
	}
	if o.Flows = firstOf(old.Flows, o.Flows); o.Flows == nil {
		o.Flows = NewLimit(defaultMaxFlows)
	}
	if o.Counters = firstOf(old.Counters, o.Counters); o.Counters == nil {
		o.Counters = new(Counters)
	}
	if old.Flows != nil {
		o.Sockets = old.Sockets // flows must be released from the limit that counted them
	}
	return o
}

// soleRoute returns the route of all flows, for options without Routes.
func (o *Options) soleRoute() *Route { return &Route{Pick: o.Pick, Gate: o.Gate} }

// firstOf returns a, or b if a is nil.
func firstOf[T any](a, b *T) *T {
	if a != nil {
		return a
	}
	return b
}

// admit counts a new flow of the client, or returns why it is refused. release undoes it.
func (o *Options) admit(client netip.Addr, gate Admission, now time.Time) DropReason {
	if !o.Flows.Acquire() {
		return FlowLimit
	}
	if !o.Sockets.Acquire() {
		o.Flows.Release()
		return FlowLimit
	}
	if gate == nil {
		return NotDropped
	}
	why := gate.Enter(client, now)
	if why != NotDropped {
		o.Sockets.Release()
		o.Flows.Release()
	}
	return why
}

// release undoes admit. gate is the Admission that admitted the flow, which may have been replaced since.
func (o *Options) release(client netip.Addr, gate Admission) {
	o.Flows.Release()
	o.Sockets.Release()
	if gate != nil {
		gate.Leave(client)
	}
}
