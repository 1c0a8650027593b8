package l4

import (
	"net/netip"
	"testing"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l4/peek"
	"github.com/weirlb/weir/upstream"
)

// TestUntrustedProxyHeader: a PROXY header from an untrusted peer is ignored and removed, for every kind of route and
// however it is split. A backend that speaks first does not wait for it.
func TestUntrustedProxyHeader(t *testing.T) {
	const lies, word = "PROXY TCP4 1.2.3.4 127.0.0.1 62000 8000\r\n", "hello"
	binary := string(peek.AppendProxyV2(nil, netip.MustParseAddrPort("1.2.3.4:5"), netip.MustParseAddrPort("1.2.3.4:6"), false))
	strangers := ProxyOptions{Trusted: []netip.Prefix{netip.MustParsePrefix("1.2.3.4/32")}}
	for _, tt := range []struct {
		name   string
		sends  string
		want   string
		reason accesslog.Reason
	}{
		{"version 1", lies + word, word, accesslog.Done},
		{"version 2", binary + word, word, accesslog.Done},
		{"none", word, word, accesslog.Done},
		{"one is enough", lies + lies + word, lies + word, accesslog.Done},
		{"nearly one", "PROXIMITY", "PROXIMITY", accesslog.Done},
		{"a broken one", "PROXY TCP4 nonsense\r\n" + word, "", accesslog.MalformedProxy},
	} {
		for _, sniffing := range []bool{false, true} {
			for _, piece := range []int{1, 1 << 20} {
				t.Run(tt.name, func(t *testing.T) {
					b := newTestServer(t, 0)
					v, _ := b.pool(upstream.Options{}, weirtest.Serve(t, weirtest.Echo).Addr)
					routes := []*Route{b.catchAll(v)}
					if sniffing {
						routes = append(routes, b.passthrough("x.test", v))
					}
					_, addr := b.open(EntrypointOptions{Proxy: strangers}, mustTable(t, routes...))
					proxy := weirtest.NewFaultProxy(t, addr)
					proxy.SetPiece(piece)
					conn := dial(t, proxy.Addr)
					send(t, conn, tt.sends)
					if tt.reason == accesslog.Done {
						expect(t, conn, tt.want)
						finish(t, conn)
					} else if got := expectGone(t, conn); len(got) > 0 {
						t.Errorf("served %q", got)
					}
					line := b.wantReason(tt.reason)
					if from := netip.MustParseAddrPort(line["ClientAddr"].(string)); !from.Addr().IsLoopback() {
						t.Errorf("the address in the header was used: %v", from)
					}
				})
			}
		}
	}
	b := newTestServer(t, 0)
	v, _ := b.pool(upstream.Options{}, weirtest.Serve(t, weirtest.Greet("welcome")).Addr)
	_, addr := b.open(EntrypointOptions{Proxy: strangers}, mustTable(t, b.catchAll(v)))
	expect(t, dial(t, addr), "welcome")
}
