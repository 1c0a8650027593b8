package status

import (
	"time"

	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/server/internal/topology"
)

const (
	limitCheckInterval = 10 * time.Second // how often limits are checked
	limitLogInterval   = time.Minute      // minimum time between two warnings about the same limit
)

// limitKey is a limit of an entrypoint.
type limitKey struct{ entrypoint, reason string }

// limitLog records what has been logged, by limit. Only one goroutine uses it.
type limitLog map[limitKey]struct {
	total uint64
	at    time.Time
}

// rejectedSince returns how many clients a limit has rejected since it was last logged, 0 if it is too early to log it again.
func (t limitLog) rejectedSince(k limitKey, total uint64, now time.Time) uint64 {
	logged := t[k]
	if total < logged.total {
		logged.total = 0 // the counter restarted with a new entrypoint of the same name
	}
	if total == logged.total || now.Sub(logged.at) < limitLogInterval {
		return 0
	}
	n := total - logged.total
	logged.total, logged.at = total, now
	t[k] = logged
	return n
}

// LimitLogger returns a function that logs which limits reject clients and how to raise them, because operators may not
// know about default limits. The function must not be called concurrently.
func (s *Reader) LimitLogger() func(now time.Time) {
	logged := make(limitLog)
	return func(now time.Time) {
		for name, byReason := range rejectedClients(s.topology.View()) {
			for reason, total := range byReason {
				remedy, ofLimit := remedies[reason]
				if !ofLimit {
					continue
				}
				if n := logged.rejectedSince(limitKey{name, reason}, total, now); n > 0 {
					s.log.Warn("limit rejects clients", "entrypoint", name, "reason", reason, "times", n, "remedy", remedy)
				}
			}
		}
	}
}

// rejectedClients returns how many clients each entrypoint has rejected, by reason.
func rejectedClients(v *topology.View) map[string]map[string]uint64 {
	all := make(map[string]map[string]uint64, len(v.Entrypoints))
	for name, e := range v.Entrypoints {
		if e.UDP() != nil {
			all[name] = udpEntrypointState(v, name).UDP.Dropped
		} else {
			all[name] = tcpEntrypointState(v, name, make(map[string]uint64)).Rejected
		}
	}
	return all
}

// remedies say how to raise a limit, by the reason in metrics and in the access log. Other reasons are not limits.
var remedies = map[string]string{
	"limit":                     "raise maxConnections of the entrypoint, engine.maxConnections, the limit of open files, or that of a middleware",
	"rate-limited":              "raise average and burst of the rateLimit",
	flow.FlowLimit.String():     "raise udp.maxSessions of the entrypoint, or the limit of open files",
	flow.TooManySource.String(): "raise udp.maxSessionsPerSource of the entrypoint, or amount of maxSessionsPerSource; for DNS, set responses: 1 or affinity: none",
	flow.QueryLimit.String():    "the servers answer too slowly: add some",
	flow.BackendsFull.String():  "raise maxConnections of the servers, or add some",
	flow.WithoutSocket.String(): "raise the limit of open files",
	flow.Amplified.String():     "raise udp.maxAmplification of the entrypoint",
	flow.Overflow.String():      "raise net.core.rmem_max, or engine.loops",
}
