package middleware_test

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	. "github.com/weirlb/weir/l7/exchange"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/middleware"
)

func prefixes(texts ...string) (list []netip.Prefix) {
	for _, s := range texts {
		list = append(list, netip.MustParsePrefix(s))
	}
	return list
}

func TestIPLists(t *testing.T) {
	deny := func(by middleware.IPStrategy, status int, ranges ...string) []*Middleware {
		return []*Middleware{middleware.IPDenyList("not", prefixes(ranges...), status, by)}
	}
	allow := func(by middleware.IPStrategy, ranges ...string) []*Middleware {
		return []*Middleware{middleware.IPAllowListBy("only", prefixes(ranges...), 0, by)}
	}
	one, proxies := middleware.IPStrategy{Depth: 1}, middleware.IPStrategy{TrustedProxies: true}
	const from = "X-Forwarded-For: 192.0.2.1\r\n"
	runTable(t, echoHeaders, []tableCase{
		{name: "denied", m: deny(middleware.IPStrategy{}, 0, "192.0.2.0/24", "127.0.0.0/8"), status: 403, record: []string{`"denied"`}},
		{name: "denied, with a status", m: deny(middleware.IPStrategy{}, 404, "127.0.0.1/32"), status: 404},
		{name: "not denied", m: deny(middleware.IPStrategy{}, 0, "192.0.2.0/24"), request: from},
		{name: "denied behind a proxy", m: deny(one, 0, "192.0.2.0/24"), request: from, trusted: true, status: 403},
		{name: "not denied behind a proxy", m: deny(one, 0, "127.0.0.0/8"), request: from, trusted: true},
		{name: "denied without an address", m: deny(one, 0, "192.0.2.0/24"), request: from, status: 403},
		{name: "allowed behind a proxy", m: allow(one, "192.0.2.0/24"), request: from, trusted: true},
		{name: "not allowed behind a proxy", m: allow(one, "127.0.0.0/8"), request: from, trusted: true, status: 403},
		{name: "trusted proxies: allowed client", m: allow(proxies, "192.0.2.0/24"), request: from, trusted: true},
		{name: "trusted proxies: the proxy is not the client", m: allow(proxies, "127.0.0.0/8"), request: from, trusted: true, status: 403},
		{name: "trusted proxies: denied client", m: deny(proxies, 0, "192.0.2.0/24"), request: from, trusted: true, status: 403},
		{name: "trusted proxies: untrusted header", m: allow(proxies, "192.0.2.0/24"), request: from, status: 403},
		{name: "trusted proxies: direct client", m: allow(proxies, "127.0.0.0/8"), request: from},
		{name: "allowed by a lie", m: allow(one, "192.0.2.0/24"), request: from, status: 403},
	})
}

func TestRateLimitBy(t *testing.T) {
	by := func(c middleware.SourceCriterion) []*Middleware {
		return []*Middleware{middleware.RateLimitBy("calm", 1, 1, time.Hour, c, time.Now())}
	}
	one := middleware.SourceCriterion{IP: middleware.IPStrategy{Depth: 1}}
	get := func(host, extra string) string { return "GET / HTTP/1.1\r\nHost: " + host + "\r\n" + extra + "\r\n" }
	for _, tt := range []struct {
		name     string
		by       middleware.SourceCriterion
		requests []string
		want     string // first digits of the statuses
		trusted  bool
	}{
		{"host", middleware.SourceCriterion{Host: true}, []string{get("a", ""), get("b", ""), get("A", "")}, "224", false},
		{"header", middleware.SourceCriterion{Header: "X-Key"}, []string{get("a", "X-Key: 1\r\n"), get("a", "X-Key: 2\r\n"), get("a", "x-key: 1\r\n"), get("a", ""), get("b", "")}, "22424", false},
		{"address", middleware.SourceCriterion{}, []string{get("a", "X-Forwarded-For: 192.0.2.1\r\n"), get("b", "X-Forwarded-For: 192.0.2.2\r\n")}, "24", true},
		{"address of a proxy's client", one, []string{get("a", "X-Forwarded-For: 192.0.2.1\r\n"), get("a", "X-Forwarded-For: 192.0.2.2\r\n"), get("a", "X-Forwarded-For: 192.0.2.2\r\n")}, "224", true},
		{"IPv6 address of a proxy's client", one, []string{get("a", "X-Forwarded-For: 2001:db8::1\r\n"), get("a", "X-Forwarded-For: 2001:db8::2\r\n")}, "24", true},
		{"client behind trusted proxies", middleware.SourceCriterion{IP: middleware.IPStrategy{TrustedProxies: true}},
			[]string{get("a", "X-Forwarded-For: 192.0.2.1\r\n"), get("a", "X-Forwarded-For: 192.0.2.2\r\n"), get("a", "X-Forwarded-For: 192.0.2.3, 192.0.2.2\r\n")}, "224", true},
		{"no such address", one, []string{get("a", "X-Forwarded-For: 192.0.2.1\r\n"), get("a", "X-Forwarded-For: 192.0.2.2\r\n")}, "24", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o := EntrypointOptions{}
			if tt.trusted {
				o.Trusted = prefixes("127.0.0.0/8")
			}
			b := newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, echoHeaders)}, Middlewares: by(tt.by), Front: o})
			got := ""
			for _, r := range tt.requests {
				got += b.Exchange(strings.Replace(r, "\r\n", "\r\nConnection: close\r\n", 1))[len("HTTP/1.1 "):][:1]
			}
			if got != tt.want {
				t.Errorf("%s, want %s", got, tt.want)
			}
		})
	}
}

// An upgraded connection holds its slot until it ends. Requests that a later middleware refuses release theirs.
func TestInFlightReqOfUpgrades(t *testing.T) {
	one := middleware.InFlightReq("few", 1, middleware.SourceCriterion{})
	addr := Serve(t, RespondWith("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n"))
	b := newTestServer(t, setup{Backends: []netip.AddrPort{addr}, Middlewares: []*Middleware{one}})
	c := b.Dial()
	Send(t, c, "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n")
	ReadUntil(t, c, "\r\n\r\n")
	Has(t, b.Exchange(GetRequest), "HTTP/1.1 429 ")
	c.Close()
	b.Ended(2, 101, "client", "done")

	inner := newTestServer(t, setup{Middlewares: []*Middleware{one, middleware.IPAllowList("nobody", nil, 0)}})
	for range 3 {
		Has(t, inner.Exchange(GetRequest), "HTTP/1.1 403 ")
	}
}
