package middleware

import (
	"context"
	"hash/maphash"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
)

// lookups runs the queries that a middleware sends to another server about a client, and caches their results by
// address. The cache has a fixed size and no lock: an entry replaces any other with the same hash.
type lookups[V any] struct {
	pool    *exchange.BlockingPool
	timeout time.Duration
	seed    maphash.Seed
	entries [1 << 14]atomic.Pointer[lookupResult[V]]
}

type lookupResult[V any] struct {
	addr  netip.Addr
	value V
	until time.Time
}

func newLookups[V any](timeout time.Duration) *lookups[V] {
	pool := exchange.NewBlockingPool(maxAuthRequests, maxAuthWaiting)
	return &lookups[V]{pool: pool, timeout: timeout, seed: maphash.MakeSeed()}
}

func (l *lookups[V]) entry(a netip.Addr) *atomic.Pointer[lookupResult[V]] {
	return &l.entries[maphash.Comparable(l.seed, a.As16())%uint64(len(l.entries))]
}

func (l *lookups[V]) cached(a netip.Addr, now time.Time) (value V, ok bool) {
	if e := l.entry(a).Load(); e != nil && e.addr == a && now.Before(e.until) {
		return e.value, true
	}
	return value, false
}

func (l *lookups[V]) store(a netip.Addr, value V, d time.Duration) {
	if d > 0 {
		l.entry(a).Store(&lookupResult[V]{a, value, time.Now().Add(d)})
	}
}

// start runs query in the pool, and then decide on the loop. The timeout includes the wait for the pool.
func (l *lookups[V]) start(x *exchange.Exchange, query func(context.Context) (V, error),
	decide func(V, error) exchange.Action) exchange.Action {
	deadline := time.Now().Add(l.timeout)
	var value V
	var failed error
	err := x.GoIn(l.pool, func() {
		ctx, cancel := context.WithDeadline(context.Background(), deadline)
		defer cancel()
		value, failed = query(ctx)
	}, func() {
		if decide(value, failed) == exchange.Next {
			x.Continue()
		}
	})
	if err != nil {
		x.SetCause(err)
		x.Reject(503, accesslog.Limit)
		return exchange.Answered
	}
	return exchange.Wait
}
