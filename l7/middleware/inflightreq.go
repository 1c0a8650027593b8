package middleware

import (
	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
)

// InFlightReq returns a middleware that limits the concurrent requests of each client to amount, upgraded connections
// included. Further requests are answered with 429.
func InFlightReq(name string, amount int, by SourceCriterion) *exchange.Middleware {
	return inFlightReq(name, limit.NewInFlight(amount), by)
}

// ClusterInFlightReq is InFlightReq for the limits with one name on all nodes of a cluster together.
func ClusterInFlightReq(c *limit.Cluster, name string, amount int, by SourceCriterion) *exchange.Middleware {
	return inFlightReq(name, c.InFlight(clusterName(name), amount), by)
}

func inFlightReq(name string, inFlight *limit.InFlight, by SourceCriterion) *exchange.Middleware {
	return limiter(name, by, inFlight.Key, func(x *exchange.Exchange, key limit.Key) exchange.Action {
		if x.Enter(inFlight, key) {
			return exchange.Next
		}
		x.SetDetail("in-flight")
		x.Reject(429, accesslog.Limit)
		return exchange.Answered
	})
}
