package config

import (
	"slices"
	"strings"
	"testing"
)

func TestPathOverlaps(t *testing.T) {
	cfg, err := Parse("weir.yaml", []byte(strings.ReplaceAll(`
entryPoints: { web: { address: ":80" } }
http:
  routers:
    admin:  { rule: "Host('a') && PathPrefix('/admin')", service: app, middlewares: [office] }
    api:    { rule: "Host('a') && PathPrefix('/api')", service: app, middlewares: [strip] }
    inner:  { rule: "Host('a') && PathPrefix('/inner')", service: app, middlewares: [office, strip] }
    other:  { rule: "Host('a') && PathPrefix('/other')", service: other, middlewares: [strip] }
    all:    { rule: "Host('b') && PathPrefix('/')", service: app, middlewares: [office] }
    badges: { rule: "Host('b') && PathRegexp('^/[^/]+/badge$')", service: app }
    door:   { rule: "Host('b') && PathPrefix('/api')", service: app, middlewares: [strip] }
    open:   { rule: "Host('c') && PathRegexp('^/[^/]+/badge$')", service: app }
  middlewares:
    office: { ipAllowList: { sourceRange: [192.0.2.0/24] } }
    strip: { stripPrefix: { prefixes: [/api, /inner, /other] } }
  services:
    app: { loadBalancer: { servers: [ { url: "http://10.0.0.1" } ] } }
    other: { loadBalancer: { servers: [ { url: "http://10.0.0.2" } ] } }
`, "'", "`")))
	if err != nil {
		t.Fatal(err)
	}
	if got, want := cfg.PathOverlaps(), []PathOverlap{{"api", "admin", true}, {"badges", "all", false}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
