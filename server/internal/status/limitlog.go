package status

import (
	"time"

	"github.com/weirlb/weir/l4/flow"
)

const (
	limitCheckInterval = 10 * time.Second
	limitLogInterval   = time.Minute // the minimum time between two warnings about the same limit
)

// limitKey identifies a limit of an entrypoint.
type limitKey struct{ entrypoint, reason string }

// limitLog holds the last warning about each limit.
type limitLog map[limitKey]struct {
	total uint64
	at    time.Time
}

// rejectedSince returns how many clients a limit has rejected since its last warning, or 0 if no warning is due.
func (l limitLog) rejectedSince(key limitKey, total uint64, now time.Time) uint64 {
	logged := l[key]
	if total < logged.total {
		logged.total = 0 // the counter has restarted with a new entrypoint of the same name
	}
	if total == logged.total || now.Sub(logged.at) < limitLogInterval {
		return 0
	}
	n := total - logged.total
	logged.total, logged.at = total, now
	l[key] = logged
	return n
}

// LimitLogger returns a function that logs which limits reject clients and how to raise them, because operators may not
// know about default limits. The function must not be called concurrently.
func (r *Reader) LimitLogger() func(now time.Time) {
	logged := make(limitLog)
	return func(now time.Time) {
		v := r.topology.View()
		for name, e := range v.Entrypoints {
			var rejected map[string]uint64
			if e.UDP() != nil {
				rejected = udpStats(e.UDP().Stats()).Dropped
			} else {
				rejected = tcpEntrypointState(v, name, make(map[string]uint64)).Rejected
			}
			for reason, remedy := range remedies {
				if n := logged.rejectedSince(limitKey{name, reason}, rejected[reason], now); n > 0 {
					r.log.Warn("limit rejects clients", "entrypoint", name, "reason", reason, "times", n,
						"remedy", remedy)
				}
			}
		}
	}
}

// remedies say how to raise each limit, by its reason in the metrics and the access log.
var remedies = map[string]string{
	"limit": "raise maxConnections of the entrypoint, engine.maxConnections, the limit of open files, " +
		"the memory limit, or a middleware's limit",
	"rate-limited":          "raise average and burst of the rateLimit",
	flow.FlowLimit.String(): "raise udp.maxSessions of the entrypoint, the limit of open files, or the memory limit",
	flow.TooManySource.String(): "raise udp.maxSessionsPerSource of the entrypoint, " +
		"or amount of maxSessionsPerSource; for DNS, set responses: 1 or affinity: none",
	flow.QueryLimit.String():    "the servers respond too slowly: add servers",
	flow.BackendsFull.String():  "raise maxConnections of the servers, or add servers",
	flow.WithoutSocket.String(): "check the route to the servers, or raise the limit of open files",
	flow.Amplified.String():     "raise udp.maxAmplification of the entrypoint",
	flow.Overflow.String():      "raise net.core.rmem_max, or engine.loops",
}
