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
