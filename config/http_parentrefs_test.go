package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestLayersOfRouters(t *testing.T) {
	const head = "entryPoints: { web: { address: \":80\" } }\nhttp:\n  services: { s: { loadBalancer: { servers: {} } } }\n  routers:\n"
	deep := "    l0: { rule: \"Path(`/`)\" }\n"
	for i := 1; i <= maxLayers; i++ {
		service := ""
		if i == maxLayers {
			service = ", service: s"
		}
		deep += fmt.Sprintf("    l%d: { rule: \"Path(`/`)\", parentRefs: l%d%s }\n", i, i-1, service)
	}
	wide := "    top: { rule: \"Path(`/`)\" }\n"
	above := "top"
	for layer := range maxLayers - 1 {
		var names []string
		service := ""
		if layer == maxLayers-2 {
			service = ", service: s"
		}
		for i := range 20 {
			names = append(names, fmt.Sprintf("w%d-%d", layer, i))
			wide += fmt.Sprintf("    %s: { rule: \"Path(`/`)\", parentRefs: [ %s ]%s }\n", names[i], above, service)
		}
		above = strings.Join(names, ", ")
	}
	for _, tt := range []struct{ name, routers, want string }{
		{"many ways", wide, "parentRefs: too many combinations with the routers above"},
		{"two layers", "    a: { rule: \"Path(`/`)\" }\n    b: { rule: \"Method(`GET`)\", parentRefs: [ a@file ], service: s }\n", ""},
		{"no service", "    a: { rule: \"Path(`/`)\" }\n", "http.routers.a.service: missing"},
		{"a service above", "    a: { rule: \"Path(`/`)\", service: s }\n    b: { rule: \"Path(`/`)\", parentRefs: [ a ], service: s }\n", "a.service: would never be used: this router is in the parentRefs of b"},
		{"an entrypoint below", "    a: { rule: \"Path(`/`)\" }\n    b: { rule: \"Path(`/`)\", parentRefs: [ a ], service: s, entryPoints: [ web ] }\n", "b.entryPoints: belongs to"},
		{"TLS below", "    a: { rule: \"Path(`/`)\" }\n    b: { rule: \"Path(`/`)\", parentRefs: [ a ], service: s, tls: {} }\n", "b.tls: belongs to"},
		{"nobody above", "    b: { rule: \"Path(`/`)\", parentRefs: [ a ], service: s }\n", "b.parentRefs[0]: no \"a\" in http.routers"},
		{"a ring", "    a: { rule: \"Path(`/`)\", parentRefs: [ b ] }\n    b: { rule: \"Path(`/`)\", parentRefs: [ a ] }\n", "reference cycle: a -> b -> a"},
		{"too deep", deep, fmt.Sprintf("more than %d layers", maxLayers)},
	} {
		cfg, err := Parse("x.yaml", []byte(head+tt.routers))
		if tt.want == "" {
			if err != nil || len(cfg.HTTP.Routers["a"].Below) != 1 || len(cfg.HTTP.Routers["b"].EntryPoints) != 0 {
				t.Errorf("%s: %v", tt.name, err)
			}
		} else if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %v, want %q", tt.name, err, tt.want)
		}
	}
}
