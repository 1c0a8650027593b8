package e2e_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const knownPlugins = `
    bouncer: { moduleName: github.com/maxlerebourg/crowdsec-bouncer-traefik-plugin, version: v1.4.5 }
    geo: { moduleName: github.com/PascalMinder/GeoBlock }
    real: { modulename: github.com/soulbalz/traefik-real-ip }
    warp: { moduleName: github.com/a-fork/cloudflarewarp }
    block: { moduleName: github.com/traefik/plugin-blockpath }
    headers: { moduleName: github.com/XciD/traefik-plugin-rewrite-headers }
    body: { moduleName: github.com/traefik/plugin-rewritebody }
    html: { moduleName: github.com/packruler/rewrite-body }
    stamp: { moduleName: example.com/stamp, version: v1.2.3 }
`

// pluginConfig returns a configuration with a router for each middleware, whose host is the middleware's name. The
// server responds with the request. Another router would take the requests of a router that is left out.
func pluginConfig(t *testing.T, plugins string, middlewares map[string]string) string {
	backend := serveHTTP(t, func(w http.ResponseWriter, r *http.Request) {
		text, _ := httputil.DumpRequest(r, true)
		w.Header().Set("Location", "http://internal/")
		_, _ = w.Write(text)
	})
	routers, definitions := "", ""
	for name, m := range middlewares {
		routers += fmt.Sprintf("    %s: { rule: Host(`%[1]s`), service: app, middlewares: [ %[1]s ] }\n", name)
		definitions += fmt.Sprintf("    %s: { %s }\n", name, m)
	}
	return fmt.Sprintf(`
onError: skip
entryPoints:
  web: { address: %q, forwardedHeaders: { trustedIPs: [ 127.0.0.1 ] } }
  direct: { address: %q }
experimental:
  plugins: %s
http:
  services: { app: { loadBalancer: { servers: [ { url: "http://%s" } ] } } }
  routers:
    rest: { rule: PathPrefix("/"), priority: 1, service: app }
%s
  middlewares:
%s`, weirtest.FreeAddr(t), weirtest.FreeAddr(t), plugins, backend, routers, definitions)
}

// pluginCase is a request, and a text in its response. The response must not contain a text that begins with !.
type pluginCase struct{ url, header, body, want string }

func (c pluginCase) response(t *testing.T, addr string) string {
	host, path, _ := strings.Cut(c.url, "/")
	conn := dial(t, addr)
	defer conn.Close()
	send(t, conn, strings.TrimSpace(fmt.Sprintf("GET /%s HTTP/1.0\r\nHost: %s\r\nContent-Length: %d\r\n%s",
		path, host, len(c.body), c.header))+"\r\n\r\n"+c.body)
	text, _ := io.ReadAll(conn)
	return string(text)
}

func checkPluginCases(t *testing.T, addr string, cases []pluginCase) {
	t.Helper()
	for _, c := range cases {
		want, absent := strings.CutPrefix(c.want, "!")
		if got := c.response(t, addr); got == "" || strings.Contains(got, want) == absent {
			t.Errorf("%s with %q: want %q, got\n%.600s", c.url, c.header, c.want, got)
		}
	}
}

func awaitLogged(t *testing.T, log func() string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		weirtest.Eventually(t, soon, func() bool { return strings.Contains(log(), text) }, "weir logs: "+text)
	}
}

