package middleware_test

import (
	"net/netip"
	"regexp"
	"strings"
	"testing"

	. "github.com/weirlb/weir/l7/exchange"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/middleware"
)

func TestPathMiddlewares(t *testing.T) {
	strip := func(expressions ...string) *Middleware {
		var list []*regexp.Regexp
		for _, e := range expressions {
			list = append(list, regexp.MustCompile(e))
		}
		return middleware.StripPrefixRegex("strip", list)
	}
	replace := func(e, with string) *Middleware {
		return middleware.ReplacePathRegex("replace", regexp.MustCompile(e), with)
	}
	for _, tt := range []struct {
		name        string
		m           *Middleware
		target, out string // what the server sees: target, X-Forwarded-Prefix, X-Replaced-Path
	}{
		{"strip", strip("/[a-z]+/[0-9]+"), "/api/12/a?q", "/a?q|/api/12|"},
		{"strip all", strip("/[a-z]+"), "/api", "/|/api|"},
		{"strip the first that fits", strip("/x", "/a", "/api"), "/api/b", "/pi/b|/a|"},
		{"strip only at the start", strip("/b"), "/a/b", "/a/b||"},
		{"strip nothing", strip("/?x*"), "/", "/|/|"},
		{"strip empty", strip("x*"), "/x", "/x||"},
		{"strip to no other host", strip("/a/"), "/a//evil.test", "/evil.test|/a/|"},
		{"strip sees what is sent on", strip("/a%20b"), "/%61%20b/c", "/c|/a%20b|"},
		{"strip decoded", strip("/a b/ü"), "/a%20b/%C3%BC%2Fc/d", "/%2Fc/d|/a%20b/%C3%BC|"},
		{"strip nothing decoded", strip("/b"), "/a%20b", "/a%20b||"},
		{"fixed strip with a space", middleware.StripPrefix("strip", []string{"/a b"}), "/a%20b/c", "/c|/a b|"},
		{"replace", middleware.ReplacePath("replace", "/new"), "/old/a%2Fb?q=1", "/new?q=1||/old/a%2Fb"},
		{"replace without slash", middleware.ReplacePath("replace", "new path"), "/old", "/new%20path||/old"},
		{"replace by itself", middleware.ReplacePath("replace", "/a"), "/a", "/a||/a"},
		{"replace a part", replace("^/old/(.*)", "/new/$1"), "/old/a/b?q=/old/", "/new/a/b?q=/old/||/old/a/b"},
		{"replace with braces", replace("^/(\\w+)/(?P<rest>.*)", "/${rest}/${1}x"), "/a/b", "/b/ax||/a/b"},
		{"replace all there are", replace("a", "b"), "/a/a", "/b/b||/a/a"},
		{"replace nothing", replace("^/old", "/new"), "/a", "/a||"},
		{"replace by nothing", replace(".*", ""), "/a", "/||/a"},
		{"replace by what is no path", replace("^/", "x?y#z %zz"), "/a", "/x%3Fy%23z%20%25zza||/a"},
		{"replace keeps escapes", replace("^/a", ""), "/a/%2F%20", "/%2F%20||/a/%2F%20"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o := NewRecordingServer(t, RespondWith(OKResponse))
			b := newTestServer(t, setup{Backends: []netip.AddrPort{o.AddrPort()}, Middlewares: []*Middleware{tt.m}})
			b.Exchange("GET " + tt.target + " HTTP/1.1\r\nHost: a\r\nX-Replaced-Path: /lie\r\nConnection: close\r\n\r\n")
			sent := strings.Replace(strings.Join(o.Received(), ""), "x-replaced-path", "X-Replaced-Path", 1) // as HTTP/2 has it
			want := strings.Split(tt.out, "|")
			Has(t, sent, "GET "+want[0]+" HTTP/1.1\r\n")
			if want[1] != "" {
				Has(t, sent, "X-Forwarded-Prefix: "+want[1]+"\r\n")
			}
			if want[2] != "" {
				Has(t, sent, "X-Replaced-Path: "+want[2]+"\r\n")
			}
			if n := strings.Count(sent, "X-Replaced-Path: "); n != 1 || strings.Count(sent, "X-Forwarded-Prefix: ") > 1 {
				t.Errorf("fields are there twice:\n%s", sent)
			}
		})
	}
}

