package flow

import (
	"time"

	"github.com/weirlb/weir/upstream"
)

// BackendSocket is a socket to one backend that the datagrams of many clients share.
type BackendSocket struct {
	Backend *upstream.Backend // read only
	Socket  any               // set and used by the caller only

	pool    *upstream.Pool // the pool that picked the backend last
	used    time.Duration  // time of the last datagram in either direction
	queries queries        // pending DNS queries
	pending pendingBytes
	service *Counters // of the last datagram
	refused bool      // the backend has refused a datagram since its last response

	responseTimeout time.Duration // of the last Assignment
	retryAfter      time.Duration // no query is retried before this time
}

// Pool returns the pool that picked the backend last.
func (p *BackendSocket) Pool() *upstream.Pool { return p.pool }

// due returns when the oldest query or the idle socket expires, or a retry is due, since the epoch.
func (p *BackendSocket) due(o *SharedOptions) time.Duration {
	if e := p.queries.oldest(); e != nil {
		return min(e.sent+o.QueryTimeout, p.retryDue(o))
	}
	return p.used + o.IdleTimeout
}
