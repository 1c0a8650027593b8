package plan

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/telemetry/otlp"
	"github.com/weirlb/weir/l7/exchange"
)

func accessLogOf(a *config.AccessLog) accesslog.Options {
	if a == nil {
		return accesslog.Options{}
	}
	o := accesslog.Options{Format: accesslog.JSON, Path: a.Path, Syslog: syslogOf(a.Syslog), Filter: filterOf(a.Filters)}
	o.Filter.OmitOwn = !a.AddInternals
	if a.Format == "common" {
		o.Format = accesslog.Common
	}
	if a.Fields != nil && a.Fields.Headers != nil {
		h := a.Fields.Headers
		o.Headers = accesslog.Headers{Default: headerModes[h.DefaultMode], Names: make(map[string]accesslog.HeaderMode, len(h.Names))}
		for name, mode := range h.Names {
			o.Headers.Names[name] = headerModes[mode]
		}
	}
	return o
}

var headerModes = map[string]accesslog.HeaderMode{
	"drop": accesslog.DropHeader, "keep": accesslog.KeepHeader, "redact": accesslog.RedactHeader,
}

func syslogOf(s *config.Syslog) accesslog.Syslog {
	if s == nil {
		return accesslog.Syslog{}
	}
	to := accesslog.Syslog{Network: s.Protocol, Address: s.Address, Facility: accesslog.Facility(s.Facility), Tag: s.Tag}
	if path, isUnix := strings.CutPrefix(s.Address, "unix:"); isUnix {
		to.Network, to.Address = "unixgram", path
	}
	return to
}

func filterOf(f *config.AccessLogFilters) accesslog.Filter {
	if f == nil {
		return accesslog.Filter{}
	}
	out := accesslog.Filter{Retries: f.RetryAttempts, MinDuration: time.Duration(f.MinDuration)}
	for _, r := range f.StatusCodes {
		out.Statuses.Add(r.First, r.Last)
	}
	return out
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

// tracing plans the section tracing, nil if there is none.
func (c *compiler) tracing() *Tracing {
	t := c.cfg.Tracing
	if t == nil {
		return nil
	}
	if !otlp.Included {
		c.fail("tracing", "this binary was built without tracing", "remove the section, or use a binary built without the tag notracing")
		return nil
	}
	p := &Tracing{Requests: exchange.TracingOptions{
		Rate: float64(t.SampleRate), SafeQuery: slices.Clone(t.SafeQueryParams),
		RequestHeaders: slices.Clone(t.CapturedRequestHeaders), ResponseHeaders: slices.Clone(t.CapturedResponseHeaders),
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
	at, tls := t.OTLP.TLSOf()
	tls = cmp.Or(tls, new(config.OTLPTLS))
	p.Exporter.TLS = c.calloutTLS(at, tls.CA, tls.Cert, tls.Key, tls.InsecureSkipVerify)
	return p
}
