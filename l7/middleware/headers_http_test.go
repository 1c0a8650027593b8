package middleware_test

import (
	"fmt"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"

	. "github.com/weirlb/weir/l7/exchange"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/middleware"
)

// echoHeaders responds with the Host and the fields of the request, sorted, except for those that weir adds to all.
func echoHeaders(w http.ResponseWriter, r *http.Request) {
	var lines []string
	for name, values := range r.Header {
		if (strings.HasPrefix(name, "X-Forwarded-") && name != "X-Forwarded-For") || name == "X-Real-Ip" {
			continue
		}
		lines = append(lines, fmt.Sprintf("%s=%q", name, values))
	}
	slices.Sort(lines)
	w.Header().Set("Server", "origin")
	w.Header().Set("X-Powered-By", "tests")
	fmt.Fprintf(w, "%s %s", r.Host, strings.Join(lines, " "))
}

// tableCase is what middlewares do with a request.
type tableCase struct {
	name    string
	m       []*Middleware
	request string   // without the end of its head; GET / HTTP/1.1 and Host are put before what has no start line
	status  int      // 0 = 200
	want    []string // in the answer
	wantNot []string
	trusted bool // the client is a trusted proxy
	record  []string
}

// runTable sends the requests of a table through a server each.
func runTable(t *testing.T, handler http.HandlerFunc, table []tableCase) {
	t.Helper()
	addr := Backend(t, handler)
	for _, tt := range table {
		t.Run(tt.name, func(t *testing.T) {
			o := EntrypointOptions{}
			if tt.trusted {
				o.Trusted = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
			}
			b := newTestServer(t, setup{Backends: []netip.AddrPort{addr}, Middlewares: tt.m, Front: o})
			text := tt.request
			if first, _, _ := strings.Cut(text, "\r\n"); !strings.HasSuffix(first, " HTTP/1.1") {
				text = "GET / HTTP/1.1\r\nHost: a.test\r\n" + text
			}
			answer := b.Exchange(text + "Connection: close\r\n\r\n")
			Has(t, answer, fmt.Sprintf("HTTP/1.1 %d ", max(tt.status, 200)))
			Has(t, answer, tt.want...)
			for _, not := range tt.wantNot {
				if strings.Contains(answer, not) {
					t.Errorf("%q is in:\n%s", not, answer)
				}
			}
			if len(tt.record) > 0 {
				Has(t, b.Records(1)[0], tt.record...)
			}
		})
	}
}

