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
}

// fail counts and reports a failure.
func (o *Options) fail(f Failure, service *Counters, now time.Time) {
	o.Counters.Fail()
	service.Fail()
	if o.OnFailure != nil {
		o.OnFailure(f, now)
	}
}
