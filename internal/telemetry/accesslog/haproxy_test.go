package accesslog

import (
	"net/netip"
	"testing"
	"time"
)

func TestHAProxyFormat(t *testing.T) {
	const ms = time.Millisecond
	server := netip.MustParseAddrPort("10.0.0.1:80")
	for want, r := range map[string]Record{
		`in db/pg1 1/2/50 9 -- 5/4/0/3/1 0/0`: {
			Reason: Done, Service: "db", Backend: server, BackendName: "pg1", Queue: ms, Connect: 2 * ms, Out: 9,
			Open: OpenConnections{5, 4, 3}, Retries: 1,
		},
		`in in/<NOSRV> -1/-1/50 0 PR 0/0/0/0/0 0/0`: {Reason: NoRoute, Connect: NotReached},
		`in~ web/10.0.0.1:80 1/0/2/7/50 200 9 - - ---- 0/0/0/0/0 0/0 "GET /#22#0A#20 HTTP/2.0"`: {
			Protocol: HTTP, Reason: Done, TLS: Terminated, Service: "web", Backend: server, Status: 200, ResponseSize: 9,
			Route: ms, Connect: 2 * ms, FirstByte: 10 * ms, Method: "GET", Target: "/\"\n ", Proto: "HTTP/2",
		},
	} {
		r.Client, r.Entrypoint = netip.MustParseAddrPort("192.0.2.1:4000"), "in"
		r.Start, r.Total = time.Date(2026, 2, 3, 4, 5, 6, 7e6, time.UTC), 50*ms
		want = "192.0.2.1:4000 [03/Feb/2026:04:05:06.007] " + want + "\n"
		line := appendHAProxy(nil, &r)
		if string(line) != want {
			t.Errorf("got %q, want %q", line, want)
		}
		if n := testing.AllocsPerRun(10, func() { line = appendHAProxy(line[:0], &r) }); n != 0 {
			t.Errorf("got %v allocations, want 0", n)
		}
	}
}
