package http3

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/quic-go/quic-go/http3"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/memory"
)

const (
	sweepInterval = 100 * time.Millisecond
	idleAfter     = 2 * time.Second
	longStall     = time.Second
	shortStall    = 100 * time.Millisecond // from memory.CongestedPercent on
)

// shed frees the memory that the event loops cannot see, while the budget asks for that.
func (l *listener) shed(ctx context.Context) {
	budget := l.options.Entrypoint.MemoryBudget()
	for backoff.Sleep(ctx, sweepInterval) == nil {
		if budget.ReservationsScarce() {
			l.closeIdle(budget)
		}
		if budget.Level() >= memory.DropStalled {
			l.dropStalled(budget)
			l.blocked.limit(l, budget)
		}
	}
}

// closeIdle begins with the connections whose windows have grown, because only closing returns their reservations.
func (l *listener) closeIdle(budget *memory.Budget) {
	all := budget.Level() >= memory.CloseIdle
	l.each(func(c *conn) {
		if (all || c.memory.hasGrown()) && !c.retired.Load() && c.requests.idle() >= idleAfter {
			budget.Count(memory.ClosedIdle)
			c.retire(goAwayMemory)
		}
	})
}

// dropStalled resets the largest stalled requests that have not reached an event loop, or have left it.
func (l *listener) dropStalled(budget *memory.Budget) {
	least := longStall
	if budget.Percent() >= memory.CongestedPercent {
		least = shortStall
	}
	type stall struct {
		*request
		bytes int
	}
	var stalls []stall
	l.each(func(c *conn) {
		before := time.Now().Add(-least - 2*c.quic.ConnectionStats().SmoothedRTT)
		for _, q := range c.requests.list() {
			if bytes := q.stalledBytes(before); bytes > 0 {
				stalls = append(stalls, stall{q, bytes})
			}
		}
	})
	slices.SortFunc(stalls, func(a, b stall) int { return cmp.Compare(b.bytes, a.bytes) })
	used, room := budget.Usage()
	excess := used - room*int64(memory.CloseIdle.Threshold())/100
	for i := 0; i < len(stalls) && excess > 0; i++ {
		excess -= int64(stalls[i].bytes)
		budget.Count(memory.DroppedStalled)
		stalls[i].reset(http3.ErrCodeExcessiveLoad)
		h := handshakeOf(stalls[i].conn.quic.Context())
		l.options.Entrypoint.DroppedHTTP3(h.client, h.called, h.began)
	}
}

// stalledBytes returns the memory of a request that no event loop owns, if it last moved before the given time.
func (q *request) stalledBytes(before time.Time) int {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if onLoop := q.unwatch != nil && !q.over; onLoop || q.moved.After(before) {
		return 0
	}
	return q.charges.total()
}
