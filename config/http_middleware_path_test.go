package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// keysIn returns the keys of a configuration type.
func keysIn[T any]() (keys []string) {
	for _, f := range keysOf(reflect.TypeFor[T]()) {
		keys = append(keys, f.key)
	}
	return keys
}

// problemCase is a document with all its expected problems.
type problemCase struct {
	name, document string
	want           []string
}

func runProblems(t *testing.T, tests []problemCase) {
	t.Helper()
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, err := Parse("x.yaml", []byte(tt.document))
			var got []string
			for _, p := range problemsOf(t, err) {
				got = append(got, p.Error()[len("x.yaml:"):])
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("problems (-want +got):\n%s", diff)
			}
		})
	}
}

func TestCheckPathMiddlewares(t *testing.T) {
	runProblems(t, []problemCase{
		{"expressions", `
http:
  middlewares:
    a: {stripPrefixRegex: {regex: ["/a", "/(b"]}}
    b: {replacePath: {path: "a\tb"}}
    c: {replacePathRegex: {regex: "(?=x)", replacement: "/"}}
    i: {replacePathRegex: {regex: "(x)", replacement: "/$1x"}}
    d: {redirectRegex: {regex: "^http://([a-z]+)/(?P<rest>.*)", replacement: "https://$1x/${rest}$$2$2$3"}}
    e: {stripPrefixRegex: {}}
    f: {replacePathRegex: {replacement: /x}}
    g: {redirectRegex: {regex: x}}
`, []string{
			`4:42: http.middlewares.a.stripPrefixRegex.regex[1]: "/(b" is not a regular expression: missing closing ): ` + "`/(b`" + ` (the syntax is that of RE2, without lookaround and backreferences)`,
			`5:29: http.middlewares.b.replacePath.path: "/a\tb" is not a path: it must not contain control characters, ? or # (percent-encode special characters)`,
			`6:35: http.middlewares.c.replacePathRegex.regex: "(?=x)" is not a regular expression: invalid or unsupported Perl syntax: ` + "`(?=`" + ` (the syntax is that of RE2, without lookaround and backreferences)`,
			`7:55: http.middlewares.i.replacePathRegex.replacement: the expression has no group "1x" (write ${1} where a letter, digit or _ follows, and $$ for a dollar sign)`,
			`9:9: http.middlewares.e.stripPrefixRegex.regex: missing (Regular expressions for the prefix)`,
			`10:9: http.middlewares.f.replacePathRegex.regex: missing (Regular expression to match in the request path)`,
			`11:9: http.middlewares.g.redirectRegex.replacement: missing (Replacement that produces the redirect URL)`,
		}},
		{"chains", `
http:
  middlewares:
    a: {chain: {middlewares: [b, c, "d@file", nope]}}
    b: {chain: {middlewares: [e]}}
    c: {chain: {middlewares: [a]}}
    d: {chain: {middlewares: []}}
    e: {addPrefix: {prefix: /e}}
`, []string{
			`4:47: http.middlewares.a.chain.middlewares[3]: no "nope" in http.middlewares (there are a, b, c, d, e)`,
			`6:31: http.middlewares.c.chain.middlewares[0]: reference cycle: a -> c -> a`,
			`7:30: http.middlewares.d.chain.middlewares: must not be empty (Names of HTTP middlewares, in the order in which they process a request)`,
		}},
	})
}

// Nested chains multiply: ten lines could otherwise expand to a billion middlewares.
func TestChainsOfChains(t *testing.T) {
	var b strings.Builder
	b.WriteString("http:\n  middlewares:\n    m0: {addPrefix: {prefix: /a}}\n")
	for i := 1; i < 60; i++ {
		fmt.Fprintf(&b, "    m%d: {chain: {middlewares: [m%d, m%d]}}\n", i, i-1, i-1)
	}
	_, err := Parse("x.yaml", []byte(b.String()))
	if err == nil || !strings.Contains(err.Error(), "http.middlewares.m9.chain: has more than 256 middlewares after expansion") || strings.Contains(err.Error(), "m8.chain:") {
		t.Error(err)
	}
}

func TestUnchained(t *testing.T) {
	cfg := mustParse(t, "x.yaml", `
http:
  middlewares:
    a: {addPrefix: {prefix: /a}}
    b: {addPrefix: {prefix: /b}}
    ab: {chain: {middlewares: [a, "b@file"]}}
    abba: {chain: {middlewares: [ab, b, a]}}
`)
	names := []string{"b", "abba", "a"}
	if diff := cmp.Diff([]string{"b", "a", "b", "b", "a", "a"}, cfg.HTTP.Unchained(names)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if !slices.Equal(names, []string{"b", "abba", "a"}) {
		t.Error("the names that were given are changed")
	}
}

// Traefik replaces missing groups by nothing, and working configurations have such redirects.
func TestRedirectWithoutGroup(t *testing.T) {
	c, err := Parse("x.yaml", []byte("http:\n  middlewares:\n    m: {redirectRegex: {regex: '^http://', replacement: 'https://$1'}}\n"))
	if err != nil {
		t.Fatal(err)
	}
	if w := c.Warnings(); len(w) != 1 || w[0].Path != "http.middlewares.m.redirectRegex.replacement" || w[0].Line != 3 {
		t.Errorf("warnings: %v", w)
	}
}
