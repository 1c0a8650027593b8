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
