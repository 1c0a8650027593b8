package plan

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/telemetry/otlp"
	"github.com/weirlb/weir/l7/exchange"
)

func accessLogOf(cfg *config.Config) accesslog.Options {
	a := cfg.AccessLog
	if a == nil {
		return accesslog.Options{}
	}
	o := accesslog.Options{Format: accesslog.JSON, Path: a.Path, Filter: accesslog.Filter{OmitOwn: !a.AddInternals}}
	o.Traefik, o.Generic, o.Fields = cfg.LogsLikeTraefik(), a.Format == "genericCLF", accessLogFields(a.Fields)
	o.Filter.OmitEmpty = a.SkipEmpty
	switch a.Format {
	case "json":
	case "haproxy":
		o.Format, o.Traefik = accesslog.HAProxy, false
	default:
		o.Format = accesslog.Common
	}
	if s := a.Syslog; s != nil {
		o.Syslog = accesslog.Syslog{
			Network: s.Protocol, Address: s.Address, Facility: accesslog.Facility(s.Facility), Tag: s.Tag,
		}
		if path, isUnix := strings.CutPrefix(s.Address, "unix:"); isUnix {
			o.Syslog.Network, o.Syslog.Address = "unixgram", path
		}
	}
	if f := a.Filters; f != nil {
		o.Filter.Retries, o.Filter.MinDuration = f.RetryAttempts, time.Duration(f.MinDuration)
		for _, r := range f.StatusCodes {
			o.Filter.Statuses.Add(r.First, r.Last)
		}
	}
	if a.Fields != nil && a.Fields.Headers != nil {
		h := a.Fields.Headers
		o.Headers = accesslog.Headers{Default: headerModes[h.DefaultMode], Names: map[string]accesslog.HeaderMode{}}
		for name, mode := range h.Names {
			o.Headers.Names[name] = headerModes[mode]
		}
	}
	return o
}

var headerModes = map[string]accesslog.HeaderMode{
	"drop": accesslog.DropHeader, "keep": accesslog.KeepHeader, "redact": accesslog.RedactHeader,
}

// Tracing says which requests to trace and where to export the spans.
type Tracing struct {
	Requests exchange.TracingOptions
	Exporter Exporter
}

// Exporter is an OTLP exporter.
type Exporter struct {
	Options otlp.Options // without TLS
	TLS     *ClientTLS
}

// tracing compiles the tracing section. It returns nil if there is none.
func (c *compiler) tracing() *Tracing {
	t, env := c.cfg.Tracing, otelEnvironment{Written: c.cfg.Written, Warn: c.warn}
	env.ReadPEM = func(variable, file string) string { return c.environmentPEM("tracing", variable, file) }
	if t == nil || env.Disabled() {
		return nil
	}
	if !otlp.Included {
		c.fail("tracing", "this binary was built without tracing",
			"remove the section, or use a binary built without the tag notracing")
		return nil
	}
	p := &Tracing{Requests: exchange.TracingOptions{
		Rate: float64(t.SampleRate), SafeQuery: slices.Clone(t.SafeQueryParams),
		RequestHeaders:  slices.Clone(t.CapturedRequestHeaders),
		ResponseHeaders: slices.Clone(t.CapturedResponseHeaders),
	}}
	o := &p.Exporter.Options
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
	env.Apply(o, &p.Requests.Rate)
	at, tls := t.OTLP.TLSOf()
	if tls == nil {
		tls = new(config.OTLPTLS)
		tls.CA, tls.Cert, tls.Key = env.TLS()
	}
	p.Exporter.TLS = c.calloutTLS(at, tls.CA, tls.Cert, tls.Key, tls.InsecureSkipVerify)
	return p
}
