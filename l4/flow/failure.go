package flow

import (
	"time"

	"github.com/weirlb/weir/upstream"
)

// Failure describes a datagram that a backend has refused or has not responded to.
type Failure struct {
	Key     Key    // zero if the client is unknown
	Route   *Route // nil with shared sockets
	Backend *upstream.Backend
	Refused bool
	Retried bool  // another backend has answered the query, so the client saw no failure
	Query   error // names the DNS query; nil = unknown; valid only during the call
}

// fail counts and reports a failure.
func (o *Options) fail(f Failure, service *Counters, now time.Time) {
	o.Counters.Fail()
	service.Fail()
	o.report(f, now)
}

// report reports a failure without counting it.
func (o *Options) report(f Failure, now time.Time) {
	if o.OnFailure != nil {
		o.OnFailure(f, now)
	}
}

// reportDrop reports a dropped datagram if its client is denied.
func (o *Options) reportDrop(why DropReason, key Key, route *Route, now time.Time) {
	if why == Denied && o.OnDenied != nil {
		o.OnDenied(key, route, now)
	}
}

// longSilence exceeds the 10 s after which VPN servers acknowledge one-way traffic.
const longSilence = 15 * time.Second

// reportSilence counts a datagram as lost if responses are due, and the backend has long responded to nobody.
func (t *Table) reportSilence(f *Flow, now time.Time) {
	a := &f.assignment
	if a.ResponseTimeout == 0 || !f.isSession() {
		return
	}
	limit := max(longSilence, a.ResponseTimeout)
	if t.latest-f.unansweredSince >= limit && a.Pool.Quiet(a.Backend, now.Add(-limit)) && !a.Pool.AnswersProbes(a.Backend) {
		t.options.fail(Failure{Key: f.Key, Route: f.route, Backend: a.Backend}, a.Counters, now)
	}
}

// missedResponse reports whether an expired flow lacks a response that was due. A session's last datagram needs none.
func (f *Flow) missedResponse() bool {
	a := &f.assignment
	due := a.Responses > 0 || a.ResponseTimeout > 0
	return due && f.hasSlot && f.unanswered && !f.isSession() && !f.checkOverrulesTimeout()
}
