package main

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

const twoServices = `listen:
  orders: { address: "127.0.0.1:0", servers: ["127.0.0.1:1", "127.0.0.2:1"], allow: [192.0.2.0/24] }
  cache: { address: "127.0.0.3:0", servers: ["127.0.0.1:2"] }
`

// expectation has a part that the output of a command line must have, and one that it must lack.
type expectation struct {
	line           string
	code           int
	want, unwanted string
}

func expect(t *testing.T, address string, all ...expectation) {
	t.Helper()
	for _, e := range all {
		code, out, stderr := weir(append(strings.Fields(e.line), "--admin", address)...)
		out += stderr
		if code != e.code || !strings.Contains(out, e.want) || (e.unwanted != "" && strings.Contains(out, e.unwanted)) {
			t.Errorf("weir %s: exit code %d, want %d and %q without %q:\n%s", e.line, code, e.code, e.want, e.unwanted, out)
		}
	}
}

func TestNaturalSpellings(t *testing.T) {
	t.Setenv("SUDO_USER", "alice")
	expect(t, serve(t, twoServices), []expectation{
		{"servers orders", exitOK, "127.0.0.2:1", "cache"},
		{"server list 127.0.0.1", exitOK, "127.0.0.1:2", "127.0.0.2"},
		{"servers orders 127.0.0.1", exitOK, "127.0.0.1:1", "cache"},
		{"servers nothing", exitUsage, "names nothing", ""},
		{"servers --state busy", exitUsage, "none of", ""},
		{"entrypoints cache", exitOK, "cache", "orders"},
		{"top cache", exitOK, "127.0.0.1:2", "127.0.0.1:1"},
		{"connections 127.0.0.1 -o json", exitOK, "[]", ""},
		{"connections close --server 127.0.0.1 --yes", exitFailure, "several addresses", ""},
		{"drain --server orders", exitFailure, "no service has a server", ""},
		{"drain orders --server=", exitUsage, "empty", ""},
		{"drain orders --reason \x1b[2J", exitUsage, "printable", "\x1b"},
		{"drain orders --reason " + strings.Repeat("x", 58), exitUsage, "at most 57 bytes", ""},
		{"drain 127.0.0.2 --service orders --reason disk", exitOK, "drained 127.0.0.2:1 of orders", ""},
		{"weight --service cache --server 127.0.0.1 3", exitOK, "weight of 127.0.0.1:2 of cache is 3", ""},
		{"drains 127.0.0.2", exitOK, "alice: disk", "cache"},
		{"servers --state draining", exitOK, "127.0.0.2:1", "127.0.0.1"},
		{"status orders", exitOK, "an operator has drained it", "cache"},
		{"status cache", exitOK, "127.0.0.1:2", "drained"},
		{"events 127.0.0.1 --kind order", exitOK, "cache", "orders"},
		{"events --kind order --limit 1", exitOK, "cache", "orders"},
		{"services --all-nodes", exitOK, "== self ==", ""},
		{"services --all-nodes --node lb1", exitUsage, "either", ""},
		{"services --node lb1", exitFailure, "not in a cluster", ""},
		{"log-level", exitOK, "info", ""},
		{"log-level --for 1m", exitUsage, "needs a level", ""},
		{"primary -o json", exitOK, "[]", ""},
		{"explain orders --client 198.51.100.1", exitOK, "rejected by the list orders-allow", ""},
		{"explain redis://127.0.0.1 --entrypoint cache", exitOK, "router       cache", ""},
		{"explain cache 127.0.0.1", exitOK, "service      cache", "orders"},
		{"explain cache 127.0.0.2", exitUsage, "not a server of the service", ""},
		{"reload --dry-run --pid 1", exitUsage, "omit --pid", ""},
	}...)
}

func TestErrorsFilters(t *testing.T) {
	failures := func() []admin.Failure {
		return []admin.Failure{
			{Time: time.Now(), Entrypoint: "orders", Reason: "limit"},
			{Time: time.Now().Add(-time.Hour), Entrypoint: "cache", Reason: "refused", Backend: "192.0.2.1:6379"},
		}
	}
	expect(t, serveOptions(t, admin.Options{Weir: fixedState{}, Live: admin.Live{Failures: failures}}), []expectation{
		{"errors --since 10m", exitOK, "orders", "cache"},
		{"errors --until 10m", exitOK, "cache", "orders"},
		{"errors -n 1", exitOK, "orders", "cache"},
		{"errors --entrypoint cache", exitOK, "cache", "orders"},
		{"errors --reason limit", exitOK, "orders", "cache"},
		{"errors --server 192.0.2.1", exitOK, "cache", "orders"},
	}...)
}