func TestRewritesCreateNoDotSegments(t *testing.T) {
	for _, m := range []*Middleware{
		middleware.StripPrefix("strip", []string{"/static"}),
		middleware.StripPrefixRegex("strip", []*regexp.Regexp{regexp.MustCompile("/static")}),
		middleware.ReplacePathRegex("replace", regexp.MustCompile("^/static(.*)$"), "/files/$1"),
	} {
		b := newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, echoPath)}, Middlewares: []*Middleware{m}})
		for path, status := range map[string]string{"../x": "400", "./x": "400", "..%2Fx": "400", "..x": "200", "/a...b": "200"} {
			Has(t, b.Exchange("GET /static"+path+" HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"), "HTTP/1.1 "+status)
		}
	}
}

func TestPathMiddlewaresLeaveTheAsteriskAlone(t *testing.T) {
	any := regexp.MustCompile(".*")
	b := newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, echoPath)}, Rule: "Method(`OPTIONS`)",
		Middlewares: []*Middleware{middleware.StripPrefixRegex("s", []*regexp.Regexp{regexp.MustCompile("/")}), middleware.ReplacePath("r", "/x"), middleware.ReplacePathRegex("rr", any, "/y")}})
	Has(t, b.Exchange("OPTIONS * HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"), "HTTP/1.1 200 OK\r\n")
}

func TestRedirectRegex(t *testing.T) {
	for _, tt := range []struct {
		name, regex, with string
		permanent         bool
		method            string
		want              string // start of the answer
		location          string
	}{
		{"GET", "^http://a.test/(.*)", "https://b.test/x/$1", false, "GET", "302 Found", "https://b.test/x/p/q?r=s"},
		{"GET for good", "^http://(\\w+).test/(.*)", "http://${1}s.test/${2}", true, "GET", "301 Moved Permanently", "http://as.test/p/q?r=s"},
		{"POST", "/p/", "/P/", false, "POST", "307 Temporary Redirect", "http://a.test/P/q?r=s"},
		{"POST for good", "/p/", "/P/", true, "POST", "308 Permanent Redirect", "http://a.test/P/q?r=s"},
		{"HEAD", "/p/", "/P/", false, "HEAD", "307 Temporary Redirect", "http://a.test/P/q?r=s"},
		{"not found", "^https://", "x", false, "GET", "200 OK", ""},
		{"to itself", "/p/", "/p/", false, "GET", "200 OK", ""},
		{"blanks are encoded", "/p/", "/a b/", false, "GET", "302 Found", "http://a.test/a%20b/q?r=s"},
		{"no URL", "^http://a.test", "http://[::", false, "GET", "500 Internal Server Error", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, Echo)},
				Middlewares: []*Middleware{middleware.RedirectRegex("to", regexp.MustCompile(tt.regex), tt.with, tt.permanent)}})
			text := b.Exchange(tt.method + " /p/q?r=s HTTP/1.1\r\nHost: a.test\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
			Has(t, text, "HTTP/1.1 "+tt.want+"\r\n")
			if tt.location != "" {
				Has(t, text, "Location: "+tt.location+"\r\n")
			} else if strings.Contains(text, "Location") {
				t.Error(text)
			}
		})
	}
}

// Behind a proxy that terminates TLS, expressions match the proxy's URL or the client's. A client is not redirected to the URL that it
// has requested.
func TestRedirectRegexBehindTLSProxy(t *testing.T) {
	for _, tt := range []struct{ name, regex, with, want string }{
		{"of weir", `^http://www\.(.*)`, "https://${1}", "Location: https://x.test/a?b\r\n"},
		{"of the client", `^https://www\.(.*)`, "https://${1}", "Location: https://x.test/a?b\r\n"},
		{"of both", `/a`, "/A", "Location: http://www.x.test/A?b\r\n"},
		{"to where it is", `^http://(.*)`, "https://${1}", "HTTP/1.1 200 OK\r\n"},
		{"a group that there is not", `^http://www.x.test`, "https://x.test$1", "Location: https://x.test/a?b\r\n"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, Echo)}, Front: EntrypointOptions{Trusted: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}},
				Middlewares: []*Middleware{middleware.RedirectRegex("to", regexp.MustCompile(tt.regex), tt.with, false)}})
			Has(t, b.Exchange("GET /a?b HTTP/1.1\r\nHost: www.x.test\r\nX-Forwarded-Proto: https\r\nConnection: close\r\n\r\n"), tt.want)
		})
	}
}
