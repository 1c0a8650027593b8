package gateway

import (
	"regexp"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

// kindAndValue returns the only entry of an encoded middleware.
func kindAndValue(m dynamic.Middleware) (string, dynamic.Tree) {
	for kind, value := range dynamic.AsTree(dynamic.Encode(m)) {
		return kind, dynamic.AsTree(value)
	}
	return "", nil
}

// replaced applies a middleware with a regular expression as weir does.
func replaced(t *testing.T, m dynamic.Middleware, text string) string {
	t.Helper()
	_, value := kindAndValue(m)
	expression, err := regexp.Compile(value["regex"].(string))
	if err != nil {
		t.Fatal(err)
	}
	return expression.ReplaceAllString(text, value["replacement"].(string))
}

func TestRedirects(t *testing.T) {
	for _, tt := range []struct {
		name, filter string
		https        bool
		url, want    string
	}{
		{"another scheme", "scheme: https", false, "http://a.example:80/b?c=http://d", "https://a.example/b?c=http://d"},
		{"the scheme of the listener", "hostname: b.example", true, "https://a.example/b", "https://b.example/b"},
		{"the port of the listener", "hostname: b.example", false, "http://a.example:8080/", "http://b.example:8080/"},
		{"another port", "port: 8443, scheme: https", false, "http://[::1]:8080/a", "https://[::1]:8443/a"},
		{"a whole path", "path: { type: ReplaceFullPath, replaceFullPath: /$1 }, scheme: https", false, "http://a/b/c?d", "https://a/$1?d"},
		{"a prefix", "path: { type: ReplacePrefixMatch, replacePrefixMatch: /new/ }, scheme: https", false, "http://a/old/x?d", "https://a/new/x?d"},
		{"a prefix alone", "path: { type: ReplacePrefixMatch, replacePrefixMatch: /new }, scheme: https", false, "http://a/old?d", "https://a/new?d"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := parse(t, base+"kind: HTTPRoute\nmetadata: { name: r, namespace: shop }\nspec:\n  parentRefs: [ { name: edge } ]\n  rules:\n"+
				"  - { matches: [ { path: { type: PathPrefix, value: /old } } ], filters: [ { type: RequestRedirect, requestRedirect: { "+tt.filter+" } } ] }")
			rule := &httpRule{Rule: &c.Routes[0].Spec.Rules[0]}
			l := &listener{Listener: &Listener{Protocol: "HTTP", Port: 8080}}
			if tt.https {
				l.Protocol, l.Port = "HTTPS", 443
			}
			if got := replaced(t, rule.Filters[0].RequestRedirect.value(l, rule.prefix()), tt.url); got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
			if got := flat(Translate(c, options()).Items); !strings.Contains(got, "http.middlewares.shop/r/0/0/80.redirectRegex.statusCode=302") {
				t.Errorf("no redirect in\n%s", got)
			}
		})
	}
}

func TestRewrites(t *testing.T) {
	for _, tt := range []struct{ prefix, with, path, want string }{
		{"/old", "/new", "/old/a", "/new/a"}, {"/old", "/new/", "/old", "/new"}, {"/old", "/", "/old/a", "/a"}, {"", "/new", "/a", "/new/a"}, {"", "/new/", "/a", "/new/a"}, {"/a.b", "/$x", "/a.b/c", "/$x/c"},
	} {
		value := (&PathModifier{Type: "ReplacePrefixMatch", ReplacePrefixMatch: tt.with}).rewrite(tt.prefix)
		kind, _ := kindAndValue(value)
		if got := replaced(t, value, tt.path); kind != "replacePathRegex" || got != tt.want {
			t.Errorf("%s with %s in place of %s: %s, want %s", tt.path, tt.with, tt.prefix, got, tt.want)
		}
	}
}

func TestWildcardOriginIsEchoedOnlyWithCredentials(t *testing.T) {
	h := (&CORS{AllowOrigins: []string{"*"}, AllowCredentials: true}).value().Headers
	if len(h.AllowOrigins) > 0 || !regexp.MustCompile(h.AllowOriginsRegex[0]).MatchString("https://a.example") {
		t.Errorf("with credentials: got %q and %q", h.AllowOrigins, h.AllowOriginsRegex)
	}
	if h = (&CORS{AllowOrigins: []string{"*"}}).value().Headers; len(h.AllowOriginsRegex) > 0 || h.AllowOrigins[0] != "*" {
		t.Errorf("without credentials: got %q and %q", h.AllowOrigins, h.AllowOriginsRegex)
	}
}
