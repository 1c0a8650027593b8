package attempt

import (
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
)

// maxAborts is how often a request is sent again to backends that break off, while they accept connections. One that makes every
// backend crash must end.
const maxAborts = 2

// Hold is called when no backend has taken the attempt, the last one for the given reason. If the pool holds connections, it suspends
// those that were tried and returns true: the caller forgets them (Reset) and begins anew. Otherwise the attempt has failed.
func (a *Attempt) Hold(reason accesslog.Reason, now time.Time) bool {
	if a.Pool == nil || len(a.Tried) == 0 {
		return false
	}
	longest := a.Pool.Options().HoldFor
	if longest <= 0 && !a.Pool.Held() {
		return false
	}
	if a.waiter == nil || a.waiter.pool != a.Pool {
		a.waiter = &waiter{attempt: a, pool: a.Pool, began: now}
	}
	if now.Sub(a.waiter.began) >= longest && !a.Pool.Held() {
		return false
	}
	switch reason {
	case accesslog.Refused, accesslog.ConnectTimeout, accesslog.ConnectFailed:
		a.Pool.Suspend(a.Tried, now)
	case accesslog.BackendAbort, accesslog.BackendDown:
		if a.waiter.aborts++; a.waiter.aborts > maxAborts {
			return false
		}
	default:
		return false
	}
	return true
}
