package e2e_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// writeYAML writes a configuration file and returns its path.
func writeYAML(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "weir.yaml")
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}

const withSecrets = `
log: { level: debug }
accessLog: { path: /dev/null, format: json, fields: { headers: { defaultMode: keep } } }
entryPoints: { web: { address: "127.0.0.1:0" } }
providers: { http: { endpoint: "http://PROVIDER/?token=SECRET" } }
tracing: { otlp: { http: { endpoint: "http://u:SECRET@DEAD/?token=SECRET" } } }
tcp:
  services:
    echo: { loadBalancer: { servers: [ { address: "ECHO" } ], healthCheck: { send: "AUTH SECRET\r\n", expect: "+SECRET", interval: 100ms, timeout: 100ms } } }
http:
  routers:
    auth:  { rule: "Header('X-Auth', 'SECRET') && Query('token', 'SECRET')", service: sleep, middlewares: [ set, auth ] }
    sleep: { rule: "Path('/sleep') || QueryRegexp('token', '^SECRET2')", service: sleep }
  middlewares:
    set:   { headers: { customRequestHeaders: { X-Colour: SECRET }, sslProxyHeaders: { X-Proxy: SECRET } } }
    auth:  { forwardAuth: { address: "http://SECRET@DEAD/?token=SECRET" } }
    users: { basicAuth: { users: [ "ann:{SHA}SECRETSECRETSECRETSECRETSEA=" ] } }
  services:
    run:   { loadBalancer: { servers: [ { url: "http://DEAD" } ], healthCheck: { path: "/?token=SECRET" }, holdFor: 1s, onDemand: { command: [ start, SECRET ] } } }
    sleep: { loadBalancer: { discovery: { http: { url: "http://DEAD/?token=SECRET" } }, holdFor: 10ms, onDemand: { url: "http://DEAD/?token=SECRET" } } }
`

const providedSecrets = `
http:
  routers:
    good: { rule: "HeaderRegexp('X-Auth', 'SECRET3')", service: noop@internal }
    bad:  { rule: "HeaderRegexp('X-Auth', '(SECRET')", service: noop@internal }
  services:
    wrong: { loadBalancer: { servers: [ { url: "ftp://u:SECRET@a/?token=SECRET" } ] } }
`

// Secrets of the configuration appear in no response of the admin endpoint, in no output of a command, and not in the log.
func TestSecretsAreNeverShown(t *testing.T) {
	t.Parallel()
	provider := serveHTTP(t, func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(strings.ReplaceAll(providedSecrets, "'", "`")))
	})
	config := strings.NewReplacer("PROVIDER", provider, "DEAD", weirtest.Refused(t), "ECHO", weirtest.Serve(t, weirtest.Echo).Addr, "'", "`").Replace(withSecrets)
	w := weirtest.Weir(t, config)
	get := func(target string) {
		rawHTTP(t, addressOf(t, w, "web"), "GET "+target+" HTTP/1.1\r\nHost: a\r\nX-Auth: SECRET\r\nConnection: close\r\n\r\n")
	}
	get("/?token=SECRET")
	weirtest.Eventually(t, soon, func() bool {
		get("/sleep") // repeatedly: onDemand runs only if a request still waits when weir checks
		return strings.Contains(w.Log(), "onDemand has failed")
	}, "the log has the failure of onDemand")
	w.Write(strings.Replace(config, "http://SECRET@", "ftp://SECRET@", 1))
	shown := map[string]string{"reload": weir(t, "reload", "--admin", w.Admin).stderr, "check": weir(t, "check", "-c", w.File).stderr}
	for path, want := range map[string]string{
		"/api/v1/errors": "/?(hidden)", "/api/v1/backends": "the rest is hidden", "/api/v1/routers": "good@http",
		"/api/v1/sources": "wrong@http", "/api/v1/events": "ftp://(hidden)@",
	} {
		weirtest.Eventually(t, soon, func() bool { _, body := w.Get(path); return strings.Contains(body, want) }, path+" shows "+want)
	}
	weirtest.Eventually(t, soon, func() bool { return strings.Contains(w.Log(), "authentication server failed") }, "the log has the failure of forwardAuth")
	_, index := w.Get("/")
	for line := range strings.Lines(index + "GET /readyz?verbose\n") {
		if path, ok := strings.CutPrefix(line, "GET "); ok {
			for _, kind := range []string{"routers", "services", "middlewares"} {
				path := strings.ReplaceAll(strings.TrimSpace(path), "{kind}", kind)
				_, shown[path] = w.Get(path)
			}
		}
	}
	file := writeYAML(t, config)
	shown["dump"], shown["log"] = weir(t, "config", "dump", "-c", file).stdout, w.Log()
	for _, where := range []string{"reload", "check", "dump", "/api/v1/config", "/api/rawdata", "/api/http/routers"} {
		if !strings.Contains(shown[where], "(hidden)") {
			t.Errorf("%s hides nothing:\n%s", where, shown[where])
		}
	}
	for where, text := range shown {
		for line := range strings.Lines(text) {
			if strings.Contains(line, "SECRET") {
				t.Errorf("%s shows a secret: %s", where, line)
			}
		}
	}
	if dump := weir(t, "config", "dump", "--secrets", "-c", file).stdout; strings.Count(dump, "SECRET") != strings.Count(config, "SECRET") {
		t.Errorf("--secrets does not print all secrets:\n%s", dump)
	}
}

func TestClusterWithoutKeyIsAWarning(t *testing.T) {
	t.Parallel()
	const want = "every user of this host can join the cluster"
	w := weirtest.Weir(t, `cluster: { name: c, bind: "`+weirtest.FreeAddr(t)+`", stateFile: "`+filepath.Join(t.TempDir(), "state")+`" }`)
	if r := weir(t, "check", "-c", w.File); r.code != 0 || !strings.Contains(r.stdout+r.stderr, want) {
		t.Errorf("weir check: %+v", r)
	}
	weirtest.Eventually(t, soon, func() bool { return strings.Contains(w.Log(), want) }, "the log has the warning")
}
