package server

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/telemetry/otlp"
	"github.com/weirlb/weir/internal/telemetry/span"
	"github.com/weirlb/weir/l7/exchange"
)

// tracingPlan says which requests to trace and where to export the spans.
type tracingPlan struct {
	requests exchange.TracingOptions
	exporter exporterPlan
}

// exporterPlan is an OTLP exporter.
type exporterPlan struct {
	options otlp.Options // without TLS
	tls     *clientTLSPlan
}

// tracing plans the section tracing, nil if there is none.
func (c *compiler) tracing() *tracingPlan {
	t := c.cfg.Tracing
	if t == nil {
		return nil
	}
	if !otlp.Included {
		c.fail("tracing", "this binary was built without tracing", "remove the section, or use a binary built without the tag notracing")
		return nil
	}
	p := &tracingPlan{requests: exchange.TracingOptions{
		Rate: float64(t.SampleRate), SafeQuery: slices.Clone(t.SafeQueryParams),
		RequestHeaders: slices.Clone(t.CapturedRequestHeaders), ResponseHeaders: slices.Clone(t.CapturedResponseHeaders),
	}}
	o := &p.exporter.options
	o.Resource = map[string]string{"service.name": t.ServiceName}
	maps.Copy(o.Resource, t.ResourceAttributes)
	if g := t.OTLP.GRPC; g != nil {
		o.GRPC, o.Headers, o.URL = true, maps.Clone(g.Headers), "https://"+g.Endpoint
		if g.Insecure {
			o.URL = "http://" + g.Endpoint
		}
	} else {
		o.Headers, o.URL = maps.Clone(t.OTLP.HTTP.Headers), t.OTLP.HTTP.Endpoint
	}
	at, tls := t.OTLP.TLSOf()
	tls = cmp.Or(tls, new(config.OTLPTLS))
	p.exporter.tls = c.calloutTLS(at, tls.CA, tls.Cert, tls.Key, tls.InsecureSkipVerify)
	return p
}

// tracer exports the spans of a topology.
type tracer struct {
	queue    *span.Queue
	exporter *otlp.Exporter // nil = tracing is off
	version  string         // of weir
	host     string         // host name; empty = unknown
}

// setTracing applies the planned tracing. The exporter is replaced only if its plan has changed.
func (a *applier) setTracing() {
	old, now := a.plan.tracing, a.to.tracing
	t := &a.tracer
	switch {
	case now == nil:
		a.http.server.SetTracing(nil)
		t.exporter.Finish()
		t.exporter = nil
		return
	case old == nil:
		t.exporter = t.start(now.exporter, a.log)
	case !same(old.exporter, now.exporter):
		before := t.exporter
		t.exporter = t.start(now.exporter, a.log)
		before.Retire()
	}
	a.http.server.SetTracing(exchange.NewTracing(now.requests))
}

func (t *tracer) start(p exporterPlan, log *slog.Logger) *otlp.Exporter {
	o := p.options
	o.Version = t.version
	resource := map[string]string{"service.version": t.version}
	if t.host != "" {
		resource["host.name"] = t.host
	}
	maps.Copy(resource, o.Resource)
	o.Resource = resource
	o.TLS = newClientTLS(p.tls)
	o.TLS.NextProtos = nil // net/http sets it
	return otlp.Start(o, t.queue, log)
}
