package plan

import (
	"cmp"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"

	"github.com/weirlb/weir/internal/telemetry/otlp"
)

// otelEnvironment applies the standard OTEL_ variables to the tracing keys that the configuration omits. As
// OpenTelemetry specifies, an invalid value causes a warning and is ignored.
type otelEnvironment struct {
	Written func(key string) bool              // reports whether the configuration has a key, such as tracing.sampleRate
	Warn    func(at, message, hint string)     // reports an ignored variable
	ReadPEM func(variable, file string) string // returns "" if the name is empty or the file is unusable
}

// Disabled reports whether the variables turn tracing off.
func (e otelEnvironment) Disabled() bool {
	return strings.EqualFold(os.Getenv("OTEL_SDK_DISABLED"), "true") || os.Getenv("OTEL_TRACES_EXPORTER") == "none" ||
		(os.Getenv("OTEL_TRACES_SAMPLER") == "always_off" && !e.Written("tracing.sampleRate"))
}

// Apply updates the exporter's options and the sample rate.
func (e otelEnvironment) Apply(o *otlp.Options, rate *float64) {
	e.addResource(o.Resource)
	e.addHeaders(o)
	if !e.Written("tracing.sampleRate") {
		e.setRate(rate)
	}
	if !e.Written("tracing.otlp.http.endpoint") && !e.Written("tracing.otlp.grpc.endpoint") {
		e.setProtocol(o)
		e.setEndpoint(o)
	}
}

// ignore warns about a variable. It omits the value, which may be secret.
func (e otelEnvironment) ignore(variable, want string) {
	e.Warn("tracing", "the environment variable "+variable+" is ignored", "set it to "+want)
}

// exporterVariable returns the name of an exporter's variable: the one for traces if it is set, or the general one.
func exporterVariable(setting string) string {
	if name := "OTEL_EXPORTER_OTLP_TRACES_" + setting; os.Getenv(name) != "" {
		return name
	}
	return "OTEL_EXPORTER_OTLP_" + setting
}

// pairs parses a variable such as a=1,b=2.
func (e otelEnvironment) pairs(variable string) map[string]string {
	all := make(map[string]string)
	for pair := range strings.SplitSeq(os.Getenv(variable), ",") {
		name, value, ok := strings.Cut(pair, "=")
		value, err := url.PathUnescape(strings.TrimSpace(value))
		name = strings.TrimSpace(name)
		switch {
		case name == "" && !ok:
		case name == "" || !ok || err != nil:
			e.ignore(variable, "name=value pairs with percent-encoded values, separated by commas")
			return nil
		default:
			all[name] = value
		}
	}
	return all
}

func (e otelEnvironment) addResource(resource map[string]string) {
	const service = "service.name"
	attributes := e.pairs("OTEL_RESOURCE_ATTRIBUTES")
	for name, value := range attributes {
		resource[name] = cmp.Or(resource[name], value)
	}
	if !e.Written("tracing.serviceName") {
		resource[service] = cmp.Or(os.Getenv("OTEL_SERVICE_NAME"), attributes[service], resource[service])
	}
}

func (e otelEnvironment) addHeaders(o *otlp.Options) {
	variable, all := exporterVariable("HEADERS"), make(map[string]string)
	for name, value := range e.pairs(variable) {
		if !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
			e.ignore(variable, "valid HTTP headers")
			return
		}
		all[http.CanonicalHeaderKey(name)] = value
	}
	if len(all) > 0 {
		for name, value := range o.Headers {
			all[http.CanonicalHeaderKey(name)] = value
		}
		o.Headers = all
	}
}

func (e otelEnvironment) setRate(rate *float64) {
	switch strings.TrimPrefix(os.Getenv("OTEL_TRACES_SAMPLER"), "parentbased_") {
	case "", "always_on":
	case "always_off":
		*rate = 0
	case "traceidratio":
		ratio, err := strconv.ParseFloat(cmp.Or(os.Getenv("OTEL_TRACES_SAMPLER_ARG"), "1"), 64)
		if err == nil && ratio >= 0 && ratio <= 1 {
			*rate = ratio
		} else {
			e.ignore("OTEL_TRACES_SAMPLER_ARG", "a number from 0 to 1")
		}
	default:
		e.ignore("OTEL_TRACES_SAMPLER", "always_on, always_off or traceidratio, optionally with the prefix parentbased_")
	}
}

func (e otelEnvironment) setProtocol(o *otlp.Options) {
	switch variable := exporterVariable("PROTOCOL"); os.Getenv(variable) {
	case "", "http/protobuf":
	case "grpc":
		if !o.GRPC {
			o.GRPC, o.URL = true, "https://localhost:4317"
		}
	default:
		e.ignore(variable, "grpc or http/protobuf")
	}
	if o.GRPC && strings.EqualFold(os.Getenv(exporterVariable("INSECURE")), "true") {
		o.URL = strings.Replace(o.URL, "https://", "http://", 1)
	}
}

func (e otelEnvironment) setEndpoint(o *otlp.Options) {
	variable := exporterVariable("ENDPOINT")
	address := os.Getenv(variable)
	if address == "" {
		return
	}
	scheme, _, _ := strings.Cut(o.URL, "://")
	if o.GRPC && !strings.Contains(address, "://") {
		address = scheme + "://" + address
	}
	switch u, err := url.Parse(address); {
	case err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" || u.User != nil:
		e.ignore(variable, "a URL without a user, such as http://collector:4318")
	case o.GRPC:
		o.URL = u.Scheme + "://" + u.Host
	case strings.Contains(variable, "_TRACES_"):
		o.URL = address
	default:
		o.URL = u.JoinPath("v1/traces").String()
	}
}

// TLS returns the CA certificates, the client certificate and its key as PEM text. Each may be empty.
func (e otelEnvironment) TLS() (ca, cert, key string) {
	read := func(setting string) string {
		variable := exporterVariable(setting)
		return e.ReadPEM(variable, os.Getenv(variable))
	}
	if cert, key = read("CLIENT_CERTIFICATE"), read("CLIENT_KEY"); cert == "" || key == "" {
		cert, key = "", ""
	}
	return read("CERTIFICATE"), cert, key
}
