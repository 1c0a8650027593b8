package main

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestStatusBeginsWithProblems(t *testing.T) {
	now := time.Now()
	days := func(n int) time.Time { return now.AddDate(0, 0, n) }
	traffic := &admin.TrafficReport{
		Services: []admin.ServiceTraffic{
			{Service: "search", Protocol: "http", State: "held", Reason: "by ada until 14:00"},
			{Service: "new", Protocol: "tcp", State: "unheard-of", Reason: "line\nbreak\x1b"},
			{Service: "shop", Protocol: "http", State: "down", Reason: "no server is usable"},
			{Service: "blog", State: "degraded"}, {Service: "fine", State: "ok"},
		},
		Backends: []admin.BackendTraffic{
			{Service: "shop", Address: "10.0.0.1:80", State: "down", Reason: "refused"},
			{Service: "blog", Address: "10.0.0.2:80", State: "draining"}, {Service: "fine", State: "unknown"},
		},
	}
	address := serveOptions(t, admin.Options{
		Weir: fixedState{admin.State{
			Reloads: admin.Reloads{Last: admin.LastReload{At: now, Error: "typo"}}, Connections: admin.Connections{Active: 8, Max: 10},
			Memory: admin.Memory{Limit: 256 << 20, Used: 120 << 20, Room: 128 << 20, Level: "drop-stalled", Step: 3},
		}},
		Live: admin.Live{Traffic: func() *admin.TrafficReport { return traffic }, Clients: func() []admin.ClientTraffic { return nil }},
		Certificates: func() []admin.Certificate {
			return []admin.Certificate{
				{Names: []string{"a.test"}, Error: "not a directory"}, {Names: []string{"b.test"}},
				{Names: []string{"c.test"}, NotBefore: days(-87), NotAfter: days(3)},
				{Names: []string{"short-lived.test"}, NotBefore: days(-3), NotAfter: days(3)},
			}
		},
	})
	code, stdout, stderr := weir("status", "--admin", address)
	want := `Problems:
  failed    reload: the previous configuration stays active: typo
  warning   memory: overload level drop-stalled: 120 MiB of 128 MiB for traffic
  warning   client connections: 8 of at most 10 are in use
  failed    certificate a.test: not a directory
  expiring  certificate c.test: valid until ` + days(3).UTC().Format(time.RFC3339) + `
  unheard-of  service new (tcp): line; break�
  down      service shop (http): no server is usable
  down      server 10.0.0.1:80 of shop: refused
Notices:
  pending   certificate b.test: not issued yet
  held      service search (http): by ada until 14:00
  draining  server 10.0.0.2:80 of blog`
	got, summary, _ := strings.Cut(stdout, "\n\n")
	if diff := cmp.Diff(want, got); diff != "" || code != exitOK || !strings.HasPrefix(summary, "version") {
		t.Errorf("exit code %d, %s-want +got:\n%s", code, stderr, diff)
	}
	var report statusReport
	_, stdout, _ = weir("status", "--admin", address, "--json")
	if err := json.Unmarshal([]byte(stdout), &report); err != nil || len(report.Problems) != 8 || len(report.Notices) != 3 || !report.Ready {
		t.Errorf("%v: %s", err, stdout)
	}
	normal := admin.State{Memory: admin.Memory{Limit: 256 << 20, Level: "normal"}}
	if _, stdout, _ := weir("status", "--admin", serveAdmin(t, normal)); !strings.HasPrefix(stdout, "No problems.\n\nversion") {
		t.Error(stdout)
	}
}

// TestNamesAndFilters runs commands in sequence against a real weir.
func TestNamesAndFilters(t *testing.T) {
	w := weirtest.Weir(t, `
entryPoints: { web: { address: "127.0.0.1:0" } }
http:
  routers:
    shop: { rule: "Path(`+"`/a`"+`)", service: shop, middlewares: [ both ] }
    blog: { rule: "Path(`+"`/b`"+`)", service: blog }
  middlewares: { both: { chain: { middlewares: [ gzip ] } }, gzip: { compress: {} }, spare: { compress: {} } }
  services:
    shop: { loadBalancer: { servers: [ { url: "http://127.0.0.1:1" }, { url: "http://127.0.0.1:2" } ] } }
    blog: { loadBalancer: { servers: [ { url: "http://127.0.0.1:1" } ] } }
`)
	for _, tt := range []struct {
		line        string
		code        int
		want, lacks string
	}{
		{"drain 127.0.0.1:1", exitOK, "of blog (acked 1/1) drained 127.0.0.1:1 of shop", ""},
		{"overrides --service blog", exitOK, "blog http 127.0.0.1:1 drained", "shop"},
		{"events --server 127.0.0.1:1 --service blog", exitOK, "order blog 127.0.0.1:1", "shop"},
		{"events --backend 127.0.0.1:2", exitOK, "EVENT", "127.0.0.1:1"},
		{"undrain 127.0.0.1:1", exitOK, "of blog (acked 1/1) undrained 127.0.0.1:1 of shop", ""},
		{"hold shop --for 1m", exitOK, "holding shop for up to 1m0s", ""},
		{"overrides", exitOK, "shop http all held", "drained"},
		{"overrides -o json", exitOK, `"until"`, ""},
		{"orders", exitOK, "shop http all held", ""},
		{"orders -o json", exitOK, "[]", "shop"},
		{"release shop -o json", exitOK, `"service": "shop"`, ""},
		{"reload -o json", exitOK, `"generation": 2`, ""},
		{"servers --server 127.0.0.1:2", exitOK, "shop http 127.0.0.1:2", "127.0.0.1:1"},
		{"routers --service blog --entrypoint web", exitOK, "/b", "shop"},
		{"services --service blog", exitOK, "blog http", "shop"},
		{"middlewares", exitOK, "both http chain shop gzip http compress shop spare http compress -", ""},
		{"middlewares --protocol tcp -o json", exitOK, "[]", ""},
		{"servers --service shpo", exitFailure, `unknown service "shpo" (did you mean "shop"?)`, ""},
		{"errors --service cart", exitFailure, `unknown service "cart" (see weir services)`, ""},
		{"connections --service blgo", exitFailure, `did you mean "blog"?`, ""},
		{"routers --entrypoint wbe", exitFailure, `did you mean "web"?`, ""},
		{"overrides --server 127.0.0.1", exitFailure, `did you mean "127.0.0.1:1"?`, ""},
		{"services --protocol quic", exitFailure, `unknown protocol "quic"`, ""},
		{"drain shpo", exitFailure, `did you mean "shop"?`, ""},
		{"hold blgo", exitFailure, `did you mean "blog"?`, ""},
		{"backends --service shpo", exitOK, "BACKEND", ""},
		{"conns --service shpo", exitOK, "BACKEND", ""},
	} {
		code, stdout, stderr := weir(append(strings.Fields(tt.line), "--admin", w.Admin)...)
		words := strings.Join(strings.Fields(stdout+stderr), " ")
		if code != tt.code || !strings.Contains(words, tt.want) || tt.lacks != "" && strings.Contains(words, tt.lacks) {
			t.Errorf("weir %s: exit code %d\n%s%s", tt.line, code, stdout, stderr)
		}
	}
}
