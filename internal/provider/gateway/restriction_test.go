package gateway

import "testing"

func TestLiteralPrefix(t *testing.T) {
	for expression, want := range map[string]string{
		"/a": "/a", "^/a/(?!b)": "/a/", "(?i)/a.b": "/a", "/ab*(?!c)": "/a", "/aé?(?!c)": "/a", "/ab{0}(?!c)": "/a", "/ab+(?!c)": "/ab", "/a|/b(?!c)": "", "/a(?!b|c)": "/a", "/a(?!b)|/c": "",
		`/a\.b(?!c)`: "/a", "(/a)(?!b)": "", "": "",
	} {
		if got := literalPrefix(expression); got != want {
			t.Errorf("%s: %q, want %q", expression, got, want)
		}
	}
}

func TestHarmlessNginx(t *testing.T) {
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
		if got := harmlessNginx(text); got != want {
			t.Errorf("%s: harmless = %t, want %t", text, got, want)
		}
	}
}
