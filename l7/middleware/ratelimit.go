package middleware

import (
	"strconv"
	"time"

	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
)

// RateLimit returns a middleware that admits average requests per period for each client, and bursts of burst requests,
// at least 1. Clients are identified by address, IPv6 clients by their /64. An average of 0 means no limit. Further
// requests are answered with 429 and a Retry-After in seconds (RFC 6585 section 4). now is the start of the
// middleware's clock.
func RateLimit(name string, average, burst int, period time.Duration, now time.Time) *exchange.Middleware {
	return RateLimitBy(name, average, burst, period, SourceCriterion{}, now)
}

// RateLimitBy is RateLimit with another criterion to identify clients.
func RateLimitBy(name string, average, burst int, period time.Duration, by SourceCriterion, now time.Time) *exchange.Middleware {
	return rateLimit(name, limit.NewRate(average, burst, period, now), by)
}

// ClusterRateLimit is RateLimitBy for the limits with one name on all nodes of a cluster together.
func ClusterRateLimit(c *limit.Cluster, name string, average, burst int, period time.Duration, by SourceCriterion, now time.Time) *exchange.Middleware {
	return rateLimit(name, c.Rate(clusterName(name), average, burst, period, now), by)
}

// clusterName tells the limits of HTTP from those of TCP and UDP.
func clusterName(name string) string { return "http " + name }

func rateLimit(name string, rate *limit.Rate, by SourceCriterion) *exchange.Middleware {
	return limiter(name, by, rate.Key, func(x *exchange.Exchange, key limit.Key) exchange.Action {
		wait := rate.AdmitKey(key, x.Now())
		if wait == 0 {
			return exchange.Next
		}
		x.RejectWith(429, accesslog.RateLimited, func(h *head.Head) {
			_ = h.Set("Retry-After", strconv.Itoa(int((wait+time.Second-1)/time.Second))) // cannot fail: name and value are valid
		})
		return exchange.Answered
	})
}
