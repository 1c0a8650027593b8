package plan

import (
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
)

// accessLogFields compiles the selection of fields. f may be nil.
func accessLogFields(f *config.AccessLogFields) (out accesslog.Fields) {
	if f == nil {
		return out
	}
	out.DropOthers = strings.EqualFold(f.DefaultMode, "drop")
	out.DropQuery = f.QueryParameters != nil && strings.EqualFold(f.QueryParameters.DefaultMode, "drop")
	out.Keep = make(map[string]bool)
	for name, mode := range f.Names {
		if keep := strings.EqualFold(mode, "keep"); keep || strings.EqualFold(mode, "drop") {
			out.Keep[name] = keep
		}
	}
	return out
}

// observabilityOf compiles the observability of a router or an entrypoint. o may be nil.
func observabilityOf(o *config.Observability) exchange.Observability {
	if o == nil {
		return exchange.Observability{}
	}
	return exchange.Observability{AccessLog: switchOf(o.AccessLogs), Series: switchOf(o.Metrics)}
}

func switchOf(on *bool) exchange.Switch {
	switch {
	case on == nil:
		return 0
	case *on:
		return exchange.On
	}
	return exchange.Off
}

// seriesOf returns what to count for the metrics with Traefik's names, or nil if they are not exported.
func seriesOf(cfg *config.Config) *exchange.SeriesOptions {
	if !cfg.Metrics.HasTraefikNames() {
		return nil
	}
	p := cfg.Metrics.Prometheus
	o := &exchange.SeriesOptions{
		Entrypoints: p.AddEntryPointsLabels, Services: p.AddServicesLabels, Internals: cfg.Metrics.AddInternals,
		Routers: p.AddRoutersLabels && cfg.Written("metrics.prometheus.addRoutersLabels"), // off by default in Traefik
		Bounds:  []float64{0.1, 0.3, 1.2, 5},
	}
	if p.Buckets != nil && len(*p.Buckets) > 0 {
		o.Bounds = nil
		for _, d := range slices.Compact(slices.Sorted(slices.Values(*p.Buckets))) {
			o.Bounds = append(o.Bounds, float64(d)/float64(time.Second)) // Seconds rounds twice: 1.14 would not be 1.14
		}
	}
	return o
}
