package server

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
)

// twoRouters returns a configuration in which the routers for /a and /b list the same middleware.
func twoRouters(defaults, middleware string, statusOfA int) string {
	return webOnly + strings.ReplaceAll(fmt.Sprintf(`defaults: %s
http:
  middlewares: { m: { %s } }
  routers:
    a: { rule: "Path('/a')", service: a, middlewares: [m] }
    b: { rule: "Path('/b')", service: b, middlewares: [m] }
  services: { a: { reply: { status: %d, body: a } }, b: { reply: { status: 200, body: b } } }
`, defaults, middleware, statusOfA), "'", "`")
}

// getWithHeader requests /a with one header, and discards the body.
func getWithHeader(t *testing.T, r *running, name, value string) *http.Response {
	t.Helper()
	req, _ := http.NewRequest("GET", "http://"+r.addr("web")+"/a", nil)
	req.Header.Set(name, value)
	res, err := httpClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	res.Body.Close()
	return res
}

func TestMiddlewareStatePerRouter(t *testing.T) {
	t.Parallel()
	for refusal, middleware := range map[string]string{
		"429": "rateLimit: { average: 1, burst: 1, period: 1h }",
		"503": `circuitBreaker: { expression: "ResponseCodeRatio(500, 600, 0, 600) > 0.5", fallbackDuration: 1h }`,
	} {
		for defaults, other := range map[string]string{"weir": refusal, "traefik": "b"} {
			text := twoRouters(defaults, middleware, 500)
			r := start(t, text)
			r.eventually(func() bool { return r.get("/a") == refusal }, "the middleware refuses requests")
			runtime.GC()
			r.mustReload(strings.Replace(text, "/b", "/c", 1))
			if a, b := r.get("/a"), r.get("/c"); a != refusal || b != other {
				t.Errorf("%s with the defaults of %s: got %s and %s, want %s and %s", middleware, defaults, a, b, refusal, other)
			}
		}
	}
}

func TestWildcardOriginWithCredentials(t *testing.T) {
	t.Parallel()
	const cors = `headers: { accessControlAllowOriginList: ["*"], accessControlAllowCredentials: true }`
	for defaults, warns := range map[string]bool{"weir": true, "traefik": false} {
		r := start(t, twoRouters(defaults, cors, 200))
		if got := getWithHeader(t, r, "Origin", "https://other.test").Header.Get("Access-Control-Allow-Origin"); got != "*" {
			t.Errorf("with the defaults of %s: got the origin %q", defaults, got)
		}
		if log := r.log.String(); strings.Contains(log, "browsers block requests with credentials") != warns {
			t.Errorf("with the defaults of %s: unexpected log:\n%s", defaults, log)
		}
	}
}

func TestInvalidUserAmongValidUsers(t *testing.T) {
	t.Parallel()
	const hash = "{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=" // of "secret"
	r := start(t, twoRouters("traefik", `basicAuth: { users: ["ann:`+hash+`", "bob:`+hash+`", "bob:secret"] }`, 200))
	for user, want := range map[string]int{"ann": 200, "bob": 401} {
		login := http.Request{Header: make(http.Header)}
		login.SetBasicAuth(user, "secret")
		if got := getWithHeader(t, r, "Authorization", login.Header.Get("Authorization")).StatusCode; got != want {
			t.Errorf("%s gets %d, want %d", user, got, want)
		}
	}
	if log := r.log.String(); !strings.Contains(log, "the user in line 3 cannot log in") || strings.Contains(log, "secret") {
		t.Errorf("unexpected log:\n%s", log)
	}
}

func TestStartWithUnwritableAccessLog(t *testing.T) {
	t.Parallel()
	r := start(t, twoRouters("traefik", "headers: {}", 200)+"accessLog: { filePath: "+t.TempDir()+" }\n")
	if got, log := r.get("/a"), r.log.String(); got != "a" || !strings.Contains(log, "continues without an access log") {
		t.Errorf("got %q, with the log:\n%s", got, log)
	}
}

func TestAliasHeadersStrategy(t *testing.T) {
	t.Parallel()
	const forwarded = http.StatusAccepted
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if strings.Contains(fmt.Sprint(req.Header), "marker") {
			w.WriteHeader(forwarded)
		}
	}))
	defer app.Close()
	for setting, want := range map[string][3]int{
		"aliasHeadersStrategy: keep":        {forwarded, forwarded, 200},
		"aliasHeadersStrategy: delete":      {200, 200, 200},
		"aliasHeadersStrategy: reject":      {400, 400, 400},
		"underscoreHeadersStrategy: reject": {400, forwarded, 200},
	} {
		r := start(t, `entryPoints: { web: { address: "127.0.0.1:0", http: { `+setting+" } } }\n"+siteOf("app", app.URL))
		for i, name := range []string{"X_User", "X.User", "X.Forwarded.For"} {
			if got := getWithHeader(t, r, name, "marker").StatusCode; got != want[i] {
				t.Errorf("%s with %s: got %d, want %d", name, setting, got, want[i])
			}
		}
	}
}
