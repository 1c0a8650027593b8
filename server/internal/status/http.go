package status

import (
	"slices"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
)

func httpRouterState(v *topology.View, name string) admin.Router {
	p := v.Plan.HTTP.Routers[name]
	out := admin.Router{Name: name, Protocol: "http", Rule: p.Text, Priority: p.Priority, Service: p.Service}
	if c := v.HTTP.Routers[name]; c != nil {
		out.HTTP = httpStats(c.Stats())
	}
	if binding := v.RouterEntrypoints.HTTP[name]; binding != nil {
		out.Entrypoints, out.Middlewares = binding.Entrypoints, binding.Middlewares
		if binding.TLS {
			out.TLS = "terminated"
		}
	}
	return out
}

// httpServiceStates returns the HTTP services, sorted by name. A service's connections are those to its backends.
func httpServiceStates(v *topology.View) []admin.Service {
	names := control.SortedKeys(v.HTTP.Services)
	all := make([]admin.Service, len(names))
	for i, name := range names {
		p, stats := v.Plan.HTTP.Services[name], v.HTTP.Services[name].Stats()
		all[i] = admin.Service{
			Name: name, Protocol: "http", Kind: p.Kind(), Services: p.Children(), HTTP: httpStats(stats),
			BytesIn: uint64(stats.In), BytesOut: uint64(stats.Out), Retries: uint64(stats.Retries),
			Ended: map[string]uint64{},
		}
		if p.Pool != nil {
			addPool(&all[i], v, plan.HTTP.Key(name))
		}
	}
	for _, b := range v.Backends {
		i, found := slices.BinarySearch(names, b.Service.Name)
		if found && b.Service.Protocol == plan.HTTP && v.Plan.Pool(b.Service) != nil {
			stats := b.Backend.Stats()
			all[i].Active += stats.Active
			all[i].Connections += stats.Connections
			all[i].Idle += v.HTTP.Server.Idle(b.Backend)
		}
	}
	return all
}

// statusClasses are the API's names for the request counters, by the first digit of the status.
var statusClasses = [...]string{"aborted", "1xx", "2xx", "3xx", "4xx", "5xx"}

func httpStats(s exchange.Stats) *admin.HTTPStats {
	out := &admin.HTTPStats{
		Requests: make(map[string]uint64, len(statusClasses)), BytesIn: uint64(s.In), BytesOut: uint64(s.Out),
		Duration: admin.Histogram{
			Bounds: exchange.DurationBounds[:], Counts: make([]uint64, len(s.Buckets)), Sum: s.Duration.Seconds(),
		},
	}
	for i, class := range statusClasses {
		out.Requests[class] = uint64(s.Requests[i])
	}
	if s.Calls != nil {
		out.Calls = unsigned(s.Calls)
	}
	for i, n := range s.Buckets {
		out.Duration.Counts[i] = uint64(n)
	}
	return out
}

func http2Stats(s exchange.SessionStats) *admin.HTTP2Stats {
	return &admin.HTTP2Stats{
		Connections: uint64(s.Begun), Active: s.Active, Streams: uint64(s.Streams), ActiveStreams: s.ActiveStreams,
		Reset: unsigned(s.Endings), GoAways: unsigned(s.GoAways),
	}
}

// http3Stats returns the counters of an entrypoint, or nil if the entrypoint does not serve HTTP/3.
func http3Stats(v *topology.View, entrypoint string) *admin.HTTP3Stats {
	counters := v.HTTP3.Counters[entrypoint]
	if counters == nil {
		return nil
	}
	s := counters.Stats()
	return &admin.HTTP3Stats{
		Connections: uint64(s.Connections), Active: s.Active, FailedHandshakes: uint64(s.FailedHandshakes),
		Streams: uint64(s.Requests), ActiveStreams: s.ActiveRequests,
		BytesIn: uint64(s.BytesIn), BytesOut: uint64(s.BytesOut),
		PacketsSent: uint64(s.PacketsSent), PacketsLost: uint64(s.PacketsLost), GoAways: unsigned(s.GoAways),
	}
}

func compressionState(v *topology.View, name string) admin.Compression {
	s := v.HTTP.Compressions[name].Stats()
	return admin.Compression{
		Middleware: name, Responses: unsigned(s.Responses), Skipped: unsigned(s.Skipped),
		BytesIn: uint64(s.In), BytesOut: uint64(s.Out),
	}
}

// unsigned converts counters to the type that the admin API uses.
func unsigned[K ~string](counts map[K]int64) map[string]uint64 {
	out := make(map[string]uint64, len(counts))
	for name, n := range counts {
		out[string(name)] = uint64(n)
	}
	return out
}
