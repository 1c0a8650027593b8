package server

import (
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/upstream"
)

// totals are the counters of an entrypoint, a service or a backend since it was created, or what they counted between two times.
type totals struct {
	connections uint64 // for UDP: flows
	requests    uint64 // HTTP
	aborted     uint64 // HTTP requests without a complete response
	errors      uint64 // responses 5xx; connections and flows that weir or a backend failed
	in, out     uint64 // bytes
	latency     upstream.Latencies
}

// since returns what was counted after earlier.
func (c *totals) since(earlier *totals) totals {
	return totals{
		connections: grown(c.connections, earlier.connections), requests: grown(c.requests, earlier.requests),
		aborted: grown(c.aborted, earlier.aborted), errors: grown(c.errors, earlier.errors),
		in: grown(c.in, earlier.in), out: grown(c.out, earlier.out),
		latency: c.latency.Since(&earlier.latency),
	}
}

// grown returns by how much a counter has grown. The counters of several loops are read one by one, so their sum can be a little less
// than before.
func grown(now, before uint64) uint64 {
	if now < before {
		return 0
	}
	return now - before
}

func (c *totals) add(d *totals) {
	c.connections += d.connections
	c.requests += d.requests
	c.aborted += d.aborted
	c.errors += d.errors
	c.in += d.in
	c.out += d.out
	c.latency.Add(&d.latency)
}

// errorShare returns the share of errors among requests, or among connections if there were no requests.
func (c *totals) errorShare() float64 {
	all := c.requests
	if all == 0 {
		all = c.connections
	}
	return min(float64(c.errors)/float64(max(all, c.errors, 1)), 1)
}

// rates returns what was counted in d, per second.
func (c *totals) rates(d time.Duration) admin.Rates {
	seconds := d.Seconds()
	if seconds <= 0 {
		return admin.Rates{}
	}
	if *c == (totals{}) {
		return admin.Rates{Seconds: seconds}
	}
	per := func(n uint64) float64 { return float64(n) / seconds }
	latency := c.latency.Quantiles(0.5, 0.9, 0.99)
	return admin.Rates{
		Seconds: seconds, Connections: per(c.connections), Requests: per(c.requests), Aborted: per(c.aborted),
		Errors: per(c.errors), ErrorShare: c.errorShare(), BytesIn: per(c.in), BytesOut: per(c.out),
		P50: latency[0].Seconds(), P90: latency[1].Seconds(), P99: latency[2].Seconds(),
	}
}

// tcpFailures are the reasons for which weir or a backend fails a connection that weir has accepted.
var tcpFailures = []accesslog.Reason{
	accesslog.Unknown, accesslog.NoBackend, accesslog.QueueFull, accesslog.QueueTimeout, accesslog.Refused, accesslog.ConnectTimeout,
	accesslog.ConnectFailed, accesslog.BackendAbort, accesslog.BackendDown, accesslog.Internal,
}

func totalsOfTCP(s l4.Stats) totals {
	c := totals{connections: uint64(s.Opened), in: uint64(s.BytesIn), out: uint64(s.BytesOut)}
	for _, reason := range tcpFailures {
		c.errors += uint64(s.Ended[reason])
	}
	return c
}

func totalsOfUDP(s flow.Stats) totals {
	return totals{
		connections: s.Opened, in: s.In.Bytes, out: s.Out.Bytes,
		errors: s.Ended[flow.Unreachable] + s.Ended[flow.NoBackend] + s.Ended[flow.NoRoom] + s.Ended[flow.NoSocket],
	}
}

// addHTTP adds the requests of an entrypoint or a service.
func (c *totals) addHTTP(s exchange.Stats) {
	for _, n := range s.Requests {
		c.requests += uint64(n)
	}
	c.aborted += uint64(s.Requests[0])
	c.errors += uint64(s.Requests[5])
	c.in += uint64(s.In)
	c.out += uint64(s.Out)
}

// totals returns the counters of a backend. Failed connects are errors, too.
func (b backendView) totals(v *view) totals {
	stats := b.backend.Stats()
	c := totals{connections: stats.Connections, errors: stats.ConnectFailures, in: stats.BytesIn, out: stats.BytesOut}
	_, protocol := cutKey(b.backend.Key().Service)
	if protocol == "tcp" {
		c.latency = b.backend.ConnectLatencies()
	} else {
		c.latency = b.backend.FirstByteLatencies()
	}
	if protocol == "http" {
		s := v.http.server.BackendStats(b.backend)
		for _, n := range s.Requests {
			c.requests += uint64(n)
		}
		c.aborted, c.errors = uint64(s.Requests[0]), c.errors+uint64(s.Requests[5])
	}
	return c
}
