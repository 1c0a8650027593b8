package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestCheckSameSite(t *testing.T) {
	service := func(cookie string) string {
		return "http:\n  services:\n    s: {loadBalancer: {servers: [{url: 'http://10.0.0.1'}], sticky: {cookie: {" + cookie + "}}}}\n"
	}
	runProblems(t, []problemCase{
		{"none", service("sameSite: none"), []string{
			"3:89: http.services.s.loadBalancer.sticky.cookie.sameSite: none requires secure: browsers reject the cookie otherwise (add secure: true, or write lax)",
		}},
	})
	for _, cookie := range []string{"sameSite: none, secure: true", "sameSite: lax", "secure: true"} {
		if _, err := Parse("x.yaml", []byte(service(cookie))); err != nil {
			t.Errorf("%s: %v", cookie, err)
		}
	}
}

func TestReplyService(t *testing.T) {
	cfg := mustParse(t, "x.yaml", soundHTTP+"    gone: {reply: {status: 410}}\n    page: {reply: {status: 503, contentType: text/html, body: \"<p>Back at 10\"}}\n")
	if r := cfg.HTTP.Services["gone"].Reply; r == nil || r.Status != 410 || r.ContentType != "text/plain; charset=utf-8" {
		t.Errorf("%+v", r)
	}
	for value, want := range map[string]string{
		`{}`:            "reply.status: missing",
		`{status: 100}`: "reply.status: 100 is below the minimum",
		`{status: 200, contentType: "a\r\nb: c"}`:                      "reply.contentType: ",
		`{status: 200, body: "` + strings.Repeat("x", 64<<10+1) + `"}`: "reply.body: longer than",
	} {
		if _, err := Parse("x.yaml", []byte(soundHTTP+"    r: {reply: "+value+"}\n")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60s: %v, want %q", value, err, want)
		}
	}
}

func TestRedirectStatus(t *testing.T) {
	for status, ok := range map[int]bool{301: true, 303: true, 308: true, 304: false, 300: false} {
		_, err := Parse("x.yaml", []byte(soundHTTP+fmt.Sprintf("  middlewares: {r: {redirectRegex: {regex: a, replacement: b, statusCode: %d}}, s: {redirectScheme: {scheme: https, statusCode: %[1]d}}}\n", status)))
		if (err == nil) != ok {
			t.Errorf("%d: %v", status, err)
		}
	}
}

func TestAddedHeaders(t *testing.T) {
	for value, want := range map[string]string{
		`{X-A: b, Via: c}`:    "",
		`{X-A: ""}`:           "addRequestHeaders.X-A: must not be empty",
		`{host: a}`:           "addRequestHeaders.host: there is only one Host",
		`{Content-Length: 5}`: "is connection-specific",
	} {
		_, err := Parse("x.yaml", []byte(soundHTTP+"  middlewares: {h: {headers: {addRequestHeaders: "+value+"}}}\n"))
		if (want == "" && err != nil) || (want != "" && (err == nil || !strings.Contains(err.Error(), want))) {
			t.Errorf("%s: %v, want %q", value, err, want)
		}
	}
}

// Moving connections is refused where clients would come back to the server that they have left.
func TestRebalanceNeedsFreeClients(t *testing.T) {
	for more, want := range map[string]string{
		"":                     "",
		"strategy: maglev":     "",
		"sticky: {cookie: {}}": "has no effect with sticky",
	} {
		text := fmt.Sprintf("http: {services: {s: {loadBalancer: {rebalance: 5m, servers: [{url: 'http://10.0.0.1'}], %s}}}}", more)
		_, err := Parse("weir.yaml", []byte(text))
		if got := fmt.Sprint(err); (err == nil) != (want == "") || (!strings.Contains(got, want) && want != "") {
			t.Errorf("%q: %v", more, err)
		}
	}
}
