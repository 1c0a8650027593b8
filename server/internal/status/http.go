package status

import (
	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/telemetry/connlist"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
)

func httpRouterState(v *topology.View, name string) admin.Router {
	p := v.Plan.HTTP.Routers[name]
	out := admin.Router{
		Name: name, Protocol: "http", Rule: p.Text, Priority: p.Priority, Service: p.Service,
	}
	if c := v.HTTP.Routers[name]; c != nil {
		out.HTTP = httpStats(c.Stats())
	}
	if place := v.RouterEntrypoints.HTTP[name]; place != nil {
		out.Entrypoints, out.Middlewares = place.Entrypoints, place.Middlewares
		if place.TLS {
			out.TLS = "terminated"
		}
	}
	return out
}

func httpServiceState(v *topology.View, name string, used connections) admin.Service {
	p, stats := v.Plan.HTTP.Services[name], v.HTTP.Services[name].Stats()
	out := admin.Service{
		Name: name, Protocol: "http", Kind: p.Kind(), Services: p.Children(), HTTP: httpStats(stats),
		BytesIn: uint64(stats.In), BytesOut: uint64(stats.Out), Retries: uint64(stats.Retries), Ended: map[string]uint64{},
	}
	if p.Pool == nil {
		return out
	}
	addPool(v, &out, plan.HTTP.Key(name), p.Pool)
	out.Active, out.Connections, out.Idle = used.active, used.opened, used.idle
	return out
}

// httpConnections sums up the connections to the backends of each HTTP service, by name.
func httpConnections(v *topology.View) map[string]connections {
	all := make(map[string]connections, len(v.HTTP.Services))
	for _, b := range v.Backends {
		if b.Service.Protocol != plan.HTTP {
			continue
		}
		c, stats := all[b.Service.Name], b.Backend.Stats()
		c.active += stats.Active
		c.opened += stats.Connections
		c.idle += v.HTTP.Server.Idle(b.Backend)
		all[b.Service.Name] = c
	}
	return all
}

// connections counts the connections to the backends of a service.
type connections struct {
	active, idle int64
	opened       uint64
}

func httpStats(s exchange.Stats) *admin.HTTPStats {
	out := &admin.HTTPStats{
		Requests: make(map[string]uint64, len(statusClasses)),
		Duration: admin.Histogram{Bounds: exchange.DurationBounds[:], Counts: make([]uint64, len(s.Buckets)), Sum: s.Duration.Seconds()},
		BytesIn:  uint64(s.In),
		BytesOut: uint64(s.Out),
	}
	for i, class := range statusClasses {
		out.Requests[class] = uint64(s.Requests[i])
	}
	if s.Calls != nil {
		out.Calls = counts(s.Calls)
	}
	for i, n := range s.Buckets {
		out.Duration.Counts[i] = uint64(n)
	}
	return out
}

// statusClasses are the API's names for l7's request counters, by the first digit of the status.
var statusClasses = [...]string{"aborted", "1xx", "2xx", "3xx", "4xx", "5xx"}

func http2Stats(s exchange.SessionStats) *admin.HTTP2Stats {
	out := &admin.HTTP2Stats{
		Connections: uint64(s.Begun), Active: s.Active, Streams: uint64(s.Streams), ActiveStreams: s.ActiveStreams,
		Reset: make(map[string]uint64, len(s.Endings)), GoAways: make(map[string]uint64, len(s.GoAways)),
	}
	for how, n := range s.Endings {
		out.Reset[how] = uint64(n)
	}
	for why, n := range s.GoAways {
		out.GoAways[why] = uint64(n)
	}
	return out
}

func compressionState(v *topology.HTTPView, name string) admin.Compression {
	s := v.Compressions[name].Stats()
	return admin.Compression{
		Middleware: name, Responses: counts(s.Responses), Skipped: counts(s.Skipped), BytesIn: uint64(s.In), BytesOut: uint64(s.Out),
	}
}

func counts(m map[string]int64) map[string]uint64 {
	out := make(map[string]uint64, len(m))
	for name, n := range m {
		out[name] = uint64(n)
	}
	return out
}

// http3Loop is the number in the IDs of HTTP/3 connections. Event loops have the numbers below, and the connections of the kernel the one before.
func http3Loop(v *topology.View) int { return v.Engine.Loops() + 1 }

// http3Conns returns the first open connections that match.
func http3Conns(v *topology.View, want *connlist.Filter, order connlist.Order, limit int) *connlist.First {
	first := connlist.NewFirst(want, order, limit)
	for _, l := range v.HTTP3.Listeners {
		l.List(first, http3Loop(v))
	}
	return first
}

// closeHTTP3Conns ends the open connections that match, and returns their number.
func closeHTTP3Conns(v *topology.View, want *connlist.Filter) (closed int) {
	for _, l := range v.HTTP3.Listeners {
		closed += l.Close(want, http3Loop(v))
	}
	return closed
}

// http3Stats returns the counters of an entrypoint, nil if it has no HTTP/3.
func http3Stats(v *topology.View, entrypoint string) *admin.HTTP3Stats {
	n := v.HTTP3.Counters[entrypoint]
	if n == nil {
		return nil
	}
	s := n.Stats()
	out := &admin.HTTP3Stats{
		Connections: uint64(s.Connections), Active: s.Active, Streams: uint64(s.Requests), ActiveStreams: s.ActiveRequests,
		FailedHandshakes: uint64(s.FailedHandshakes), BytesIn: uint64(s.BytesIn), BytesOut: uint64(s.BytesOut),
		PacketsSent: uint64(s.PacketsSent), PacketsLost: uint64(s.PacketsLost), GoAways: make(map[string]uint64, len(s.GoAways)),
	}
	for why, n := range s.GoAways {
		out.GoAways[string(why)] = uint64(n)
	}
	return out
}
