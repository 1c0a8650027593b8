package http3

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go/http3"

	"github.com/weirlb/weir/internal/memory"
)

// blockedShare is the fraction of the room that a listener's blocked uploads may keep while the budget is congested.
const blockedShare = 16

// blockedUploads limits the uploads of a listener that arrive faster than their servers read.
//
// The initial windows of all connections can add up to many times the room, and QUIC cannot take them back. They also
// fill while uploads advance slowly, so dropping the stalled ones is not enough.
type blockedUploads struct {
	windows  atomic.Int64 // their initial windows in bytes; the budget's reservations limit the growth
	dropping sync.Mutex
}

// exceed reports whether the room is filled to percent, and the uploads take more than 1/share of it.
func (b *blockedUploads) exceed(budget *memory.Budget, percent int, share int64) bool {
	_, room := budget.Usage()
	return budget.Percent() >= percent && b.windows.Load() > max(room/share, connWindow)
}

// limit resets the uploads that have waited longest, if there are too many. Each upload calls it before it may block,
// because hundreds can block between two sweeps. No request's mutex may be held.
func (b *blockedUploads) limit(l *listener, budget *memory.Budget) {
	if !b.exceed(budget, memory.CongestedPercent, blockedShare) {
		return
	}
	b.dropping.Lock()
	defer b.dropping.Unlock()
	if !b.exceed(budget, memory.CongestedPercent, blockedShare) {
		return
	}
	for _, u := range listBlocked(l) {
		if !b.exceed(budget, memory.DropStalled.Threshold(), 2*blockedShare) { // lower, so that searches are rare
			return
		}
		u.request.dropIfBlocked()
	}
}

type blockedUpload struct {
	request *request
	since   time.Time
}

// listBlocked returns the blocked uploads, beginning with the one that has waited longest.
func listBlocked(l *listener) (uploads []blockedUpload) {
	l.each(func(c *conn) {
		for _, q := range c.requests.list() {
			q.mutex.Lock()
			if q.blocked {
				uploads = append(uploads, blockedUpload{q, q.moved})
			}
			q.mutex.Unlock()
		}
	})
	slices.SortFunc(uploads, func(a, b blockedUpload) int { return a.since.Compare(b.since) })
	return uploads
}

// dropIfBlocked resets an upload without waiting for its event loop, which may be far behind.
func (q *request) dropIfBlocked() {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if q.blocked {
		q.refund()
		q.conn.budget.Count(memory.DroppedStalled)
		q.stream.Drop() // before the reset, which the loop would attribute to the client
		q.reset(http3.ErrCodeExcessiveLoad)
	}
}
