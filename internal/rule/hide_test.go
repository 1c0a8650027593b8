package rule

import (
	"strings"
	"testing"
)

func TestHide(t *testing.T) {
	for _, tt := range []struct{ text, want string }{
		{"Host('a') && Path('/header')", "Host('a') && Path('/header')"},
		{"Header('X-Key', 's') && Host('a')", "Header('X-Key', (hidden)) && Host('a')"},
		{"!headerregexp ( \"X\" ,\n\"s\\\")\" )", "!headerregexp ( \"X\", (hidden))"},
		{"(Query('a', 's)') || QueryRegexp('b', '^(s|t)$'))", "(Query('a', (hidden)) || QueryRegexp('b', (hidden)))"},
		{"Query('debug')", "Query('debug')"},
		{"Path('/Query(') && Header('a', 's')", "Path('/Query(') && Header('a', (hidden))"},
		{"Headers('a', 's') && Query('b=s', 'c=s')", "Headers('a', (hidden)) && Query((hidden))"},
		{"Header('a', '{{ index .Labels \"s\" }}')", "Header('a', (hidden))"},
		{"Header('a', 's", "Header('a', (hidden))"},
		{"Header(a, s)", "Header((hidden))"},
	} {
		text, want := strings.ReplaceAll(tt.text, "'", "`"), strings.ReplaceAll(tt.want, "'", "`")
		got := Hide(text)
		if got != want || Hide(got) != want {
			t.Errorf("Hide(%q) = %q, and then %q; want %q", text, got, Hide(got), want)
		}
		if _, err := Parse(got); err == nil && got != text {
			t.Errorf("%q is a valid rule", got)
		}
	}
}