func TestHeaders(t *testing.T) {
	with := func(o middleware.HeadersOptions) []*Middleware { return []*Middleware{middleware.Headers("h", o)} }
	cors := func(c middleware.CORSOptions) []*Middleware { return with(middleware.HeadersOptions{CORS: c}) }
	secure := func(s middleware.SecurityHeaderOptions) []*Middleware {
		return with(middleware.HeadersOptions{Security: s})
	}
	const ask = "OPTIONS / HTTP/1.1\r\nHost: a.test\r\nOrigin: https://b.test\r\nAccess-Control-Request-Method: PUT\r\n"
	only := regexp.MustCompile(`^https://[a-c]\.test$`)
	runTable(t, echoHeaders, []tableCase{
		{name: "request", m: with(middleware.HeadersOptions{Request: []middleware.FieldEdit{{Name: "Host", Value: "b.test"}, {Name: "X-One", Value: "1"}, {Name: "X-Two", Value: ""}}}),
			request: "X-Two: 2\r\nX-One: 9\r\nx-one: 8\r\n", want: []string{"b.test ", `X-One=["1"]`}, wantNot: []string{"X-Two"}},
		{name: "added to a request", m: with(middleware.HeadersOptions{AddRequest: []middleware.FieldEdit{{Name: "X-One", Value: "1"}, {Name: "X-Two", Value: "2"}}}),
			request: "X-One: 9\r\n", want: []string{`X-One=["9" "1"]`, `X-Two=["2"]`}},
		{name: "added to a response", m: with(middleware.HeadersOptions{AddResponse: []middleware.FieldEdit{{Name: "X-Powered-By", Value: "weir"}}}),
			want: []string{"y: tests\r\n", "y: weir\r\n"}}, // names are in lower case where the server speaks HTTP/2
		{name: "request, who the client is", m: with(middleware.HeadersOptions{Request: []middleware.FieldEdit{{Name: "X-Forwarded-For", Value: ""}}}), wantNot: []string{"X-Forwarded-For"}},
		{name: "response", m: with(middleware.HeadersOptions{Response: []middleware.FieldEdit{{Name: "Server", Value: ""}, {Name: "X-Powered-By", Value: "weir"}, {Name: "X-New", Value: "n"}}}),
			want: []string{"X-Powered-By: weir\r\n", "X-New: n\r\n"}, wantNot: []string{"Server:", "tests"}},

		{name: "preflight", m: cors(middleware.CORSOptions{Methods: []string{"GET", "PUT"}, Headers: []string{"X-A", "X-B"}, Origins: []string{"https://b.test"}, MaxAge: 100, Credentials: true, Vary: true}),
			request: ask, want: []string{"Access-Control-Allow-Methods: GET,PUT\r\n", "Access-Control-Allow-Headers: X-A,X-B\r\n", "Access-Control-Max-Age: 100\r\n",
				"Access-Control-Allow-Origin: https://b.test\r\n", "Access-Control-Allow-Credentials: true\r\n", "Vary: Origin\r\n", "Content-Length: 0\r\n"},
			record: []string{`"answered"`}},
		{name: "preflight of another origin", m: cors(middleware.CORSOptions{Methods: []string{"PUT"}, Origins: []string{"https://c.test"}}),
			request: ask, want: []string{"Access-Control-Allow-Methods: PUT\r\n", "Vary: Origin\r\n"}, wantNot: []string{"Allow-Origin", "Max-Age", "a.test"}},
		{name: "preflight for anything, with credentials", m: cors(middleware.CORSOptions{Methods: []string{"*"}, Headers: []string{"*"}, Origins: []string{"*", "https://b.test"}, Credentials: true}),
			request: ask + "Access-Control-Request-Headers: x-a, x-b\r\n", want: []string{"Access-Control-Allow-Origin: https://b.test\r\n", "Access-Control-Allow-Methods: PUT\r\n",
				"Access-Control-Allow-Headers: x-a, x-b\r\n", "Vary: Origin\r\n"}, wantNot: []string{"*"}},
		{name: "preflight for anything", m: cors(middleware.CORSOptions{Methods: []string{"*"}, Headers: []string{"*"}, Origins: []string{"*"}}),
			request: ask, want: []string{"Access-Control-Allow-Origin: *\r\n", "Access-Control-Allow-Methods: *\r\n", "Access-Control-Allow-Headers: *\r\n"}, wantNot: []string{"Vary"}},
		{name: "any origin, with credentials", m: cors(middleware.CORSOptions{Origins: []string{"*"}, Credentials: true}), request: "Origin: https://x.test\r\n",
			want: []string{"Access-Control-Allow-Origin: *\r\n", "Access-Control-Allow-Credentials: true\r\n"}},
		{name: "preflight of any origin, with credentials", m: cors(middleware.CORSOptions{Origins: []string{"https://c.test", "*"}, Credentials: true}), request: ask,
			want: []string{"Access-Control-Allow-Origin: *\r\n", "Vary: Origin\r\n"}},
		{name: "any origin, with credentials, and none", m: cors(middleware.CORSOptions{Origins: []string{"*"}, Credentials: true}), want: []string{"Access-Control-Allow-Origin: *\r\n"}},
		{name: "options that ask nothing", m: cors(middleware.CORSOptions{Methods: []string{"PUT"}}),
			request: "OPTIONS / HTTP/1.1\r\nHost: a.test\r\nOrigin: https://b.test\r\n", want: []string{"\r\n\r\na.test "}},
		{name: "preflight without CORS", m: with(middleware.HeadersOptions{Response: []middleware.FieldEdit{{Name: "X", Value: "y"}}}), request: ask, want: []string{"\r\n\r\na.test "}},
		{name: "preflight with nothing but Vary", m: cors(middleware.CORSOptions{Vary: true}), request: ask, want: []string{"Vary: Origin\r\n", "\r\n\r\na.test "}},
		{name: "any origin", m: cors(middleware.CORSOptions{Origins: []string{"*"}}), request: "Origin: https://x.test\r\n", want: []string{"Access-Control-Allow-Origin: *\r\n"}},
		{name: "origin by a regular expression", m: cors(middleware.CORSOptions{OriginRegexps: []*regexp.Regexp{only}}),
			request: "Origin: https://b.test\r\n", want: []string{"Access-Control-Allow-Origin: https://b.test\r\n"}},
		{name: "origin beside it", m: cors(middleware.CORSOptions{OriginRegexps: []*regexp.Regexp{only}}), request: "Origin: https://b.test.evil\r\n", wantNot: []string{"Allow-Origin"}},
		{name: "no origin", m: cors(middleware.CORSOptions{OriginRegexps: []*regexp.Regexp{regexp.MustCompile("")}}), wantNot: []string{"Allow-Origin"}},
		{name: "response for scripts", m: cors(middleware.CORSOptions{Expose: []string{"X-A", "X-B"}, Credentials: true}),
			want: []string{"Access-Control-Expose-Headers: X-A,X-B\r\n", "Access-Control-Allow-Credentials: true\r\n"}},
		{name: "vary is kept", m: []*Middleware{middleware.Headers("out", middleware.HeadersOptions{CORS: middleware.CORSOptions{Vary: true}}), middleware.Headers("in", middleware.HeadersOptions{Response: []middleware.FieldEdit{{Name: "Vary", Value: "Accept"}}})},
			want: []string{"Vary: Accept, Origin\r\n"}},
		{name: "vary is there", m: []*Middleware{middleware.Headers("out", middleware.HeadersOptions{CORS: middleware.CORSOptions{Vary: true}}), middleware.Headers("in", middleware.HeadersOptions{Response: []middleware.FieldEdit{{Name: "Vary", Value: "Accept, origin"}}})},
			want: []string{"Vary: Accept, origin\r\n"}},

		{name: "security", m: secure(middleware.SecurityHeaderOptions{FrameDeny: true, NoSniff: true, XSSFilter: true, Policy: "default-src 'self'", PolicyReportOnly: "x", Referrer: "no-referrer", Permissions: "camera=()"}),
			want: []string{"X-Frame-Options: DENY\r\n", "X-Content-Type-Options: nosniff\r\n", "X-Xss-Protection: 1; mode=block\r\n", "Content-Security-Policy: default-src 'self'\r\n",
				"Content-Security-Policy-Report-Only: x\r\n", "Referrer-Policy: no-referrer\r\n", "Permissions-Policy: camera=()\r\n"}},
		{name: "security, values", m: secure(middleware.SecurityHeaderOptions{FrameDeny: true, FrameOptions: "SAMEORIGIN", XSSFilter: true, XSSProtection: "0"}),
			want: []string{"X-Frame-Options: SAMEORIGIN\r\n", "X-Xss-Protection: 0\r\n"}},
		{name: "STS over plain HTTP", m: secure(middleware.SecurityHeaderOptions{STSSeconds: 100, PublicKey: "pin"}), wantNot: []string{"Strict-Transport", "Public-Key"}},
		{name: "STS anyway", m: secure(middleware.SecurityHeaderOptions{STSSeconds: 100, STSSubdomains: true, STSPreload: true, STSAlways: true}),
			want: []string{"Strict-Transport-Security: max-age=100; includeSubDomains; preload\r\n"}},
		{name: "STS because a proxy says so", m: secure(middleware.SecurityHeaderOptions{STSSeconds: 100, PublicKey: "pin", SecureHeaders: []middleware.FieldEdit{{Name: "X-Https", Value: "on"}}}),
			request: "X-Https: on\r\n", want: []string{"Strict-Transport-Security: max-age=100\r\n", "Public-Key-Pins: pin\r\n"}},
		{name: "STS because a proxy says another thing", m: secure(middleware.SecurityHeaderOptions{STSSeconds: 100, SecureHeaders: []middleware.FieldEdit{{Name: "X-Https", Value: "on"}}}),
			request: "X-Https: off\r\n", wantNot: []string{"Strict-Transport"}},
		{name: "STS in development", m: secure(middleware.SecurityHeaderOptions{STSSeconds: 100, STSAlways: true, Development: true}), wantNot: []string{"Strict-Transport"}},
		{name: "the response's own word is last", m: with(middleware.HeadersOptions{Response: []middleware.FieldEdit{{Name: "X-Frame-Options", Value: "custom"}}, Security: middleware.SecurityHeaderOptions{FrameDeny: true}}),
			want: []string{"X-Frame-Options: custom\r\n"}, wantNot: []string{"DENY"}},

		{name: "allowed host", m: secure(middleware.SecurityHeaderOptions{AllowedHosts: []string{"b.test", "A.test"}}), want: []string{"\r\n\r\na.test "}},
		{name: "another host", m: secure(middleware.SecurityHeaderOptions{AllowedHosts: []string{"b.test"}, NoSniff: true}), status: 403, want: []string{"nosniff"},
			record: []string{`"denied"`, `"bad-host"`}},
		{name: "another port", m: secure(middleware.SecurityHeaderOptions{AllowedHosts: []string{"a.test"}}), request: "GET / HTTP/1.1\r\nHost: a.test:81\r\n", status: 403},
		{name: "host of a proxy", m: secure(middleware.SecurityHeaderOptions{AllowedHosts: []string{"b.test"}, HostHeaders: []string{"X-No", "X-Host"}}), request: "X-Host: b.test\r\n", trusted: true},
		{name: "host of a stranger", m: secure(middleware.SecurityHeaderOptions{AllowedHosts: []string{"b.test"}, HostHeaders: []string{"X-Host"}}), request: "X-Host: b.test\r\n", status: 403},
		{name: "host of a proxy that is another", m: secure(middleware.SecurityHeaderOptions{AllowedHosts: []string{"a.test"}, HostHeaders: []string{"X-Host"}}), request: "X-Host: c.test\r\n", status: 403, trusted: true},
		{name: "hosts in development", m: secure(middleware.SecurityHeaderOptions{AllowedHosts: []string{"b.test"}, Development: true})},
		{name: "host after the edit", m: with(middleware.HeadersOptions{Request: []middleware.FieldEdit{{Name: "Host", Value: "b.test"}}, Security: middleware.SecurityHeaderOptions{AllowedHosts: []string{"b.test"}}}), want: []string{"\r\n\r\nb.test "}},
	})
}
