package server

import (
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// A reload keeps the state of an unchanged circuit breaker. Changes in a chain apply to its routers.
func TestReloadKeepsCircuitBreakers(t *testing.T) {
	a := serveHTTP(t, "a")
	text := strings.Replace(httpConfig("", "", weirtest.Refused(t)), "service: app }", "service: app, middlewares: [ all ] }", 1) + `    pages: { loadBalancer: { servers: [ { url: "http://` + a.addr + `" } ] } }
  middlewares:
    all: { chain: { middlewares: [ page, breaker ] } }
    page: { errors: { status: [ "503" ], service: pages, query: "/p", statusRewrites: { "503": 500 } } }
    breaker: { circuitBreaker: { expression: "NetworkErrorRatio() > 0.5", fallbackDuration: 1h } }
`
	r := start(t, text)
	conn := dial(t, r.addr("web"))
	want := func(when string, status int, body string) {
		t.Helper()
		if gotStatus, got := conn.get("/"); gotStatus != status || !strings.HasPrefix(got, body) {
			t.Errorf("%s: %d %q, want %d %q", when, gotStatus, got, status, body)
		}
	}
	want("the server is gone", 502, "Bad Gateway")
	want("the circuit is open", 500, "a")
	breaker := object(r.topology, "http", "middlewares", "breaker")
	r.mustReload(text + "    more: { compress: {} }\n")
	want("after a reload", 500, "a")
	r.mustReload(strings.Replace(text, `"/p", statusRewrites: { "503": 500 }`, `"/p"`, 1))
	want("with another middleware in the chain", 503, "a")
	if object(r.topology, "http", "middlewares", "breaker") != breaker {
		t.Error("the breaker is another one")
	}
	r.mustReload(strings.Replace(text, "fallbackDuration: 1h", "fallbackDuration: 2h", 1))
	want("with another breaker", 502, "Bad Gateway")
	r.mustReload(strings.Replace(text, "service: pages", "service: app", 1))
	want("with pages that are gone", 502, "Bad Gateway")
	want("with pages that are gone", 500, "Internal Server Error")
	if m := r.router("all", "http").Middlewares; strings.Join(m, " ") != "page breaker" {
		t.Errorf("the router is shown with %q", m)
	}
}
