package main

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/weirlb/weir/admin"
)

func TestExplain(t *testing.T) {
	explain := func(q admin.Question) ([]admin.Explanation, error) {
		e := admin.Explanation{Entrypoint: q.Entrypoint, Host: q.URL.Host, Path: q.URL.Path, Verdicts: []admin.Verdict{
			{Router: "shop", Rule: "Path(`/`)"}, {Router: "api", Finding: fmt.Sprint(q.Method, q.Header, q.Client)},
		}}
		if q.URL.Host == "shop.test" {
			e.Router, e.Why, e.Middlewares = "shop", "no other router matches", []string{"auth", "zip"}
			e.Services = []admin.ExplainedService{{Name: "app", Kind: "loadBalancer", State: "degraded", Servers: []admin.ExplainedServer{
				{Address: "10.0.0.1:80", State: "up", Health: "unknown"}, {Address: "10.0.0.2:80", State: "down", Reason: "\x1b[2J"},
			}}}
		}
		return []admin.Explanation{e}, nil
	}
	endpoint := httptest.NewServer(admin.New(admin.Options{
		Weir: fixedState{}, Explain: explain, ExplainAddress: func(string) []admin.ExplainedAddress { return nil },
	}).Handler())
	defer endpoint.Close()
	run := func(line string) (int, string, string) {
		return weir(append(strings.Fields("explain "+line), "--admin", endpoint.Listener.Addr().String())...)
	}
	const want = `entrypoint   web
request      host "shop.test", path "/"
router       shop: Path(` + "`/`" + `) (no other router matches)
middlewares  auth, zip
service      app (loadBalancer): degraded
  server     10.0.0.1:80: no health check
  server     10.0.0.2:80: down: ` + "\ufffd" + `[2J
other router api (priority 0) POSTmap[A:[b]] 192.0.2.1
`
	if code, out, stderr := run("http://shop.test --method post --header a:b --client 192.0.2.1 --entrypoint web"); code != exitOK || out != want {
		t.Errorf("exit code %d, %s\n%s", code, stderr, out)
	}
	if code, out, _ := run("http://other.test/ -o json"); code != exitFailure || !strings.Contains(out, `"host": "other.test"`) {
		t.Errorf("no router: exit code %d\n%s", code, out)
	}
	if code, _, stderr := run("shop.test"); code != exitUsage || !strings.Contains(stderr, "not an http, https, tcp") {
		t.Errorf("no URL: exit code %d, %s", code, stderr)
	}
}

func TestExplainAddress(t *testing.T) {
	explain := func(name string) []admin.ExplainedAddress {
		if name != "db2" {
			return nil
		}
		return []admin.ExplainedAddress{{
			Kind: "server", Address: "10.0.0.2:5432", Name: name, Service: "orders", Protocol: "tcp", State: "down",
			Reason: "\x1b[2J", Evidence: []string{"a", "b"}, Change: "c",
		}}
	}
	endpoint := httptest.NewServer(admin.New(admin.Options{Weir: fixedState{}, ExplainAddress: explain}).Handler())
	defer endpoint.Close()
	const want = "server       10.0.0.2:5432 (db2)\nservice      orders (tcp)\nstate        down: \ufffd[2J\n" +
		"evidence     a\nevidence     b\nchange       c\n"
	if code, out, stderr := weir("explain", "db2", "--admin", endpoint.Listener.Addr().String()); code != exitOK || out != want {
		t.Errorf("exit code %d, %s\n%s", code, stderr, out)
	}
	if code, _, stderr := weir("explain", "db9", "--admin", endpoint.Listener.Addr().String()); code != exitUsage {
		t.Errorf("unknown name: exit code %d, %s", code, stderr)
	}
}

func TestExplainEvaluatesAllowLists(t *testing.T) {
	address := serve(t, `entryPoints: { db: { address: "127.0.0.1:0" } }
tcp:
  routers: { db: { rule: "HostSNI(`+"`*`"+`)", service: db, middlewares: [office, few] } }
  middlewares: { office: { ipAllowList: { sourceRange: [192.0.2.0/24] } }, few: { inFlightConn: { amount: 1 } } }
  services: { db: { loadBalancer: { servers: [ { address: "127.0.0.1:1" } ] } } }
`)
	for _, tt := range []struct{ flag, want, unwanted string }{
		{"--client=198.51.100.1", "198.51.100.1 is rejected by the list office", "127.0.0.1:1"},
		{"--client=192.0.2.1", "unevaluated  few:", "refused"},
		{"--entrypoint=db", "name another client with --client\nservice", "unevaluated"},
	} {
		code, out, stderr := weir("explain", "tcp://db.test", tt.flag, "--admin", address)
		if code != exitOK || !strings.Contains(out, tt.want) || strings.Contains(out, tt.unwanted) {
			t.Errorf("%s: exit code %d, %s\n%s", tt.flag, code, stderr, out)
		}
	}
}

func TestExplainNamesCommandsForClientsAndNodes(t *testing.T) {
	address := serveOptions(t, admin.Options{
		Weir:           fixedState{admin.State{Cluster: &admin.Cluster{Members: []admin.Member{{Name: "lb1"}}}}},
		ExplainAddress: func(string) []admin.ExplainedAddress { return nil },
	})
	for name, want := range map[string]string{"lb1": "weir cluster nodes", "192.0.2.1": "--client 192.0.2.1"} {
		if code, _, stderr := weir("explain", name, "--admin", address); code != exitUsage || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit code %d, %s", name, code, stderr)
		}
	}
}
