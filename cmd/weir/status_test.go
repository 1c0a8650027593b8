package main

import (
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestStatusBeginsWithProblems(t *testing.T) {
	found := admin.Findings{
		Problems: []admin.Finding{{
			Code: "server-down", Severity: "warning", State: "down", Subject: "server 10.0.0.1:80 of shop",
			Reason: "line\nbreak\x1b", Hint: "check it", Since: time.Now().Add(time.Hour), // the clocks differ
		}},
		Notices: []admin.Finding{{State: "draining", Subject: "server 10.0.0.2:80 of blog"}},
	}
	live := admin.Live{Findings: func() admin.Findings { return found }}
	address := serveOptions(t, admin.Options{Weir: fixedState{}, Live: live})
	code, stdout, stderr := weir("status", "--admin", address)
	want := `Problems:
  down      server 10.0.0.1:80 of shop: line; break�
            warning, for 0s: check it [server-down]
Notices:
  draining  server 10.0.0.2:80 of blog`
	got, summary, _ := strings.Cut(stdout, "\n\n")
	if diff := cmp.Diff(want, got); diff != "" || code != exitOK || !strings.HasPrefix(summary, "version") {
		t.Errorf("exit code %d, %s-want +got:\n%s", code, stderr, diff)
	}
	var report admin.Status
	_, stdout, _ = weir("status", "--admin", address, "--json")
	if err := json.Unmarshal([]byte(stdout), &report); err != nil || !cmp.Equal(report.Findings, found) {
		t.Errorf("got %s (%v), want %+v", stdout, err, found)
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
    shop: { loadBalancer: { servers: [ { url: "http://127.0.0.1:1" }, { url: "http://127.0.0.1:2", name: green } ] } }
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
		{"events --server 127.0.0.1:2", exitOK, "EVENT", "127.0.0.1:1"},
		{"undrain 127.0.0.1:1", exitOK, "of blog (acked 1/1) undrained 127.0.0.1:1 of shop", ""},
		{"undrain 127.0.0.1:2", exitOK, "127.0.0.1:2 of shop was not drained (acked 1/1)", "undrained"},
		{"weight blog default", exitOK, "service blog had no weight override", "restored"},
		{"release blog", exitOK, "blog was not held", "released"},
		{"drain blog", exitOK, "drained all servers", ""},
		{"undrain blog 127.0.0.1:1", exitOK, "had no drain of its own, but the whole service has one", "undrained"},
		{"undrain blog", exitOK, "undrained all servers of blog", ""},
		{"hold shop --for 1m", exitOK, "holding shop for up to 1m0s", ""},
		{"overrides", exitOK, "shop http all held", "drained"},
		{"overrides -o json", exitOK, `"until"`, ""},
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
		{"primary shop 127.0.0.1", exitFailure, "use one of 127.0.0.1:1, 127.0.0.1:2", ""},
		{"servers --server grene", exitFailure, `did you mean "green"?`, ""},
		{"drain green", exitOK, "drained 127.0.0.1:2 of shop", "127.0.0.1:1"},
		{"weight shop green:2 5", exitOK, "weight of 127.0.0.1:2 of shop is 5", ""},
		{"undrain shop", exitOK, "service shop had no drain of its own, but single servers keep theirs", "undrained"},
		{"undrain 127.0.0.1", exitOK, "1:1 of shop was not drained (acked 1/1) undrained 127.0.0.1:2 of shop", ""},
		{"services --protocol quic", exitFailure, `unknown protocol "quic"`, ""},
		{"drain shpo", exitFailure, `did you mean "shop"?`, ""},
		{"hold blgo", exitFailure, `did you mean "blog"?`, ""},
		{"discovery --service shpo", exitFailure, `did you mean "shop"?`, ""},
	} {
		code, stdout, stderr := weir(append(strings.Fields(tt.line), "--admin", w.Admin)...)
		words := strings.Join(strings.Fields(stdout+stderr), " ")
		if code != tt.code || !strings.Contains(words, tt.want) || (tt.lacks != "" && strings.Contains(words, tt.lacks)) {
			t.Errorf("weir %s: exit code %d\n%s%s", tt.line, code, stdout, stderr)
		}
	}
}

func TestNameOfAFailoverService(t *testing.T) {
	address := serve(t, `
entryPoints: { db: { address: "127.0.0.1:0" } }
tcp:
  routers: { read: { rule: "HostSNI(`+"`*`"+`)", service: read } }
  services:
    read: { failover: { service: replicas, fallback: main } }
    replicas: { loadBalancer: { servers: [ { address: "127.0.0.1:1", name: db1 } ], healthCheck: { interval: 1m } } }
    main: { loadBalancer: { servers: [ { address: "127.0.0.1:2" } ], healthCheck: { interval: 1m } } }
`)
	for line, want := range map[string]string{
		"drain read":                          "name one of main, replicas",
		"hold read":                           "name one of main, replicas",
		"servers --service read":              "main tcp 127.0.0.1:2",
		"servers --service read --server db1": "replicas tcp 127.0.0.1:1",
	} {
		_, stdout, stderr := weir(append(strings.Fields(line), "--admin", address)...)
		if got := strings.Join(strings.Fields(stdout+stderr), " "); !strings.Contains(got, want) {
			t.Errorf("weir %s: got %q, want %q", line, got, want)
		}
	}
}

func TestErrorsShowDeniedUDPClients(t *testing.T) {
	for _, keys := range []string{"affinity: source", "affinity: none"} {
		listen := weirtest.FreeAddr(t)
		address := serve(t, "listen: {a: {address: 'udp://"+listen+"', servers: ['127.0.0.1:1'], allow: 10.0.0.1, "+keys+"}}\n")
		conn, err := net.Dial("udp", listen)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if _, err := conn.Write([]byte("hello")); err != nil {
			t.Fatal(err)
		}
		weirtest.Eventually(t, time.Minute, func() bool {
			_, stdout, _ := weir("errors", "--admin", address)
			return strings.Contains(stdout, conn.LocalAddr().String()) && strings.Contains(stdout, "not allowed")
		}, "weir errors names the client")
	}
}

func TestErrorsShowRateLimitedUDPClients(t *testing.T) {
	for _, keys := range []string{"affinity: source", "affinity: none"} {
		listen, server := weirtest.FreeAddr(t), weirtest.ServeUDP(t, func(netip.AddrPort, []byte) [][]byte { return nil })
		address := serve(t, "listen: {a: {address: 'udp://"+listen+"', servers: ['"+server.Addr+"'], middlewares: [slow], "+keys+
			", transport: {lifeCycle: {graceTimeOut: 10ms}}}}\n"+
			"udp: {middlewares: {slow: {rateLimit: {average: 1, period: 1h}}}}\n")
		conn, err := net.Dial("udp", listen)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		weirtest.Eventually(t, time.Minute, func() bool {
			if _, err := conn.Write([]byte("hello")); err != nil {
				t.Fatal(err)
			}
			_, stdout, _ := weir("errors", "--admin", address)
			return strings.Contains(stdout, conn.LocalAddr().String()) && strings.Contains(stdout, "exceeded a rate limit")
		}, "weir errors names the client")
	}
}

func TestErrorsNameTheNameServerThatFailsAQuery(t *testing.T) {
	const (
		query             = "\x00\x01\x01\x00\x00\x01\x00\x00\x00\x00\x00\x00" + "\x06broken\x04test\x00\x00\x01\x00\x01"
		isResponse        = 0x80
		noError, servFail = 0, 2
	)
	serveCode := func(code byte) string {
		return weirtest.ServeUDP(t, func(_ netip.AddrPort, packet []byte) [][]byte {
			response := slices.Clone(packet)
			response[2] |= isResponse
			if strings.Contains(string(packet), "broken") {
				response[3] = code
			}
			return [][]byte{response}
		}).Addr
	}
	listen, bad, good := weirtest.FreeAddr(t), serveCode(servFail), serveCode(noError)
	address := serve(t, fmt.Sprintf("listen: {a: {address: 'udp://%s', servers: [%q, %q], affinity: none, protocol: dns}}\n",
		listen, bad, good))
	conn, err := net.Dial("udp", listen)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	const cause = `another server answered after this one had returned an error: SERVFAIL for the query for "broken.test." A`
	weirtest.Eventually(t, time.Minute, func() bool {
		if _, err := conn.Write([]byte(query)); err != nil {
			t.Fatal(err)
		}
		if _, err := conn.Read(make([]byte, 512)); err != nil {
			t.Fatal(err)
		}
		_, stdout, _ := weir("errors", "--server", bad, "--admin", address)
		return strings.Contains(stdout, cause)
	}, "weir errors names the server and the query")
	expect(t, address, expectation{"errors", exitOK, bad, good})
}
