package exchange

import (
	"hash/maphash"
	"net/netip"
	"time"
)

const (
	// recentSlots is how many different requests one loop remembers.
	recentSlots = 256
	// maxRecentText is the longest method, host and target together of such a request, in bytes.
	maxRecentText = 256
)

// RecentRequest is a kind of request that clients have sent of late: those with one method, host and target.
type RecentRequest struct {
	Entrypoint           string
	Method, Host, Target string
	TLS                  bool
	Client               netip.Addr // of the last one
	At                   time.Time  // of the last one
	Count                int        // since the first one that is remembered
}

// recentRequests samples the requests of one loop. A request takes the place of another one with the same slot.
type recentRequests struct {
	seed  maphash.Seed
	slots []recentRequest // allocated with the first request
}

type recentRequest struct {
	sum          uint64
	entrypoint   string
	method, host int // lengths of the first parts of text
	length       int
	text         [maxRecentText]byte
	tls          bool
	client       netip.Addr
	at           time.Time
	count        int
}

// add notes a request at its end.
func (r *recentRequests) add(x *Exchange, now time.Time) {
	method, host, target := x.request.head.OriginalMethod(), x.request.head.Host(), x.request.head.OriginalTarget()
	length := len(method) + len(host) + len(target)
	if length > maxRecentText || len(target) == 0 {
		return
	}
	if r.slots == nil {
		r.seed, r.slots = maphash.MakeSeed(), make([]recentRequest, recentSlots)
	}
	sum := maphash.Bytes(r.seed, host) ^ 3*maphash.Bytes(r.seed, target) ^ 5*maphash.Bytes(r.seed, method)
	s := &r.slots[sum%recentSlots]
	s.at = now
	if s.sum == sum && s.entrypoint == x.entrypoint.Name() {
		s.count++
		return
	}
	s.sum, s.entrypoint, s.count = sum, x.entrypoint.Name(), 1
	s.tls, s.client = x.client.TLS != nil, x.client.Stream.Remote().Addr()
	s.method, s.host, s.length = len(method), len(host), length
	n := copy(s.text[:], method)
	n += copy(s.text[n:], host)
	copy(s.text[n:], target)
}

// RecentRequests returns samples of the requests since a time. Rules that look at headers cannot be applied to them.
func (s *Server) RecentRequests(since time.Time) []RecentRequest {
	var all []RecentRequest
	s.each(func(w *worker) {
		for i := range w.recent.slots {
			r := &w.recent.slots[i]
			if r.count == 0 || r.at.Before(since) {
				continue
			}
			all = append(all, RecentRequest{
				Entrypoint: r.entrypoint, TLS: r.tls, Client: r.client, At: r.at, Count: r.count,
				Method: string(r.text[:r.method]), Host: string(r.text[r.method : r.method+r.host]),
				Target: string(r.text[r.method+r.host : r.length]),
			})
		}
	})
	return all
}
