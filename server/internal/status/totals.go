package status

import (
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// Totals are the counters of an entrypoint, a service or a backend since it was created, or what they counted between two times.
type Totals struct {
	Connections uint64 // for UDP: flows
	Requests    uint64 // HTTP
	aborted     uint64 // HTTP requests without a complete response
	Errors      uint64 // responses 5xx; connections and flows that weir or a backend failed
	in, out     uint64 // bytes
	Latency     upstream.Latencies
}

// Since returns what was counted after earlier.
func (c *Totals) Since(earlier *Totals) Totals {
	return Totals{
		Connections: Increase(c.Connections, earlier.Connections), Requests: Increase(c.Requests, earlier.Requests),
		aborted: Increase(c.aborted, earlier.aborted), Errors: Increase(c.Errors, earlier.Errors),
		in: Increase(c.in, earlier.in), out: Increase(c.out, earlier.out),
		Latency: c.Latency.Since(&earlier.Latency),
	}
}

// Increase returns by how much a counter has grown. The counters of several loops are read one by one, so their sum can be a little less
// than before.
func Increase(now, before uint64) uint64 {
	if now < before {
		return 0
	}
	return now - before
}

func (c *Totals) Add(d *Totals) {
	c.Connections += d.Connections
	c.Requests += d.Requests
	c.aborted += d.aborted
	c.Errors += d.Errors
	c.in += d.in
	c.out += d.out
	c.Latency.Add(&d.Latency)
}

// ErrorShare returns the share of errors among requests, or among connections if there were no requests.
func (c *Totals) ErrorShare() float64 {
	all := c.Requests
	if all == 0 {
		all = c.Connections
	}
	return min(float64(c.Errors)/float64(max(all, c.Errors, 1)), 1)
}

// rates returns what was counted in d, per second.
func (c *Totals) rates(d time.Duration) admin.Rates {
	seconds := d.Seconds()
	if seconds <= 0 {
		return admin.Rates{}
	}
	if *c == (Totals{}) {
		return admin.Rates{Seconds: seconds}
	}
	per := func(n uint64) float64 { return float64(n) / seconds }
	latency := c.Latency.Quantiles(0.5, 0.9, 0.99)
	return admin.Rates{
		Seconds: seconds, Connections: per(c.Connections), Requests: per(c.Requests), Aborted: per(c.aborted),
		Errors: per(c.Errors), ErrorShare: c.ErrorShare(), BytesIn: per(c.in), BytesOut: per(c.out),
		P50: latency[0].Seconds(), P90: latency[1].Seconds(), P99: latency[2].Seconds(),
	}
}

// tcpFailures are the reasons for which weir or a backend fails a connection that weir has accepted.
var tcpFailures = []accesslog.Reason{
	accesslog.Unknown, accesslog.NoBackend, accesslog.QueueFull, accesslog.QueueTimeout, accesslog.Refused, accesslog.ConnectTimeout,
	accesslog.ConnectFailed, accesslog.BackendAbort, accesslog.BackendDown, accesslog.Internal,
}

func totalsOfTCP(s l4.Stats) Totals {
	c := Totals{Connections: uint64(s.Opened), in: uint64(s.BytesIn), out: uint64(s.BytesOut)}
	for _, reason := range tcpFailures {
		c.Errors += uint64(s.Ended[reason])
	}
	return c
}

func totalsOfUDP(s flow.Stats) Totals {
	return Totals{
		Connections: s.Opened, in: s.In.Bytes, out: s.Out.Bytes,
		Errors: s.Ended[flow.Unreachable] + s.Ended[flow.NoBackend] + s.Ended[flow.NoRoom] + s.Ended[flow.NoSocket],
	}
}

// addHTTP adds the requests of an entrypoint or a service.
func (c *Totals) addHTTP(s exchange.Stats) {
	for _, n := range s.Requests {
		c.Requests += uint64(n)
	}
	c.aborted += uint64(s.Requests[0])
	c.Errors += uint64(s.Requests[5])
	c.in += uint64(s.In)
	c.out += uint64(s.Out)
}

// BackendTotals returns the counters of a backend. Failed connects are errors, too.
func BackendTotals(b topology.BackendView, v *topology.View) Totals {
	stats := b.Backend.Stats()
	c := Totals{Connections: stats.Connections, Errors: stats.ConnectFailures, in: stats.BytesIn, out: stats.BytesOut}
	if b.Service.Protocol == plan.TCP {
		c.Latency = b.Backend.ConnectLatencies()
	} else {
		c.Latency = b.Backend.FirstByteLatencies()
	}
	if b.Service.Protocol == plan.HTTP {
		s := v.HTTP.Server.BackendStats(b.Backend)
		for _, n := range s.Requests {
			c.Requests += uint64(n)
		}
		c.aborted, c.Errors = uint64(s.Requests[0]), c.Errors+uint64(s.Requests[5])
	}
	return c
}
