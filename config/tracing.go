package config

import "strings"

// Tracing sends spans of requests to a collector.
type Tracing struct {
	ServiceName             string            `yaml:"serviceName" need:"true" secret:"no" doc:"Service name that weir reports in traces."`
	SampleRate              Share             `yaml:"sampleRate" doc:"Fraction of the requests to trace, from 0 to 1. For a request with a traceparent header, the header's sampled flag decides instead."`
	ResourceAttributes      map[string]string `yaml:"resourceAttributes" secret:"all" doc:"OpenTelemetry resource attributes by name, such as deployment.environment.name."`
	CapturedRequestHeaders  []string          `yaml:"capturedRequestHeaders" secret:"no" doc:"Request headers to record in spans."`
	CapturedResponseHeaders []string          `yaml:"capturedResponseHeaders" secret:"no" doc:"Response headers to record in spans."`
	SafeQueryParams         []string          `yaml:"safeQueryParams" secret:"no" doc:"Query parameters whose values are recorded in spans. Other values are replaced with REDACTED."`
	OTLP                    *OTLP             `yaml:"otlp" need:"true" doc:"OpenTelemetry collector that receives the spans. Set exactly one of http and grpc."`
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
	HTTP *OTLPHTTP `yaml:"http" doc:"Exports spans with OTLP over HTTP, encoded as protobuf."`
	GRPC *OTLPGRPC `yaml:"grpc" doc:"Exports spans with OTLP over gRPC."`
}

// OTLPHTTP is a collector for OTLP over HTTP.
type OTLPHTTP struct {
	Endpoint string            `yaml:"endpoint" need:"true" secret:"url" doc:"http or https URL to which weir posts the spans."`
	Headers  map[string]string `yaml:"headers" secret:"all" doc:"Additional request headers, such as Authorization."`
	TLS      *OTLPTLS          `yaml:"tls" doc:"TLS settings for an https endpoint."`
}

func (o *OTLPHTTP) setDefaults() { o.Endpoint = "https://localhost:4318/v1/traces" }

// OTLPGRPC is a collector for OTLP over gRPC.
type OTLPGRPC struct {
	Endpoint string            `yaml:"endpoint" need:"true" secret:"url" doc:"Address of the collector, as host:port."`
	Insecure bool              `yaml:"insecure" doc:"Connects to the collector without TLS."`
	Headers  map[string]string `yaml:"headers" secret:"all" doc:"Additional gRPC metadata, such as authorization."`
	TLS      *OTLPTLS          `yaml:"tls" doc:"TLS settings for the connection to the collector."`
}

func (o *OTLPGRPC) setDefaults() { o.Endpoint = "localhost:4317" }

// OTLPTLS has the TLS settings for a collector.
type OTLPTLS struct {
	CA                 string `yaml:"ca" secret:"no" doc:"CA certificates that verify the server's certificate, as a PEM file or PEM text. Default: the system's CA certificates."`
	Cert               string `yaml:"cert" secret:"no" doc:"Client certificate for mTLS, as a PEM file or PEM text. Requires key."`
	Key                string `yaml:"key" secret:"no" doc:"Private key of the client certificate, as a PEM file or PEM text."`
	InsecureSkipVerify bool   `yaml:"insecureSkipVerify" doc:"Disables verification of the server's certificate. Use it only for tests."`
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
