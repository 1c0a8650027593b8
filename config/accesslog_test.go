package config

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestAccessLogLanguage(t *testing.T) {
	// The same in the forms in which Traefik's users write it.
	for _, text := range []string{
		`{ format: json, filters: { statusCodes: [404, "500-599"], retryAttempts: true, minDuration: 10ms }, fields: { headers: { defaultMode: drop, names: { User-Agent: keep, Authorization: REDACT } } } }`,
		`{ format: json, filters: { statusCodes: "404,500-599", retryAttempts: true, minDuration: 10ms }, fields: { headers: { names: { User-Agent: Keep, Authorization: redact } } } }`,
	} {
		cfg := mustParse(t, "weir.yaml", "accessLog: "+text)
		a := cfg.AccessLog
		if diff := cmp.Diff([]StatusRange{{404, 404}, {500, 599}}, a.Filters.StatusCodes); diff != "" {
			t.Errorf("statusCodes (-want +got):\n%s", diff)
		}
		if !a.Filters.RetryAttempts || a.Filters.MinDuration.String() != "10ms" {
			t.Errorf("filters are %+v", a.Filters)
		}
		if diff := cmp.Diff(map[string]string{"User-Agent": "keep", "Authorization": "redact"}, a.Fields.Headers.Names); diff != "" {
			t.Errorf("headers (-want +got):\n%s", diff)
		}
	}
}

func TestAccessLogProblems(t *testing.T) {
	for _, tt := range []struct{ name, text, problem string }{
		{"syslog", "syslog: {}", ""},
		{"syslog elsewhere", `syslog: { address: "logs.internal:514", protocol: tcp, facility: local7, tag: lb }`, ""},
		{"syslog and a file", "syslog: {}, path: /a.log", "accessLog.syslog: and path are mutually exclusive"},
		{"no port", "syslog: { address: logs.internal }", "neither host:port nor unix:/path"},
		{"a relative socket", `syslog: { address: "unix:log" }`, "not absolute"},
		{"a tag with a space", `syslog: { tag: "a b" }`, "accessLog.syslog.tag"},
		{"an unknown facility", "syslog: { facility: mail }", "unknown value"},
		{"an unknown mode", "fields: { headers: { names: { Cookie: hide } } }", `accessLog.fields.headers.names.Cookie: unknown value "hide"`},
		{"a status that is none", "filters: { statusCodes: [5xx] }", "accessLog.filters.statusCodes"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, err := Parse("weir.yaml", []byte("accessLog: { "+tt.text+" }"))
			if (tt.problem == "" && err != nil) || (tt.problem != "" && (err == nil || !strings.Contains(err.Error(), tt.problem))) {
				t.Errorf("got %v, want %q", err, tt.problem)
			}
		})
	}
}

func TestAccessLogLikeTraefik(t *testing.T) {
	for document, want := range map[string]AccessLog{
		"accessLog: {}\n": {Path: "stdout", Format: "json", AddInternals: true},
		"accessLog: {}\nproviders: { docker: {} }\n":               {Path: "stdout", Format: "common"},
		"accessLog: { format: json }\nproviders: { docker: {} }\n": {Path: "stdout", Format: "json"},
	} {
		cfg, err := Load(write(t, t.TempDir(), "x.yaml", document))
		if err != nil {
			t.Fatal(err)
		}
		if *cfg.AccessLog != want {
			t.Errorf("%s%+v", document, *cfg.AccessLog)
		}
	}
}