func pluginFile(t *testing.T, path string, content []byte) string {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

const viaProxy = "X-Forwarded-For: "

func TestBuiltInPlugins(t *testing.T) {
	t.Parallel()
	w := weirtest.Weir(t, pluginConfig(t, knownPlugins, map[string]string{
		"real":     `plugin: { real: { excludednets: [ 198.51.100.1/24 ] } }`,
		"warp":     `plugin: { warp: { disableDefault: true, trustip: [ 127.0.0.1/32 ] } }`,
		"cdn":      `plugin: { warp: { disableDefault: false } }`,
		"block":    `plugin: { block: { regex: [ "^/admin/", "^/é" ] } }`,
		"headers":  `plugin: { headers: { rewrites: [ { Header: Location, regex: "^http:(.*)", replacement: "https:$1" } ] } }`,
		"request":  `plugin: { headers: { rewrites: { request: [ { header: X-A, regex: 1, replacement: 2 } ] } } }`,
		"body":     `plugin: { body: { rewrites: [ { regex: foo, replacement: barbar } ] } }`,
		"html":     `plugin: { html: { rewrites: [ { regex: foo, replacement: barbar } ] } }`,
		"disabled": `plugin: { bouncer: { crowdsecMode: stream, streamStartupBlock: true, banFilePath: /a, crowdsecAppsecUnreadableBodyBlock: false } }`,
		"strip":    `stripPrefix: { prefixes: [ /shop ] }`,
		"add":      `addPrefix: { prefix: /v2 }`,
		"moved":    `chain: { middlewares: [ strip, add ] }`,
		"proxied":  `rules: { request: [ { set: { port: "{port}" }, body: "<{proxy.forwardedFor};{proxy.realIP};{var.port}>" } ] }`,
		"option":   `plugin: { block: { regex: [ ^/a ], methods: [ GET ] } }`,
		"unsure":   `plugin: { bouncer: { enabled: maybe } }`,
		"missing":  `plugin: { stamp: {} }`,
	}))
	const cloudflare = "CF-Connecting-IP: 192.0.2.1\r\nCF-Visitor: {\"scheme\":\"https\"}"
	checkPluginCases(t, addressOf(t, w, "web"), []pluginCase{
		{"proxied", viaProxy + "192.0.2.1\r\nX-Real-Ip: 192.0.2.2\r\nX-Forwarded-Port: 1", "", "<192.0.2.1;192.0.2.2;1>"},
		{"real", viaProxy + "192.0.2.9, 192.0.2.1, 198.51.100.7", "", "X-Real-Ip: 192.0.2.1\r"},
	})
	checkPluginCases(t, addressOf(t, w, "direct"), []pluginCase{
		{"real", viaProxy + "192.0.2.1\r\n" + cloudflare, "", "!192.0.2.1"},
		{"warp", cloudflare, "", "X-Real-Ip: 192.0.2.1\r"}, {"warp", cloudflare, "", viaProxy + "192.0.2.1, 127.0.0.1\r"},
		{"warp", cloudflare, "", "X-Forwarded-Proto: https"}, {"cdn", cloudflare, "", "!192.0.2.1"},
		{"block/public", "", "", " 200 "}, {"block/admin/", "", "", " 403 "}, {"block/%61dmin;x/", "", "", " 403 "},
		{"block/admin%2Fx", "", "", "! 200 "}, {"block/%C3%A9", "", "", " 403 "},
		{"headers", "", "", "Location: https://internal/"}, {"request", "X-A: 1\r\nX-A: 11", "", "X-A: 2\r\nX-A: 22"},
		{"body", "", "a foo.", "a barbar."}, {"body", "Accept-Encoding: gzip", "", "!gzip"}, {"html", "", "a foo.", "a foo."},
		{"moved/shop", "", "", "GET /v2 "}, {"moved/shop/", "", "", "GET /v2/ "},
		{"proxied", viaProxy + "192.0.2.1", "", "<;;"}, {"proxied:1", "X-Forwarded-Port: 1", "", "!;1>"},
		{"disabled", "", "", " 200 "}, {"option", "", "", " 503 "}, {"unsure", "", "", " 503 "}, {"missing", "", "", " 503 "},
	})
	awaitLogged(t, w.Log, "weir build --with example.com/stamp@v1.2.3", "does not support methods", "enabled is not true")
}

func TestGeoBlock(t *testing.T) {
	t.Parallel()
	var lookups atomic.Int32
	service := serveHTTP(t, func(w http.ResponseWriter, r *http.Request) {
		lookups.Add(1)
		fmt.Fprintln(w, map[string]string{"/192.0.2.1": "NO", "/192.0.2.2": "FR", "/192.0.2.3": "nil"}[r.URL.Path])
	})
	api := fmt.Sprintf(`api: "http://%s/{ip}", apiTimeoutMs: 60000, unknownCountryApiResponse: nil, countries: [ NO ]`, service)
	database := pluginFile(t, t.TempDir()+"/countries.mmdb", weirtest.CountryDatabase(map[string]string{"192.0.2.1/32": "NO"}))
	config := pluginConfig(t, knownPlugins, map[string]string{
		"allow": `plugin: { geo: { ` + api + `, addCountryHeader: true, allowedIPAddresses: [ 192.0.2.9 ], excludedPathPatterns: [ "^[^/]+/health$" ] } }`,
		"deny":  `plugin: { geo: { ` + api + `, blackListMode: true, cacheTtlSeconds: 5, allowLocalRequests: true, ignoreAPIFailures: true } }`,
		"file":  `geoBlock: { databaseFile: ` + database + `, allowedCountries: [ "no" ], sourceHeader: X-Country }`,
	})
	w := weirtest.Weir(t, config)
	checkPluginCases(t, addressOf(t, w, "web"), []pluginCase{
		{"allow", viaProxy + "192.0.2.1", "", "X-Ipcountry: NO"}, {"allow", viaProxy + "192.0.2.1", "", " 200 "},
		{"allow", viaProxy + "192.0.2.1, 192.0.2.2", "", " 403 "}, {"allow", viaProxy + "192.0.2.3", "", " 403 "},
		{"allow", viaProxy + "192.0.2.4", "", " 403 "}, {"allow", viaProxy + "192.0.2.9", "", " 200 "},
		{"allow", "", "", " 403 "}, {"allow/health", "", "", " 200 "}, {"allow/health", "X-IPCountry: forged", "", "!forged"},
		{"deny", viaProxy + "192.0.2.1", "", " 403 "}, {"deny", viaProxy + "192.0.2.2", "", " 200 "},
		{"deny", viaProxy + "192.0.2.4", "", " 200 "}, {"deny", "", "", " 200 "}, {"deny", viaProxy + "nonsense", "", " 403 "},
		{"deny", viaProxy + "192.0.2.3", "", " 200 "},
		{"file", viaProxy + "192.0.2.1", "", " 200 "}, {"file", viaProxy + "192.0.2.2", "", " 403 "},
		{"file", viaProxy + "192.0.2.2\r\nX-Country: NO", "", " 200 "},
	})
	if n := lookups.Load(); n != 8 {
		t.Errorf("%d lookups, want 8", n)
	}
	pluginFile(t, database, weirtest.CountryDatabase(map[string]string{"192.0.2.0/24": "NO"}))
	if status, text := w.Post("/api/v1/reload", ""); status != 200 {
		t.Fatal(status, text)
	}
	checkPluginCases(t, addressOf(t, w, "web"), []pluginCase{{"file", viaProxy + "192.0.2.2", "", " 200 "}})
	checkPluginCases(t, addressOf(t, w, "direct"), []pluginCase{{"file", viaProxy + "192.0.2.2", "", " 403 "}})
}

// Debian's CrowdSec is older than AppSec, so this test has a server that follows the documented protocol.
func TestCrowdSecAppSec(t *testing.T) {
	t.Parallel()
	appSec := serveHTTP(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		switch get := func(name string) string { return r.Header.Get("X-Crowdsec-Appsec-" + name) }; {
		case get("Api-Key") != "secret" || get("Ip") != "127.0.0.1" || get("Verb") != "GET" || len(get("Http-Version")) != 2:
			w.WriteHeader(401)
		case strings.HasPrefix(get("Uri"), "/50"):
			w.WriteHeader(500 + int(get("Uri")[3]-'0'))
		case get("Uri") == "/crash":
			w.WriteHeader(500)
		case strings.Contains(get("Uri")+get("User-Agent")+string(body), "evil"):
			w.WriteHeader(403)
		}
	})
	page := pluginFile(t, t.TempDir()+"/ban.html", []byte("{{ .RemediationReason }} {{ .TraceID }}"))
	bouncer := func(host any, options string) string {
		return fmt.Sprintf(`plugin: { bouncer: { enabled: true, crowdsecMode: appsec, crowdsecLapiKey: secret, crowdsecAppsecHost: "%s", %s } }`, host, options)
	}
	const lenient = "crowdsecAppsecFailureBlock: false, crowdsecAppsecUnreachableBlock: false"
	w := weirtest.Weir(t, pluginConfig(t, knownPlugins, map[string]string{
		"waf":     bouncer(appSec, "crowdsecAppsecBodyLimit: 100000, traceHeadersCustomName: X-Id, banHTMLFilePath: "+page),
		"proxied": bouncer(appSec, "crowdsecAppsecUnreachableBlock: false"),
		"json":    bouncer(appSec, "banFilePath: "+pluginFile(t, t.TempDir()+"/ban.json", []byte("{}"))),
		"text":    bouncer(appSec, "banFilePath: "+pluginFile(t, t.TempDir()+"/ban.txt", []byte("no"))),
		"lenient": bouncer(appSec, lenient), "key": bouncer(appSec, lenient+", crowdsecAppsecKey: wrong"),
		"down": bouncer(weirtest.Refused(t), "remediationStatusCode: 429, forwardedHeadersTrustedIPs: 0.0.0.0/0, clientTrustedIPs: 10.0.0.1/8"), "open": bouncer(weirtest.Refused(t), lenient),
	}))
	checkPluginCases(t, addressOf(t, w, "web"), []pluginCase{
		{"down", viaProxy + "10.0.0.2", "", " 200 "}, {"down", viaProxy + "10.0.0.2, 192.0.2.1", "", " 429 "},
	})
	long := strings.Repeat("a", 300_000) + "evil"
	checkPluginCases(t, addressOf(t, w, "direct"), []pluginCase{
		{"waf", "X-Crowdsec-Appsec-Ip: 192.0.2.1", "fine", "\r\n\r\nfine"}, {"waf/?evil", "X-Id: <b>", "", "APPSEC &lt;b&gt;"},
		{"waf", "User-Agent: evil", "", " 403 "}, {"waf", "", long[len(long)-100_000:], " 403 "}, {"waf", "", long, "aevil"},
		{"waf/crash", "", "", " 403 "}, {"lenient/crash", "", "", " 200 "}, {"lenient/evil", "", "", " 403 "},
		{"proxied/501", "", "", " 403 "}, {"proxied/502", "", "", " 200 "}, {"proxied/503", "", "", " 200 "},
		{"proxied/504", "", "", " 200 "}, {"proxied/505", "", "", " 403 "}, {"waf/503", "", "", " 403 "},
		{"waf/evil", "", "", "text/html"}, {"json/evil", "", "", "application/json"}, {"text/evil", "", "", "text/plain"},
		{"key", "", "", " 403 "}, {"down", "", "", " 429 "}, {"open", "", "", " 200 "},
	})
}

