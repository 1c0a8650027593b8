package l4

import (
	"net/netip"
	"time"

	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
)

// RateLimit limits how fast a client opens connections.
type RateLimit struct{ rate *limit.Rate }

// NewRateLimit allows each client average connections per period, with bursts of up to burst, at least 1. An average of
// 0 means no limit. now is the start of the limiter's clock.
func NewRateLimit(average, burst int, period time.Duration, now time.Time) *RateLimit {
	return &RateLimit{limit.NewRate(average, burst, period, now)}
}

// NewClusterRateLimit is like NewRateLimit, but all nodes of a cluster share the named limit.
func NewClusterRateLimit(c *limit.Cluster, name string, average, burst int, period time.Duration, now time.Time) *RateLimit {
	return &RateLimit{c.Rate(name, average, burst, period, now)}
}

// Admit implements Middleware.
func (l *RateLimit) Admit(client netip.Addr, now time.Time) accesslog.Reason {
	if l.rate.Admit(client, now) > 0 {
		return accesslog.RateLimited
	}
	return accesslog.Unknown
}
