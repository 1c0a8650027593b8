package config

import "strings"

// Tracing sends spans of requests to a collector.
type Tracing struct {
	ServiceName             string            `yaml:"serviceName" need:"true" secret:"no" doc:"Service name in traces."`
	SampleRate              Share             `yaml:"sampleRate" doc:"Fraction of requests to record, from 0 to 1. For requests with a traceparent header, the flag in it decides."`
	ResourceAttributes      map[string]string `yaml:"resourceAttributes" secret:"all" doc:"Resource attributes by name, such as deployment.environment.name."`
	CapturedRequestHeaders  []string          `yaml:"capturedRequestHeaders" secret:"no" doc:"Request headers to record in spans."`
	CapturedResponseHeaders []string          `yaml:"capturedResponseHeaders" secret:"no" doc:"Response headers to record in spans."`
	SafeQueryParams         []string          `yaml:"safeQueryParams" secret:"no" doc:"Query parameters whose values are recorded in spans; other values are replaced by REDACTED."`
	OTLP                    *OTLP             `yaml:"otlp" need:"true" doc:"The collector: exactly one of http and grpc."`
}

func (t *Tracing) setDefaults() { *t = Tracing{ServiceName: "weir", SampleRate: 1} }

func (t *Tracing) check(c *checker) {
	if t == nil {
		return
	}
	c.tokens("tracing.capturedRequestHeaders", t.CapturedRequestHeaders, "a header name")
	c.tokens("tracing.capturedResponseHeaders", t.CapturedResponseHeaders, "a header name")
	for _, key := range sortedKeys(t.ResourceAttributes) {
		if key == "service.name" {
			c.fail("tracing.resourceAttributes."+key, "duplicates serviceName", "use serviceName")
		}
	}
	o := t.OTLP
	if o == nil {
		return
	}
	c.oneOf("tracing.otlp", o, "only one collector is supported; it can forward spans")
	if h := o.HTTP; h != nil {
		c.webURL("tracing.otlp.http.endpoint", h.Endpoint)
		checkSentHeaders(c, "tracing.otlp.http.headers", h.Headers)
		if h.TLS != nil {
			c.clientTLS("tracing.otlp.http.tls", h.TLS.CA, h.TLS.Cert, h.TLS.Key)
			if strings.HasPrefix(h.Endpoint, "http://") {
				c.fail("tracing.otlp.http.tls", "the endpoint is not https", "write https:// or remove tls")
			}
		}
	}
	if g := o.GRPC; g != nil {
		c.hostPort("tracing.otlp.grpc.endpoint", g.Endpoint)
		checkSentHeaders(c, "tracing.otlp.grpc.headers", g.Headers)
		if g.TLS != nil {
			c.clientTLS("tracing.otlp.grpc.tls", g.TLS.CA, g.TLS.Cert, g.TLS.Key)
			if g.Insecure {
				c.fail("tracing.otlp.grpc.tls", "has no effect with insecure: true", "remove one of them")
			}
		}
	}
}

// OTLP is an OpenTelemetry collector: exactly one member is set.
type OTLP struct {
	HTTP *OTLPHTTP `yaml:"http" doc:"OTLP over HTTP, with protobuf."`
	GRPC *OTLPGRPC `yaml:"grpc" doc:"OTLP over gRPC."`
}

// OTLPHTTP is a collector for OTLP over HTTP.
type OTLPHTTP struct {
	Endpoint string            `yaml:"endpoint" need:"true" secret:"url" doc:"URL to post spans to; http or https."`
	Headers  map[string]string `yaml:"headers" secret:"all" doc:"Additional request headers, such as Authorization."`
	TLS      *OTLPTLS          `yaml:"tls" doc:"TLS settings for an https endpoint."`
}

func (o *OTLPHTTP) setDefaults() { o.Endpoint = "https://localhost:4318/v1/traces" }

// OTLPGRPC is a collector for OTLP over gRPC.
type OTLPGRPC struct {
	Endpoint string            `yaml:"endpoint" need:"true" secret:"url" doc:"host:port of the collector."`
	Insecure bool              `yaml:"insecure" doc:"Connect without TLS."`
	Headers  map[string]string `yaml:"headers" secret:"all" doc:"Additional metadata, such as authorization."`
	TLS      *OTLPTLS          `yaml:"tls" doc:"TLS settings."`
}

func (o *OTLPGRPC) setDefaults() { o.Endpoint = "localhost:4317" }

// OTLPTLS has the TLS settings for a collector.
type OTLPTLS struct {
	CA                 string `yaml:"ca" secret:"no" doc:"PEM file with the CA certificates that verify the collector, or their text; default: those of the system."`
	Cert               string `yaml:"cert" secret:"no" doc:"PEM file with the client certificate, or its text; requires key."`
	Key                string `yaml:"key" secret:"no" doc:"PEM file with the key of cert, or its text."`
	InsecureSkipVerify bool   `yaml:"insecureSkipVerify" doc:"Accept any certificate. For tests only."`
}

// TLSOf returns the TLS settings for the collector and their path; t is nil if there are none.
func (o *OTLP) TLSOf() (at string, t *OTLPTLS) {
	if o.GRPC != nil {
		return "tracing.otlp.grpc.tls", o.GRPC.TLS
	}
	return "tracing.otlp.http.tls", o.HTTP.TLS
}

// checkSentHeaders checks headers that are sent to a trace collector.
func checkSentHeaders(c *checker, at string, headers map[string]string) {
	for _, name := range sortedKeys(headers) {
		switch {
		case !isToken(name):
			c.failf(at+"."+name, "%q is not a header name", abbreviated(name))
		case strings.ContainsFunc(headers[name], func(r rune) bool { return r < ' ' || r == 0x7f }):
			c.fail(at+"."+name, "the value has a control character", "")
		}
	}
}
