package discovery

import (
	"time"

	"github.com/weirlb/weir/internal/backoff"
)

// minRefresh is the fraction of a TTL after which an answer may be refreshed. Refreshes are spread randomly between this
// and the end of the TTL, so that many names and many nodes do not refresh at the same time.
const minRefresh = 0.8

const (
	minRetry = time.Second // after the first failure
	maxRetry = time.Minute // after many failures; RFC 9520 allows 5 minutes
)

// ttlLimits limits the TTLs of answers.
type ttlLimits struct {
	min, max time.Duration
}

func (l ttlLimits) clamp(ttl time.Duration) time.Duration { return max(l.min, min(ttl, l.max)) }

// refreshIn returns the time until the next query after an answer with this TTL. r is in [0, 1).
func (l ttlLimits) refreshIn(ttl time.Duration, r float64) time.Duration {
	return spread(l.clamp(ttl), r)
}

// retryIn returns the time until the next query after the given number of failures in a row, at least 1. r is in [0, 1).
func retryIn(failures int, r float64) time.Duration {
	return spread(backoff.Delay(failures, minRetry, maxRetry), r)
}

// spread returns a random duration from minRefresh*d to d.
func spread(d time.Duration, r float64) time.Duration {
	return time.Duration(float64(d) * (minRefresh + (1-minRefresh)*r))
}