func TestPluginsInLabels(t *testing.T) {
	t.Parallel()
	docker, addr := weirtest.StartDockerAPI(t), weirtest.FreeAddr(t)
	backend := serveHTTP(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "foo") })
	labels := map[string]string{"traefik.http.services.app.loadbalancer.server.url": fmt.Sprint("http://", backend)}
	key := pluginFile(t, t.TempDir()+"/key", []byte("secret"))
	for name, options := range map[string]string{
		"list": "block.regex=^/a,^/b", "indexed": "Block.Regex[0]=^/a{1,2}$",
		"body": "body.rewrites[1].regex=fo{1,2} body.rewrites[1].replacement=a,b body.lastmodified=true",
		"file": "bouncer.enabled=true bouncer.crowdseclapihost=" + weirtest.Refused(t) + " bouncer.crowdseclapikeyfile=" + key,
		"down": "bouncer.enabled=true bouncer.crowdseclapihost=" + weirtest.Refused(t) + " bouncer.crowdseclapikey=123 " +
			"bouncer.crowdsecmode=stream bouncer.updateintervalseconds=15 bouncer.remediationstatuscode=429",
		"missing": "stamp.numbers=1",
	} {
		labels["traefik.http.routers."+name+".rule"] = "Host(`" + name + "`)"
		labels["traefik.http.routers."+name+".middlewares"] = name
		for option := range strings.FieldsSeq(options) {
			path, value, _ := strings.Cut(option, "=")
			labels["traefik.http.middlewares."+name+".plugin."+path] = value
		}
	}
	docker.Run(weirtest.DockerContainer("app", "127.0.0.1", labels))
	w := weirtest.Weir(t, fmt.Sprintf("entryPoints: { web: { address: %q } }\nproviders: { docker: { endpoint: %q } }\n"+
		"defaults: traefik\nexperimental:\n  plugins: %s", addr, docker.Endpoint, knownPlugins))
	checkPluginCases(t, addr, []pluginCase{
		{"list/b", "", "", " 403 "}, {"list/c", "", "", " 200 "}, {"indexed/aa", "", "", " 403 "}, {"body", "", "", "\r\n\r\na,b"},
		{"down", "", "", " 429 "}, {"file", "", "", " 404 "}, {"missing", "", "", " 404 "},
	})
	awaitLogged(t, w.Log, "keyFile: a provider cannot set this key", "weir build --with example.com/stamp@v1.2.3")
}
