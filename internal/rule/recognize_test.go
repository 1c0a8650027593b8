package rule

import (
	"strings"
	"testing"
)

// quoted lets tests write ' for the backtick, and ’ for the apostrophe.
var quoted = strings.NewReplacer("'", "`", "’", "'").Replace

func textOf(e Expr) string {
	if e == nil {
		return ""
	}
	return e.String()
}

var recognizeTests = []struct {
	text, certain string
	possible      string // only if the rule is incomplete; * = everything
	family        Family
}{
	{text: "Host('a.test') && PathPrefix('/admin'", certain: "Host('a.test') && PathPrefix('/admin')"},
	{text: "Host('a.test) && PathPrefix('/admin')", certain: "Host('a.test') && PathPrefix('/admin')"},
	{text: "Host(’a.test’) & PathPrefix(“/admin”)", certain: "Host('a.test') && PathPrefix('/admin')"},
	{text: "Host(a.test) AND Path(admin)", certain: "Host('a.test') && PathPrefix('/admin')"},
	{text: "Host:a.test,b.test;PathPrefixStrip:/admin", certain: "PathPrefix('/admin') && (Host('a.test') || Host('b.test'))"},
	{text: "Hots('a.test') && PathPrefx('/admin')", certain: "Host('a.test') && PathPrefix('/admin')"},
	{text: "Domain('a.test') && URL('/admin/*')", certain: "Host('a.test') && PathPrefix('/admin')"},
	{text: "Host('https://a.test:8443/')", certain: "Host('a.test')"},
	{text: "HostRegexp('*.a.test')", certain: "Host('*.a.test')"},
	{text: "HostSNI('a.test')", certain: "Host('a.test')"},
	{text: "Host('a.test') && PathPrefix('/a')", certain: "HostSNI('a.test')", family: TCP},
	{text: "Host('a.test') && Host('b.test')", certain: "Host('a.test') || Host('b.test')"},
	{text: "Host('a.test') && Method('GET', 'POST')", certain: "Host('a.test')"},
	{text: "Host('a.test') &&", certain: "Host('a.test')"},
	{text: "Host('a.test') ||", certain: "Host('a.test')"},
	{text: "(Host('a.test') && !Path('/open')", certain: "Host('a.test') && !Path('/open')"},
	{text: "Host('a.test') && !Pth('/open')", certain: "Host('a.test')"},
	{text: "Host('a.test') && PathRegexp('^/admins?/(?!x)')", certain: "Host('a.test') && PathPrefix('/admin')"},
	{text: "PathPrefix('/admin', '/internal')", certain: "PathPrefix('/admin') || PathPrefix('/internal')"},

	{text: "Host('') && PathPrefix('/admin')", possible: "PathPrefix('/admin')"},
	{text: "Host('${DOMAIN}')", possible: "*"},
	{text: "(Host('a.test') || Host('')) && Path('/x')", certain: "Host('a.test') && Path('/x')", possible: "Path('/x')"},
	{text: "Tenant('a') && Path('/x')", possible: "Path('/x')"},
	{text: "PathPrefix('')", possible: "*"},
	{text: "the admin pages", possible: "*"},
	{text: "", possible: "*"},
}

func TestRecognize(t *testing.T) {
	for _, tt := range recognizeTests {
		if tt.family == 0 {
			tt.family = HTTP
		}
		r := Recognize(quoted(tt.text), tt.family)
		if got := textOf(r.Certain); got != quoted(tt.certain) {
			t.Errorf("%s: Certain is %q, want %q", tt.text, got, tt.certain)
		}
		if r.Incomplete != (tt.possible != "") || (r.Incomplete && textOf(r.Possible) != quoted(strings.TrimPrefix(tt.possible, "*"))) {
			t.Errorf("%s: Incomplete is %t and Possible %q, want %q", tt.text, r.Incomplete, textOf(r.Possible), tt.possible)
		}
	}
}

func FuzzRecognize(f *testing.F) {
	for _, tt := range recognizeTests {
		f.Add(quoted(tt.text), false)
	}
	f.Add(strings.Repeat("(!", 1000), true)
	f.Fuzz(func(t *testing.T, text string, tcp bool) {
		family := HTTP
		if tcp {
			family = TCP
		}
		r := Recognize(text, family)
		for _, e := range []Expr{r.Certain, r.Possible} {
			if e == nil {
				continue
			}
			if errs := Check(e, family); errs != nil {
				t.Errorf("%q is recognized as %s: %v", text, e, errs[0])
			}
		}
	})
}

func TestImplies(t *testing.T) {
	for _, tt := range []struct {
		a, b string
		want bool
	}{
		{"Host('a.test') && Path('/x/y')", "Host('a.test')", true},
		{"Host('a.test')", "Host('a.test') && PathPrefix('/x')", false},
		{"Host('a.test') && Path('/x/y')", "PathPrefix('/x') && Host('*.test')", true},
		{"Host('a.test') || Host('b.test')", "Host('a.test')", false},
		{"Host('a.test') || Host('b.test')", "Host('b.test') || Host('a.test')", true},
		{"!Method('GET')", "PathPrefix('/')", true},
		{"Path('/x')", "HostRegexp('.+')", true},
		{"Host('a.test')", "HostRegexp('[.]test$')", true},
		{"Host('*.test')", "Host('a.test')", false},
		{"!Method('GET')", "Host('a.test')", false},
	} {
		a, errA := Parse(quoted(tt.a))
		b, errB := Parse(quoted(tt.b))
		if errA != nil || errB != nil {
			t.Fatal(errA, errB)
		}
		if got := Implies(a, b); got != tt.want {
			t.Errorf("Implies(%s, %s) = %t", a, b, got)
		}
	}
}
