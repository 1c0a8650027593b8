package main

import (
	"fmt"
	"strings"
	"testing"
)

func TestCheckSuggestsOmittingIdleSeries(t *testing.T) {
	for _, tt := range []struct {
		services int // each with a router
		metrics  string
		want     bool
	}{
		{499, "", false},
		{500, "", true},
		{500, "metrics: { prometheus: {} }", true},
		{500, "metrics: { idleSeries: false }", false},
		{500, "metrics: { idleSeries: true }", false},
		{500, "metrics: { prometheus: { addRoutersLabels: false } }", false},
		{500, "metrics: { prometheus: { addServicesLabels: false } }", false},
	} {
		var routers, services strings.Builder
		for i := range tt.services {
			fmt.Fprintf(&routers, "    s%d: { rule: 'Path(`/%[1]d`)', service: s%[1]d }\n", i)
			fmt.Fprintf(&services, "    s%d: { loadBalancer: { servers: [ { url: 'http://192.0.2.1' } ] } }\n", i)
		}
		text := fmt.Sprintf("entryPoints: { web: { address: ':80' } }\nhttp:\n  routers:\n%s  services:\n%s%s",
			&routers, &services, tt.metrics)
		code, _, stderr := weir("check", writeFile(t, "weir.yaml", text))
		if code != 0 || strings.Contains(stderr, "hint: metrics.idleSeries") != tt.want {
			t.Errorf("%d services with %q: got exit code %d and %q, want 0 and hint = %t",
				tt.services, tt.metrics, code, stderr, tt.want)
		}
	}
}
