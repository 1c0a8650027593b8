package flow

import (
	"net/netip"
	"time"

	"github.com/weirlb/weir/upstream"
)

// maxIgnoredAge is how long an ignored request waits for its client to try again.
const maxIgnoredAge = 30 * time.Second

// ignoredRequests are the latest requests that quiet backends have not responded to. Healthy servers ignore invalid
// requests, so one counts against its backend only when another backend responds to the same client.
type ignoredRequests struct {
	list []ignoredRequest
}

type ignoredRequest struct {
	client  netip.Addr
	pool    *upstream.Pool
	backend *upstream.Backend
	sent    time.Time
}

// maxIgnored limits the requests, which each new flow searches.
const maxIgnored = 64

func (r *ignoredRequests) add(f *Flow, sent time.Time) {
	if len(r.list) == maxIgnored {
		r.list = append(r.list[:0], r.list[1:]...)
	}
	r.list = append(r.list, ignoredRequest{f.Key.Client.Addr(), f.assignment.Pool, f.assignment.Backend, sent})
}

// confirm reports the ignored requests of a client whose flow has had its first response.
func (r *ignoredRequests) confirm(f *Flow, now time.Time) {
	kept := r.list[:0]
	for _, q := range r.list {
		switch {
		case now.Sub(q.sent) > maxIgnoredAge:
		case q.client == f.Key.Client.Addr():
			q.pool.Bypassed(q.backend, q.sent)
			q.pool.Unanswered(q.backend, q.sent, now)
		default:
			kept = append(kept, q)
		}
	}
	clear(r.list[len(kept):])
	r.list = kept
}
