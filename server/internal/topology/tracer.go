package topology

import (
	"log/slog"
	"maps"

	"github.com/weirlb/weir/internal/telemetry/otlp"
	"github.com/weirlb/weir/internal/telemetry/span"
	"github.com/weirlb/weir/server/internal/plan"
)

// tracer exports the spans of a topology.
type tracer struct {
	queue    *span.Queue
	exporter *otlp.Exporter // nil if tracing is off
	version  string         // weir's version
	host     string         // host name; empty if unknown
}

func (t *tracer) start(p plan.Exporter, log *slog.Logger) *otlp.Exporter {
	o := p.Options
	o.Version = t.version
	resource := map[string]string{"service.version": t.version}
	if t.host != "" {
		resource["host.name"] = t.host
	}
	maps.Copy(resource, o.Resource)
	o.Resource = resource
	o.TLS = plan.NewClientTLS(p.TLS)
	o.TLS.NextProtos = nil // net/http sets it
	return otlp.Start(o, t.queue, log)
}
