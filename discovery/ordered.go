package discovery

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// The later name servers of resolv.conf are fallbacks. They often lack an internal zone, or have another view of it.

const (
	fallbackDelay = 15 * time.Second // before a fallback's records replace an earlier server's records
	fallbackTTL   = 5 * time.Second  // of a fallback's answer without records
	maxOrigins    = 1 << 16
)

// origin describes the last accepted answer to a question.
type origin struct {
	server     *nameserver
	hasRecords bool
	missed     time.Time // when a fallback first answered in its place; zero = never
}

// origins is safe from any goroutine. The zero value is ready to use.
type origins struct {
	mu  sync.Mutex
	all map[question]origin
}

func (o *origins) serverOf(q question) *nameserver {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.all[q].server
}

// accept records the answer of a server, unless it must not replace the records of one of the earlier servers.
func (o *origins) accept(q question, a answer, from *nameserver, earlier []*nameserver, now time.Time) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	last, hasRecords := o.all[q], a.outcome() == OK || a.alias != ""
	if last.hasRecords && slices.Contains(earlier, last.server) {
		if last.missed.IsZero() {
			last.missed = now
			o.all[q] = last
		}
		if !hasRecords || now.Sub(last.missed) < fallbackDelay {
			return false
		}
	}
	if o.all == nil || len(o.all) >= maxOrigins {
		o.all = make(map[question]origin)
	}
	o.all[q] = origin{server: from, hasRecords: hasRecords}
	return true
}

// askInOrder queries each server only after the earlier ones have failed. A confirmation goes to the server whose answer
// it confirms.
func askInOrder(ctx context.Context, r *Resolver, servers []*nameserver, q question, how lookupOptions) (answer, error) {
	if s := r.origins.serverOf(q); how.reliable && slices.Contains(servers, s) {
		return r.race(ctx, []*nameserver{s}, q, how)
	}
	var errs []error
	for i, s := range servers {
		limit := 2 * r.options.Timeout * time.Duration(r.options.Attempts)
		doubtful := i < len(servers)-1 && s.status(time.Now()).CoolingDown
		if doubtful {
			limit = r.options.Hedge
		}
		limited, cancel := context.WithTimeout(ctx, limit)
		a, err := r.race(limited, servers[i:i+1], q, how)
		cancel()
		switch {
		case err == context.DeadlineExceeded:
			err = fmt.Errorf("%v from %v: no response within %v", q, s.addr, limit)
		case err != nil:
		case r.origins.accept(q, a, s, servers[:i], time.Now()):
			if i > 0 && a.outcome() == Empty {
				a.ttl = min(a.ttl, fallbackTTL)
			}
			return a, nil
		default:
			err = fmt.Errorf("%v from %v: the response of this fallback does not replace the known records", q, s.addr)
		}
		errs = append(errs, err)
		if ctx.Err() != nil || (how.reliable && !doubtful && !isRcode(err)) { // the server may support only UDP
			break
		}
	}
	return answer{}, joinErrors(errs...)
}

// distrustFallbacks makes a fallback's answer without records a failure until the source has had records. The source may
// have inherited its endpoints, whose origins this resolver does not know.
func distrustFallbacks(r *Resolver, look lookupFunc) lookupFunc {
	var hadRecords atomic.Bool
	return func(ctx context.Context, how lookupOptions) lookupResult {
		f := look(ctx, how)
		if f.outcome == OK {
			hadRecords.Store(true)
		}
		if f.outcome != Empty || hadRecords.Load() || len(r.options.Nameservers) > 0 {
			return f
		}
		servers, _ := r.current(time.Now()) // after an error, there are none
		if slices.IndexFunc(servers, func(s *nameserver) bool { return s.addr == f.server }) <= 0 {
			return f
		}
		return failed(fmt.Errorf("the name server %v has failed, and its fallback %v has no records", servers[0].addr, f.server))
	}
}
