package topology

import (
	"log/slog"
	"maps"

	"github.com/weirlb/weir/internal/telemetry/otlp"
	"github.com/weirlb/weir/internal/telemetry/span"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
)

// tracer exports the spans of a topology.
type tracer struct {
	queue    *span.Queue
	exporter *otlp.Exporter // nil if tracing is off
	version  string         // weir's version
	host     string         // host name; empty if unknown
}

// setTracing applies the planned tracing. The exporter is replaced only if its plan has changed.
func (a *applier) setTracing() {
	old, want := a.t.plan.Tracing, a.to.Tracing
	t := &a.t.tracer
	switch {
	case want == nil:
		a.t.http.server.SetTracing(nil)
		t.exporter.Finish()
		t.exporter = nil
		return
	case old == nil:
		t.exporter = t.start(want.Exporter, a.t.log)
	case !control.Same(old.Exporter, want.Exporter):
		before := t.exporter
		t.exporter = t.start(want.Exporter, a.t.log)
		before.Retire()
	}
	a.t.http.server.SetTracing(exchange.NewTracing(want.Requests))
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
