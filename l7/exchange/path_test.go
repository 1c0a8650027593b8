package exchange

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/rule"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/route"
)

// A server gets a path as it was sent only if no router, whichever way the server reads it, would have had a say in it.
func TestKeptPaths(t *testing.T) {
	o := NewRecordingServer(t, RespondWith("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 2\r\n\r\nok"))
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}, Front: EntrypointOptions{KeepPaths: true}})
	add := func(name, text string, r Router) {
		expr, err := rule.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		r.Name, r.Counters = name, b.Server.NewCounters()
		b.Routes = append(b.Routes, &route.Route[*Router]{Name: name, Rule: expr, Priority: 2, Value: &r})
	}
	add("shop", "PathPrefix(`/shop`)", Router{Service: b.Svc})
	add("office", "PathPrefix(`/office`)", Router{Service: b.Svc, Middlewares: []*Middleware{{Name: "login"}}})
	add("files", "PathPrefix(`/files`)", Router{Service: b.Svc, Middlewares: []*Middleware{{Name: "auth"}}, IgnoresPath: true})
	add("other", "PathPrefix(`/other`)", Router{Service: b.Server.NewService("other", b.Lb)})
	table, err := route.NewTable(b.Routes)
	if err != nil {
		t.Fatal(err)
	}
	b.Set.Table = table
	b.Front.Set(b.Set)
	for _, tt := range []struct{ sent, got string }{ // got is empty if the request is refused
		{"/shop/../a?b=/../c", "/shop/../a?b=/../c"},
		{"/shop/http://a/", "/shop/http://a/"},
		{"/shop/../office", "/office"},
		{"/office/../shop", "/shop"},
		{"/shop/../other", "/other"},
		{"/shop//../office", "/office"},
		{"/../shop", "/../shop"},
		{"/shop/..%2Fa", "/shop/..%2Fa"},
		{"/shop/..%5ca/..%3B/..;/b", "/shop/..%5ca/..%3B/..;/b"},
		{`/shop/a\b/%7e|?c`, `/shop/a\b/%7e|?c`},
		{"http://a/shop//b/./c", "/shop//b/./c"},
		{"/files/a/..%2Fb", "/files/a/..%2Fb"},
		{"/%6Fffice", "/office"},
		{`/office/a\b`, "/office/a%5Cb"},
		{`/\office`, "/%5Coffice"},
		{"/office/a/..%2Fb", ""},
		{"/files/..%2Fshop", ""},
		{"/shop/..%2Ffiles", ""},
		{"/shop/..%2Foffice", ""},
		{"/shop/%2e%2e%5Coffice", ""},
		{`/shop\..\office`, ""},
		{"/shop/..;a/office", ""},
		{"/shop/..%3b/other", ""},
		{"/shop/a%2Fb/../..%2Foffice", ""},
		{"/shop/a%5Cb/..%2F..%2Foffice", ""},
		{"/shop/%00", ""},
		{"/shop/a", "/shop/a"},
	} {
		before := len(o.Received())
		text := b.Exchange("GET " + tt.sent + " HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
		got := o.Received()[before:]
		if (tt.got == "" && (len(got) > 0 || !strings.HasPrefix(text, "HTTP/1.1 400 "))) ||
			(tt.got != "" && (len(got) != 1 || !strings.HasPrefix(got[0], "GET "+tt.got+" "))) {
			t.Errorf("%s: the server got %q, the client %q", tt.sent, got, text)
		}
	}
	w := b.DialH2C()
	w.SendGet(1, `/shop/a\..\b`)
	w.WantResponse(1, "200", "ok")
	all := o.Received()
	Has(t, all[len(all)-1], `GET /shop/a\..\b `)
}

func TestKeptPathsStayBelowTheBasePath(t *testing.T) {
	o := NewRecordingServer(t, RespondWith(OKResponse))
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}, Front: EntrypointOptions{KeepPaths: true}})
	b.Server.each(func(*worker) { b.Lb.BasePaths = map[netip.AddrPort]string{o.AddrPort(): "/base"} })
	for _, tt := range []struct{ path, status string }{
		{"/../a", "400"}, {"/%2e%2E%2fa", "400"}, {"/a%2Fb/..%5C..%5Cc", "400"}, {"/a/..%2Fb", "200"},
	} {
		Has(t, b.Exchange("GET "+tt.path+" HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"), "HTTP/1.1 "+tt.status)
	}
	if got := strings.Join(o.Received(), ""); !strings.HasPrefix(got, "GET /base/a/..%2Fb ") {
		t.Errorf("the server got %q", got)
	}
}
