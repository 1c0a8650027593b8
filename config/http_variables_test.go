package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestFutileConditions(t *testing.T) {
	const never, unset, valid = "can never match", "no rule gives", "<nil>"
	for condition, want := range map[string]string{
		`"{path}", prefix: admin`:          never,
		`"{path}", prefix: /admin/*`:       never,
		`"{path}", regex: ^admin`:          never,
		`"{path}", regex: "^a|/b"`:         valid,
		`"{path}", equals: [ "/a?b" ]`:     never,
		`"{path}", equals: [ /, "{1}" ]`:   unset,
		`"{method}", equals: [ get ]`:      never,
		`"{host}", equals: [ A.test ]`:     never,
		`"{host}", prefix: www.`:           valid,
		`"{clientIP}", equals: 10.0.0.0/8`: never,
		`"{clientIP}", equals: "::1"`:      valid,
		`"{status}", equals: "200"`:        never,
		`"{var.apikey}"`:                   unset,
		`"{var.blank}"`:                    unset,
		`"{var.apiKey}"`:                   valid,
	} {
		cfg, err := Parse("x.yaml", []byte(`http: { middlewares: {
  first: { rules: { request: [ { set: { apiKey: a, blank: "" } } ] } },
  second: { rules: { request: [ { status: 403, when: [ { value: `+condition+` } ] } ] } } } }`))
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", condition, err, want)
		}
		if shared := strings.Contains(condition, "var."); err == nil && cfg.RoutersInteract("http") != shared {
			t.Errorf("%s: RoutersInteract is %t, want %t", condition, !shared, shared)
		}
	}
}

func TestVariableFromProvider(t *testing.T) {
	files := mustParse(t, "x.yaml", `
providers: { docker: {} }
http:
  routers: { own: { rule: 'Path("/a")', service: noop@internal, middlewares: [ set@docker, test ] } }
  middlewares:
    test: &test { rules: { request: [ { status: 403, when: [ { value: "{var.a}" } ] } ] } }
    shared: *test`)
	rules := map[string]any{"request": []any{map[string]any{"set": map[string]any{"a": "b"}}}}
	for middlewares, want := range map[string]bool{"set@docker,shared@file": false, "shared@file": true} {
		router := map[string]any{"rule": "Path(`/b`)", "service": "noop@internal", "middlewares": middlewares}
		cfg, refused := files.With([]Provided{
			{Path: "http.middlewares.set@docker", Value: map[string]any{"rules": rules}},
			{Path: "http.routers.r@docker", Value: router},
		})
		if got := cfg.HTTP.Routers["r@docker"]; got == nil || got.Blocks() != want {
			t.Errorf("%s: got %+v, %v; want it blocked: %t", middlewares, got, refused, want)
		}
	}
}
