package control

import (
	"context"
	"time"
)

// A change becomes visible to other goroutines step by step: a backend is marked as draining, then its pool is updated,
// then the kernel gets new rules. The control goroutine waits for no reader and for no Settler. Instead, whoever reports
// a change first waits until it is in effect: a command with Settle, and a query with BeginQuery.

// queryWait limits the wait of a query, so that operators can still inspect a process in which something hangs.
const queryWait = 2 * time.Second

// round is one event of the control goroutine, together with the reconciliation that follows it.
type round struct {
	done     chan struct{}
	settlers []Settler
}

// Settle waits until every change that the control goroutine has begun is in effect, or until ctx ends. It returns at
// once unless Run is running. Neither the control goroutine nor an event loop may call it.
func (l *Loop) Settle(ctx context.Context) { l.round.Load().settle(ctx) }

func (r *round) settle(ctx context.Context) {
	if r == nil {
		return
	}
	select {
	case <-r.done:
		for _, s := range r.settlers {
			s.Settle(ctx)
		}
	case <-ctx.Done():
	}
}

// BeginQuery is called before state is read, and end before that state is reported. The state then includes all earlier
// changes, and none that is not in effect. Both calls are like Settle, but together wait for at most queryWait.
func (l *Loop) BeginQuery() (end func()) {
	left := queryWait
	wait := func(r *round) {
		began := time.Now()
		ctx, cancel := context.WithTimeout(l.lifetime, left)
		defer cancel()
		r.settle(ctx)
		left -= time.Since(began)
	}
	first := l.round.Load()
	wait(first)
	return func() {
		if last := l.round.Load(); last != first {
			wait(last)
		}
	}
}
