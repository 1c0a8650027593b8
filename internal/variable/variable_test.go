package variable

import (
	"bytes"
	"net/url"
	"testing"
)

// same gives every variable the same value.
type same string

func (s same) Append(dst []byte, _ ID, _ string) []byte { return append(dst, s...) }

func mustParse(t testing.TB, text string) Template {
	t.Helper()
	template, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return template
}

func TestExpand(t *testing.T) {
	const refused = "refused"
	for _, tt := range []struct {
		context               Context
		template, value, want string
	}{
		{Raw, `{"a": {lbrace}host} {host}}`, "h", `{"a": {host} h}`},
		{HeaderValue, "{decodedPath}", "/a\r\nB: c", "/a%0D%0AB: c"},
		{HeaderValue, "{uri|escape}", "/a?b", "%2Fa%3Fb"},
		{CookieAttribute, "/{header.A}; Secure", "a; Domain=b", "/a%3B Domain=b; Secure"},
		{HTML, "<b>{header.A}", "<i>", "<b>&#x3C;i&#x3E;"},
		{JSON, `"{header.A}"`, `"`, `"\u0022"`},
		{URL, "https://a{uri}", "/b%20?c=d&e", "https://a/b%20?c=d&e"},
		{URL, "https://a{header.A}", ".evil", "https://a/.evil"},
		{URL, "https://{hostPort}/", "[::1]:80", "https://[::1]:80/"},
		{URL, "https://{header.A}.a/", "evil/", refused},
		{URL, "{header.A}://a/", "javascript", refused},
		{URL, "{header.A}://a/", "https", "https://a/"},
		{URL, "{header.A}", "https://evil", "https%3A%2F%2Fevil"},
		{URL, "{originalURI}", "//evil", "/evil"},
		{URL, "/{header.A}/evil", "", "/evil"},
		{URL, "/a/{header.A}/b", "..", refused},
		{URL, "/a{originalURI}", "/%2e%2E/b", refused},
		{URL, "/a{decodedPath}", "/b c?%41", "/a/b%20c%3F%2541"},
		{URL, "/?next={uri}", "/a%20?b&c#", "/?next=/a%2520%3Fb%26c%23"},
		{URL, "/?next={uri|escape}", "/a", "/?next=%2Fa"},
		{URL, "/?a&{query}", "b=c&d", "/?a&b=c&d"},
		{URL, "/?a={query}", "b&d", "/?a=b%26d"},
		{URL, "/?{query}", "", "/"},
	} {
		s := Scope{Source: same(tt.value)}
		s.Set("copy", mustParse(t, tt.template))
		for _, text := range []string{tt.template, "{var.copy}"} {
			s.Err = nil
			got := string(s.Expand(mustParse(t, text), tt.context))
			if s.Err != nil {
				got = refused
			}
			if got != tt.want {
				t.Errorf("%s as %s with %q: got %q, want %q", tt.template, text, tt.value, got, tt.want)
			}
		}
	}
}

func TestParseErrors(t *testing.T) {
	for _, text := range []string{"{hots}", "{header}", "{header.}", "{host.a}", "{0}", "{host|upper}"} {
		if _, err := Parse(text); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}

func TestGrowthIsBounded(t *testing.T) {
	s, double := Scope{Source: same("a")}, mustParse(t, "{var.a}{var.a}{host}")
	for range 64 {
		s.Set("a", double)
	}
	if s.Err != ErrTooLong {
		t.Errorf("error %v", s.Err)
	}
}

func TestNoAllocations(t *testing.T) {
	var s Scope
	value, address := mustParse(t, "{uri|escape}"), mustParse(t, "https://{host}{path}?a={var.a}")
	if n := testing.AllocsPerRun(100, func() {
		s.Source = same("a")
		s.Set("a", value)
		s.Expand(address, URL)
		s.Reset()
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

// FuzzStructure checks that no value changes the host or the parameters of a URL, or ends a header.
func FuzzStructure(f *testing.F) {
	for _, value := range []string{"", "/", "//b", `/\b`, "@b", "a&b=c#d", "\r\n", "%", "b:c", "{{host}}"} {
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		value = value[:min(len(value), 500)]
		for _, v := range []string{"{header.A}", "{path}", "{decodedPath}", "{query.a}", "{query}", "{hostPort}"} {
			for prefix, host := range map[string]string{"https://a": "a", "/": "", "": ""} {
				s := Scope{Source: same(value)}
				got := string(s.Expand(mustParse(t, prefix+v+"/"+v+"?k="+v+"&l={uri}"), URL))
				if s.Err != nil {
					continue
				}
				u, err := url.Parse(got)
				if err != nil || u.Host != host || u.Fragment != "" || len(u.Query()) != 2 || u.Query().Get("l") != value {
					t.Errorf("%s%s gives %q: %v", prefix, v, got, err)
				}
			}
		}
		s := Scope{Source: same(value)}
		if got := s.Expand(mustParse(t, "{decodedPath}"), HeaderValue); bytes.ContainsAny(got, "\r\n\x00") {
			t.Errorf("header value %q", got)
		}
		if got := s.Expand(mustParse(t, Quote(value)), Raw); string(got) != value {
			t.Errorf("quoted text becomes %q", got)
		}
	})
}
