package middleware

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
)

// forwardedRequest returns a request with these lines of X-Forwarded-For.
func forwardedRequest(t testing.TB, lines ...string) *head.Head {
	t.Helper()
	text := "GET / HTTP/1.1\r\nHost: a\r\n"
	for _, line := range lines {
		text += "X-Forwarded-For: " + line + "\r\n"
	}
	var p http1.Parser
	h := new(head.Head)
	if _, err := p.Request([]byte(text+"\r\n"), h); err != nil {
		t.Skip("the parser does not take it") // malformed fuzz input
	}
	return h
}

func TestIPStrategy(t *testing.T) {
	prefixes := func(text string) []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix(text)} }
	const peer = "10.0.0.1"
	for _, tt := range []struct {
		name  string
		s     IPStrategy
		lines []string
		want  string // empty = none
	}{
		{"peer address", IPStrategy{}, []string{"192.0.2.1, " + peer}, peer},
		{"depth 1", IPStrategy{Depth: 1}, []string{"192.0.2.3, 192.0.2.2, 192.0.2.1, " + peer}, "192.0.2.1"},
		{"depth 2", IPStrategy{Depth: 2}, []string{"192.0.2.3, 192.0.2.2, 192.0.2.1, " + peer}, "192.0.2.2"},
		{"depth 3", IPStrategy{Depth: 3}, []string{"192.0.2.3, 192.0.2.2, 192.0.2.1, " + peer}, "192.0.2.3"},
		{"depth 4", IPStrategy{Depth: 4}, []string{"192.0.2.3, 192.0.2.2, 192.0.2.1, " + peer}, ""},
		{"several fields", IPStrategy{Depth: 2}, []string{"192.0.2.3, 192.0.2.2", " 192.0.2.1", peer}, "192.0.2.2"},
		{"only the peer", IPStrategy{Depth: 1}, []string{peer}, ""},
		{"nothing", IPStrategy{Depth: 1}, nil, ""},
		{"a client with the proxy's address", IPStrategy{Depth: 1}, []string{peer + ", " + peer}, peer},
		{"a name", IPStrategy{Depth: 1}, []string{"unknown, " + peer}, ""},
		{"empty elements", IPStrategy{Depth: 2}, []string{"192.0.2.2,, 192.0.2.1 , ," + peer}, "192.0.2.2"},
		{"with a port", IPStrategy{Depth: 1}, []string{"192.0.2.1:80, " + peer}, "192.0.2.1"},
		{"IPv6", IPStrategy{Depth: 1}, []string{"2001:db8::1, " + peer}, "2001:db8::1"},
		{"IPv6 with a port", IPStrategy{Depth: 1}, []string{"[2001:db8::1]:80, " + peer}, "2001:db8::1"},
		{"IPv4 in IPv6", IPStrategy{Depth: 1}, []string{"::ffff:192.0.2.1, " + peer}, "192.0.2.1"},
		{"subnet", IPStrategy{Depth: 1, IPv6Subnet: 48}, []string{"2001:db8:1:2::3, " + peer}, "2001:db8:1::"},
		{"subnet and IPv4", IPStrategy{IPv6Subnet: 48}, nil, peer},
		{"excluded", IPStrategy{Excluded: prefixes("192.0.2.0/30")}, []string{"198.51.100.1, 192.0.2.7, 192.0.2.1, 192.0.2.2, " + peer}, "192.0.2.7"},
		{"all excluded", IPStrategy{Excluded: prefixes("192.0.2.0/24")}, []string{"192.0.2.7, 192.0.2.1, " + peer}, ""},
		{"excluded, and a name", IPStrategy{Excluded: prefixes("192.0.2.0/24")}, []string{"198.51.100.1, unknown, 192.0.2.1, " + peer}, ""},
		{"excluded, with depth", IPStrategy{Depth: 1, Excluded: prefixes("192.0.2.0/24")}, []string{"198.51.100.1, 192.0.2.1, " + peer}, "192.0.2.1"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			a := newAddressFinder(tt.s)
			got := a.find(forwardedRequest(t, tt.lines...), netip.MustParseAddr(peer))
			if want, _ := netip.ParseAddr(tt.want); got != want {
				t.Errorf("%v, want %q", got, tt.want)
			}
		})
	}
}

func TestBehindProxies(t *testing.T) {
	trusts := netip.MustParsePrefix("10.0.0.0/8").Contains
	for _, tt := range []struct{ name, peer, field, want string }{
		{"untrusted peer", "192.0.2.9", "192.0.2.1", "192.0.2.9"},
		{"one proxy", "10.0.0.1", "192.0.2.1, 10.0.0.1", "192.0.2.1"},
		{"peer not appended", "10.0.0.1", "192.0.2.1", "192.0.2.1"},
		{"two proxies", "10.0.0.1", "192.0.2.1, 10.0.0.2, 10.0.0.1", "192.0.2.1"},
		{"forged start", "10.0.0.1", "10.0.0.7, 192.0.2.1, 10.0.0.1", "192.0.2.1"},
		{"trusted client", "10.0.0.1", "10.0.0.7, 10.0.0.1", "10.0.0.7"},
		{"request of the proxy", "10.0.0.1", "10.0.0.1", "10.0.0.1"},
		{"malformed address", "10.0.0.1", "192.0.2.1, unknown, 10.0.0.1", ""},
	} {
		h, peer := forwardedRequest(t, tt.field), netip.MustParseAddr(tt.peer)
		want, _ := netip.ParseAddr(tt.want)
		if got := behindProxies(h, peer, trusts); got != want {
			t.Errorf("%s: %v, want %q", tt.name, got, tt.want)
		}
		if n := testing.AllocsPerRun(10, func() { behindProxies(h, peer, trusts) }); n > 0 && want.IsValid() {
			t.Errorf("%s: %v allocations", tt.name, n)
		}
	}
}

// FuzzIPStrategy compares the result with a simple search in a list.
func FuzzIPStrategy(f *testing.F) {
	f.Add("192.0.2.1, 10.0.0.1", 1)
	f.Add("a,,b , [::1]:8, ::1", 2)
	peer := netip.MustParseAddr("10.0.0.1")
	f.Fuzz(func(t *testing.T, line string, depth int) {
		if depth < 1 || strings.ContainsAny(line, "\r\n") {
			return
		}
		h := forwardedRequest(t, line)
		a := newAddressFinder(IPStrategy{Depth: depth})
		got := a.find(h, peer)
		var list []netip.Addr
		for s := range strings.SplitSeq(string(h.Value(head.XForwardedFor)), ",") {
			if s = strings.Trim(s, " \t"); s != "" {
				list = append(list, parseForwardedAddr([]byte(s)))
			}
		}
		if n := len(list); n > 0 && list[n-1] == peer {
			list = list[:n-1]
		}
		want := netip.Addr{}
		if depth <= len(list) {
			want = list[len(list)-depth]
		}
		if got != want {
			t.Errorf("%q at %d: %v, want %v", line, depth, got, want)
		}
	})
}
