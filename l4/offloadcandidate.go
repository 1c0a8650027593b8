package l4

import (
	"hash/maphash"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/network/offload"
)

// maxOffloadRetries bounds the attempts for a connection that always has data in flight. Each attempt waits for one more
// message than the previous attempt.
const maxOffloadRetries = 100

// offloadWait is the state of an offloadCandidate.
type offloadWait struct {
	timer    eventloop.Timer // armed while the connection is a candidate
	retries  uint16
	deferred bool // the connection may still be short
}

// offloadCandidate is the relay's handler while a connection waits for its next attempt, which follows a message from
// the client or a pause.
type offloadCandidate struct{ *downstreamConn }

// begin offloads a new connection, unless it is likely to be short.
func (o offloadCandidate) begin() {
	if !o.worker.offload.Deferral.Defers(o.group(), time.Now()) {
		o.startOffload()
		return
	}
	o.ownDetails().offloadWait.deferred = true
	o.checkAfter(offload.ShortTime)
	next := eventloop.Continuation{Screen: !o.firstBytesChecked, InterruptAt: 2}
	o.relay.Continue(&o.client, &o.server, o.settings.IdleTimeout, o, next)
}

// resume continues the wait of a connection from another process.
func (o offloadCandidate) resume() {
	o.relay.InterruptNext(o)
	o.checkAfter(0)
}

var groupSeed = maphash.MakeSeed()

// group is the connection's group for offload.Deferral. One client should not delay the protection of other clients.
func (o offloadCandidate) group() uint8 {
	hash := maphash.Comparable(groupSeed, o.route.Service)
	if o.settings.KeepConnections {
		hash ^= maphash.Comparable(groupSeed, o.source().Addr())
	}
	return uint8(hash)
}

func (o offloadCandidate) checkAfter(d time.Duration) {
	o.worker.loop.Arm(&o.details.offloadWait.timer, d, o)
}

// checkLater looks for a pause less often as the connection ages.
func (o offloadCandidate) checkLater() {
	if age := time.Since(o.start); age < offload.RetryPeriod {
		o.checkAfter(min(age/4, time.Second))
	}
}

// Expired makes an attempt if the connection has paused.
func (o offloadCandidate) Expired(*eventloop.Timer) {
	o.details.offloadWait.deferred = false
	if o.phase == relaying && o.relay.Interruptible() && o.moved() > 0 && o.worker.offload.Quiet(&o.client, &o.server) {
		o.relay.Release()
		o.Interrupted()
		return
	}
	o.checkLater()
}

// Interrupted implements eventloop.Interrupter.
func (o offloadCandidate) Interrupted() {
	wait := &o.details.offloadWait
	o.worker.loop.Disarm(&wait.timer)
	wait.deferred = false
	wait.retries++
	if o.worker.offload.Suspended() { // remain a candidate, for the next process or a rollback
		wait.retries = 1
	}
	if wait.retries > maxOffloadRetries || time.Since(o.start) > offload.RetryPeriod {
		o.countFallback()
		offloadHandler{o.downstreamConn}.Canceled(offload.Fallback{})
		return
	}
	o.startOffload()
}

func (o offloadCandidate) Relayed(r *eventloop.Relay, end eventloop.End) {
	if o.details.offloadWait.deferred {
		o.endedAfterOneRequest()
	}
	o.countFallback()
	o.downstreamConn.Relayed(r, end)
}

func (o offloadCandidate) endedAfterOneRequest() {
	if in, out := o.mover().Moved(); in > 0 {
		o.worker.offload.Deferral.Ended(o.group(), out, o.start, time.Now())
	}
}

func (o offloadCandidate) countFallback() {
	in, _ := o.relay.Moved()
	o.worker.offload.GiveUp(in, o.details.offloadWait.deferred)
}
