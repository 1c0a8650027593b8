package snippet

import (
	"strings"
	"testing"
)

func TestIgnorable(t *testing.T) {
	for text, want := range map[string]bool{
		"": true,
		"# deny all;\nmore_set_headers \"Server: a; deny all\";\nproxy_read_timeout 5s;": true,
		"proxy_set_header Upgrade $http_upgrade; proxy_set_header Host $host;":           true,
		"if ($request_method = 'OPTIONS') { add_header A b; return 204; }":               true,
		"set $origin ${scheme}x;": true,

		"internal;":                             false,
		"\"deny\" all;":                         false,
		"add_header A b#c; deny all;":           false,
		"add_header A \"b; deny all;":           false,
		"add_header A b":                        false,
		"proxy_set_header X-User \"\";":         false,
		"proxy_set_header X-Real-IP $http_x;":   false,
		"more_clear_input_headers X-User;":      false,
		"auth_request /auth;":                   false,
		"limit_except GET { deny all; }":        false,
		"location /metrics { add_header A b; }": false,
		"if ($uri ~ ^/admin) { return 301 /; }": false,
		"if ($uri ~ ^/metrics) { return 200; }": false,
		"return 444;":                           false,
		"rewrite ^/admin /404 last;":            false,
		"set $proxy_upstream_name maintenance;": false,
		"include /etc/nginx/restrictions.conf;": false,
	} {
		if got := Ignorable(text); got != want {
			t.Errorf("%s: harmless = %t, want %t", text, got, want)
		}
	}
}

func TestLosses(t *testing.T) {
	const whole, partial, closed = "whole", "partial", "closed"
	for text, want := range map[string]string{
		"if ( $a = '' ) { return 403; } set $a 1; proxy_cache off;": whole,
		`if ($http_a !~* "b)|(c") { return 403; }`:                  closed,
		"proxy_pass_request_headers on;":                            whole,
		"proxy_buffering off\ndeny all;":                            closed,
		"gzip_types text/css\ndeny all;":                            closed,
		"etag off\nlocation /a { deny all; }":                       closed,
		"proxy_raed_timeout 5;":                                     closed,
		"set $a;":                                                   closed,
		"etag on; etag off;":                                        closed,
		"if ($uri) { etag on; }":                                    closed,
		"proxy_cache zone;":                                         partial,
		"proxy_set_header A $unknown;":                              partial,
		"set $a $unknown; add_header A $a;":                         partial,
		"set $a $unknown; if ($a) { return 403; }":                  closed,
		"if ($unknown) { set $a 1; } if ($a) { return 403; }":       closed,
		"if ($unknown) { add_header A b; }":                         partial,
		"if ($unknown) { more_clear_input_headers A; }":             closed,
		"if ($uri ~ a) { unknown; }":                                partial,
		"location /a { root /etc; }":                                partial,
		"location ~ ^/a/(?=b)|/c { deny all; }":                     closed,
		"more_clear_input_headers X-*;":                             closed,
		"allow office; deny all;":                                   closed,
		"log_by_lua_block { -- }\n} include a;":                     closed,
		"} location /a {":                                           closed,
		strings.Repeat("gzip on;", maxDirectives+1):                 closed,
	} {
		v := Variables{}
		v.Declare(text)
		s, got := Compile(Location, v, text), whole
		if s.Closed() {
			got = closed
		} else if len(s.Lost) > 0 {
			got = partial
		}
		if got != want {
			t.Errorf("%.80s: %s, want %s: %q", text, got, want, s.Lost)
		}
	}
}

func TestAuthSnippetOnlyExempts(t *testing.T) {
	for _, text := range []string{"if ($http_a) { return 403; }", "if ($uri = /a) { return 200; }", "deny all;"} {
		if s := Compile(Auth, Variables{}, text); !s.Closed() || s.Exemptions() != nil {
			t.Errorf("%s does not close the Ingress", text)
		}
	}
}

func TestAmbiguousLookaheadsAreRejected(t *testing.T) {
	for _, text := range []string{"^/.*(?!a|b)c", "^/((?!a).)*b", "/(?!a|b)c", "^/a|^/(?!b|c)", "^/(?!a"} {
		if p, err := ParsePattern(text); err == nil {
			t.Errorf("%s becomes %v", text, p)
		}
	}
}

// FuzzCompile checks that an unknown directive after any text is never ignored.
func FuzzCompile(f *testing.F) {
	for _, text := range []string{
		"", `if ($uri ~* "^/(?!a)(.*)") { rewrite ^ /$1? last; }`, "location ^~ /a { allow ::1; deny all; }", "if () {}",
		"more_set_headers -s 404 'A: ${host}'; proxy_cookie_flags ~ secure;", "log_by_lua_block { '}' }",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		v := Variables{}
		v.Declare(text)
		r := Route{Server: Compile(Server, v, text), Location: Compile(Location, v, text)}
		r.Phases()
		r.Server.ServerRules()
		if !r.Location.Closed() && !Compile(Location, v, text+"\nunknown;").Closed() {
			t.Error("the snippet is not closed")
		}
	})
}

// nginx 1.22 with headers-more loads each of these snippets.
func TestUnusualSyntaxIsValid(t *testing.T) {
	for _, text := range []string{
		`if ($request_uri ~* "\${jndi:") { return 403; }`, `location ~ "\${.*}" { deny all; }`,
		"more_set_headers X-Frame-Options deny always;", "more_set_headers X-Zone: internal;",
		"more_clear_headers server auth_token x;", "access_log a combined;", "ssl_session_cache shared:S:1m builtin;",
		"proxy_cookie_flags ~ secure partitioned;", `location "/a b" {} location /a_b {}`,
		"location @a {} location @a {}", "http2_max_field_size 16kb; http2_max_field_size 8k;",
		"gzip_types" + strings.Repeat(" a/b", 70) + ";",
	} {
		if _, err := parseValid(text, Server); err != nil {
			t.Errorf("%s: got %v, want no error", text, err)
		}
	}
}

func TestUnusedTimeoutIsNoLoss(t *testing.T) {
	if got := Compile(Server, Variables{}, "location /a { proxy_read_timeout 7d; }").Lost; len(got) != 0 {
		t.Errorf("got %q, want no loss", got)
	}
}