func TestOtherNodes(t *testing.T) {
	members := []admin.Member{{Name: "lb1", Self: true, ConfigHash: "1b00d8b83215"}, {Name: "lb2"}, {Name: "lb3\x1b"}}
	other := admin.New(admin.Options{Weir: fixedState{admin.State{Services: []admin.Service{{Name: "remote"}}}}})
	address := serveOptions(t, admin.Options{
		Weir: fixedState{admin.State{Services: []admin.Service{{Name: "local"}}, Cluster: &admin.Cluster{Members: members}}},
		Live: admin.Live{ViewOf: func(ctx context.Context, node, target string) (admin.View, error) {
			if node != "lb2" {
				return admin.View{}, errors.New("no response")
			}
			return other.ServeView(ctx, target), nil
		}},
	})
	expect(t, address, []expectation{
		{"services --node lb2", exitOK, "remote", "local"},
		{"services lb2", exitOK, "remote", "local"},
		{"services --all-nodes", exitFailure, "== lb2 ==", "\x1b"},
		{"status", exitOK, "1b00d8b83215: the settings that the nodes compare", ""},
	}...)
	_, out, stderr := weir("services", "--all-nodes", "-o", "json", "--admin", address)
	var all map[string][]admin.Service
	err := json.Unmarshal([]byte(out), &all)
	if err != nil || len(all) != 2 || all["lb1"][0].Name != "local" || all["lb2"][0].Name != "remote" || stderr == "" {
		t.Errorf("%v, %s\n%s", err, stderr, out)
	}
}

func TestWatchEndsAtAFirstError(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	cmd := new(cobra.Command)
	cmd.SetContext(ctx)
	cmd.SetOut(t.Output())
	for _, tt := range []struct{ result, want error }{{admin.ErrUnreachable, admin.ErrUnreachable}, {reportedError{}, nil}} {
		run := repeatedIf(new(true), func(*cobra.Command, []string) error { return tt.result })
		if err := run(cmd, nil); !errors.Is(err, tt.want) {
			t.Errorf("got %v, want %v", err, tt.want)
		}
	}
}

func TestConfigShowAndDiff(t *testing.T) {
	address := serve(t, twoServices)
	endpoint := `admin: { address: "` + address + `" }`
	same := writeFile(t, "same.yaml", twoServices+endpoint)
	next := writeFile(t, "next.yaml", strings.Replace(twoServices, "allow:", "maxConnections: 5000000, allow:", 1)+endpoint)
	const change = "+ entryPoints.orders.maxConnections: 5000000\n"
	expect(t, address, []expectation{
		{"config diff " + same, exitOK, "no differences", ""},
		{"config diff " + next, exitOK, change, "cache"},
		{"config apply --trial 0 " + next, exitFailure, "is not stored", ""}, // an embedded server stores no history
		{"config diff 1 2", exitOK, change, "cache"},
		{"config show", exitOK, "maxConnections: 5000000", ""},
		{"config show 1", exitOK, "orders-allow", "5000000"},
		{"config diff 9", exitFailure, "no configuration 9", ""},
		{"config diff lb9", exitFailure, "no number, file or node", ""},
	}...)
}

func TestExplainEvaluatesHTTPLists(t *testing.T) {
	port := weirtest.FreeAddr(t)
	expect(t, serve(t, `entryPoints: { web: { address: "`+port+`" } }
http:
  routers: { app: { rule: "PathPrefix(`+"`/`"+`)", service: noop@internal, middlewares: [office, banned, proxied] } }
  middlewares:
    office: { ipAllowList: { sourceRange: [192.0.2.0/24] } }
    banned: { ipDenyList: { sourceRange: [192.0.2.66] } }
    proxied: { ipAllowList: { sourceRange: [203.0.113.0/24], ipStrategy: { depth: 1 } } }
`), []expectation{
		{"explain http://app.test/ --client 198.51.100.1", exitOK, "rejected by the list office", "unevaluated"},
		{"explain http://app.test/ --client 192.0.2.66", exitOK, "rejected by the list banned", "unevaluated"},
		{"explain http://app.test/ --client 192.0.2.1", exitOK, "unevaluated  proxied:", "refused"},
		{"explain " + port, exitFailure, "use an http or https URL", ""},
	}...)
}
