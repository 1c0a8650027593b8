package plan

import (
	"fmt"
	"strings"
	"testing"
)

func TestOTELEnvironment(t *testing.T) {
	const all = "SERVICE_NAME=edge RESOURCE_ATTRIBUTES=zone=a%2Cb,service.name=x EXPORTER_OTLP_ENDPOINT=http://c:1/base/ " +
		"EXPORTER_OTLP_HEADERS=key=a+b%20c== TRACES_SAMPLER=parentbased_traceidratio TRACES_SAMPLER_ARG=0.5"
	for _, tt := range []struct{ name, env, tracing, want string }{
		{"defaults", all, "{}", "http://c:1/base/v1/traces false map[Key:a+b c==] map[service.name:edge zone:a,b] 0.5"},
		{"configured", all, "{ serviceName: own, sampleRate: 1, resourceAttributes: { zone: own }, otlp: { http: { endpoint: 'http://own/x', headers: { KEY: own } } } }",
			"http://own/x false map[Key:own] map[service.name:own zone:own] 1"},
		{"for traces", "EXPORTER_OTLP_ENDPOINT=http://c:1 EXPORTER_OTLP_TRACES_ENDPOINT=http://d:2/x", "{}", "http://d:2/x false map[] map[service.name:weir] 1"},
		{"gRPC", "EXPORTER_OTLP_PROTOCOL=grpc EXPORTER_OTLP_INSECURE=true EXPORTER_OTLP_ENDPOINT=c:1", "{}", "http://c:1 true map[] map[service.name:weir] 1"},
		{"invalid", "RESOURCE_ATTRIBUTES=a EXPORTER_OTLP_HEADERS=a=%0A EXPORTER_OTLP_ENDPOINT=c:1 TRACES_SAMPLER=traceidratio TRACES_SAMPLER_ARG=NaN", "{}",
			"https://localhost:4318/v1/traces false map[] map[service.name:weir] 1"},
		{"disabled", "SDK_DISABLED=TRUE", "{}", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for variable := range strings.FieldsSeq(tt.env) {
				name, value, _ := strings.Cut(variable, "=")
				t.Setenv("OTEL_"+name, value)
			}
			var got string
			if p := mustCompile(t, "tracing: "+tt.tracing).Tracing; p != nil {
				o := p.Exporter.Options
				got = fmt.Sprint(o.URL, " ", o.GRPC, o.Headers, o.Resource, p.Requests.Rate)
			}
			if got != tt.want {
				t.Errorf("got  %s\nwant %s", got, tt.want)
			}
		})
	}
}
