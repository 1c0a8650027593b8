package e2e_test

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// The user ada has the password "secret".
const (
	adasLogin    = `basicAuth: { users: ["ada:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ="] }`
	adasPassword = "Authorization: Basic YWRhOnNlY3JldA==\r\n"
)

// pathCase is a request to the host of its test, and the expected result: a status, or the server and the target that it
// has received.
type pathCase struct{ path, header, want string }

// startPathRouters starts a weir with the given routers, in which ' stands for a backtick, and returns the addresses of its
// entrypoints.
func startPathRouters(t *testing.T, routers string) map[string]string {
	t.Helper()
	server := func(name string) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/auth" && strings.HasPrefix(r.Header.Get("X-Forwarded-Uri"), "/sso/") && r.Header.Get("Authorization") == "" {
				w.WriteHeader(http.StatusUnauthorized)
			}
			_, _ = io.WriteString(w, name+" "+r.RequestURI)
		}))
		t.Cleanup(s.Close)
		return s.URL
	}
	w := weirtest.Weir(t, fmt.Sprintf(`
entryPoints:
  web: { address: "127.0.0.1:0" }
  kept: { address: "127.0.0.1:0", http: { sanitizePath: false } }
  raw: { address: "127.0.0.1:0", http: { rawPath: true } }
http:
  routers:%s
  middlewares:
    login: { %s }
    office: { ipAllowList: { sourceRange: [192.0.2.0/24] } }
    nobody-abroad: { ipDenyList: { sourceRange: [192.0.2.0/24] } }
    either: { anyOf: { middlewares: [office, login] } }
    sso: { forwardAuth: { address: "%[4]s/auth" } }
    secure: { headers: { frameDeny: true } }
    strip: { stripPrefix: { prefixes: [/app] } }
    version: { addPrefix: { prefix: /v2 } }
    health: { replacePath: { path: /admin/health } }
    share: { replacePathRegex: { regex: "^/share/?(.*)", replacement: "/admin/shared/$1" } }
    unwrap: { rules: { request: [ { when: [ { value: "{path}", regex: "^/wrapped(.*)" } ], rewrite: "/{1}" } ] } }
    block: { blockPath: { regex: ["^/app/admin"] } }
    ui: { addPrefix: { prefix: /ui } }
    hide-ui: { redirectRegex: { regex: "^(http://[^/]+)/(ui|docs)/(.*)", replacement: "$1/$3" } }
    deny: { rules: { request: [ { when: [ { value: "{path}", prefix: /private/ } ], status: 403 } ] } }
    styles-only: { rules: { request: [ { when: [ { value: "{path}", regex: '\.css$' } ], last: true }, { status: 403 } ] } }
  services:
    app: { loadBalancer: { servers: [ { url: "%[3]s" } ] } }
    copy: { loadBalancer: { servers: [ { url: "%[3]s" } ] } }
    same: { weighted: { services: [ { name: copy } ] } }
    other: { loadBalancer: { servers: [ { url: "%[4]s" } ] } }
`, strings.ReplaceAll(routers, "'", "`"), adasLogin, server("app"), server("other")))
	return map[string]string{"web": addressOf(t, w, "web"), "kept": addressOf(t, w, "kept"), "raw": addressOf(t, w, "raw")}
}

func checkPaths(t *testing.T, entrypoints map[string]string, cases map[string][]pathCase) {
	t.Helper()
	for entrypoint, addr := range entrypoints {
		for host, all := range cases {
			for _, c := range all {
				text := rawHTTP(t, addr, "GET "+c.path+" HTTP/1.1\r\nHost: "+host+"\r\n"+c.header+"Connection: close\r\n\r\n")
				statuses, bodies := responses(t, strings.NewReader(text), "GET")
				got := bodies[0]
				if statuses[0] != http.StatusOK {
					got = strconv.Itoa(statuses[0])
				}
				if want := cmp.Or(c.want, "app "+c.path); got != want {
					t.Errorf("%s, %s%.80s, with a login: %t: got %.80q, want %.80q", entrypoint, host, c.path, c.header != "", got, want)
				}
			}
		}
	}
}

func TestAmbiguousPaths(t *testing.T) {
	t.Parallel()
	entrypoints := startPathRouters(t, `
    shop:    { rule: "Host('shop')", service: app, middlewares: [secure] }
    admin:   { rule: "Host('shop') && (Path('/admin') || PathPrefix('/admin/'))", service: app, middlewares: [login] }
    office:  { rule: "Host('shop') && PathPrefix('/office/')", service: app, middlewares: [office] }
    scope:   { rule: "Host('shop') && PathPrefix('/@corp/')", service: other, middlewares: [login] }
    sso:     { rule: "Host('shop') && PathPrefix('/sso/')", service: app, middlewares: [sso] }
    hidden:  { rule: "Host('shop') && PathPrefix('/hidden/')", service: noop@internal }
    open:    { rule: "Host('shop') && PathPrefix('/open/')", service: other, middlewares: [secure] }
    tool:    { rule: "Host('shop') && PathPrefix('/app/')", service: other, middlewares: [login, strip] }
    staff:   { rule: "Host('staff')", service: app, middlewares: [either] }
    styles:  { rule: "Host('staff') && PathRegexp('[.]css$')", service: other }
    public:  { rule: "Host('staff') && PathPrefix('/public/')", service: app, middlewares: [nobody-abroad] }
    project: { rule: "Host('staff') && PathPrefix('/projects/group%2Fopen/')", service: app }
    most:    { rule: "Host('most') && !PathPrefix('/admin/')", service: app }
    front:   { rule: "Host('split') && !PathPrefix('/admin/')", service: app, entryPoints: [web, kept] }
    rest:    { rule: "Host('split')", service: other }
    rules:   { rule: "Host('rules')", service: app, middlewares: [deny] }
    only:    { rule: "Host('only')", service: app, middlewares: [styles-only] }
    parent:  { rule: "Host('nested')" }
    child:   { rule: "PathPrefix('/')", parentRefs: [parent], service: app }
    guarded: { rule: "PathPrefix('/admin/')", parentRefs: [parent], service: app, middlewares: [login] }`)
	checkPaths(t, entrypoints, map[string][]pathCase{
		"shop": {
			{"/%2Fadmin/users", "", "401"}, {"/admin%2fusers", "", "401"}, {"/admin%5Cusers", "", "401"},
			{"/admin;x/users", "", "401"}, {"/;x/admin", "", "401"}, {"/admin%3Bx", "", "401"}, {"//admin", "", "401"},
			{"/%61dmin", "", "401"}, {"/office%2Fx", adasPassword, "403"}, {"/hidden%2Fx", "", "418"},
			{"/%40corp%2Fpackage", "", "401"}, {"/sso%2Fx", "", "401"},
			{"/admin;jsessionid=1?a=b", adasPassword, ""}, {"/admin/a%2Fb", adasPassword, ""}, {"/sso%2Fx?a", adasPassword, ""},
			{"/@corp%2Fpackage", adasPassword, "other /@corp%2Fpackage"}, {"/app%2Fx?a", adasPassword, "other /x?a"},
			{"/api/v4/projects/group%2Fadmin/files/a%2Fb", "", ""}, {"/@types%2Fnode", "", ""}, {"/open%2Fx", "", ""},
			{"/cart;jsessionid=1", "", ""}, {"/%252Fadmin", "", ""},
			{"/image/https%3A%2F%2Fexample.com%2F" + strings.Repeat("a", 8000) + ";w=1", "", ""},
		},
		"staff": {
			{"/secret;.css", "", "401"}, {"/secret;.css", adasPassword, "other /secret;.css"}, {"/a%2Fb.css", "", "other /a%2Fb.css"},
			{"/public%2Fx", "", "401"}, {"/public%2Fx", adasPassword, ""}, {"/public/a%2Fb", "", ""},
			{"/projects/group%2Fopen/files/a%2Fb", "", ""}, {"/projects/group%2Fclosed/files", "", "401"},
		},
		"split":  {{"/admin%2Fx", "", "other /admin%2Fx"}},
		"most":   {{"/admin%2Fx", "", "400"}, {"/a%2Fadmin/x", "", ""}},
		"rules":  {{"/private%2Fx", "", "403"}, {"/private;a/x", "", "403"}, {"/a%2Fprivate/x", "", ""}},
		"only":   {{"/secret;.css", "", "403"}, {"/a%2Fb.css", "", ""}},
		"nested": {{"/admin%2Fx", "", "401"}, {"/admin%2Fx", adasPassword, ""}, {"/a%2Fb", "", ""}},
	})
}

func TestRewrittenPaths(t *testing.T) {
	t.Parallel()
	entrypoints := startPathRouters(t, `
    site:    { rule: "Host('alias')", service: app }
    admin:   { rule: "Host('alias') && PathPrefix('/admin')", service: same, middlewares: [login] }
    hidden:  { rule: "Host('alias') && PathPrefix('/hidden')", service: noop@internal }
    foreign: { rule: "Host('alias') && PathPrefix('/foreign')", service: other, middlewares: [login] }
    alias:   { rule: "Host('alias') && PathPrefix('/app')", service: app, middlewares: [strip] }
    named:   { rule: "Host('alias') && PathPrefix('/app/admin/logo')", service: app, middlewares: [strip] }
    health:  { rule: "Host('alias') && PathPrefix('/health')", service: app, middlewares: [health] }
    share:   { rule: "Host('alias') && PathPrefix('/share')", service: app, middlewares: [share] }
    wrapped: { rule: "Host('alias') && PathPrefix('/wrapped')", service: app, middlewares: [unwrap] }
    app:     { rule: "Host('below') && PathPrefix('/app')", service: app, middlewares: [strip] }
    inner:   { rule: "Host('below') && PathPrefix('/app/admin/')", service: app, middlewares: [login, strip] }
    most:    { rule: "Host('most') && PathPrefix('/app') && !PathPrefix('/app/admin/')", service: app, middlewares: [strip] }
    all:     { rule: "Host('doors')", service: app, middlewares: [login] }
    home:    { rule: "Host('doors') && Path('/')", service: other }
    door:    { rule: "Host('doors') && PathPrefix('/app')", service: app, middlewares: [strip] }
    blocked: { rule: "Host('blocked') && PathPrefix('/app')", service: app, middlewares: [block, strip] }
    denied:  { rule: "Host('blocked') && PathPrefix('/hidden')", service: noop@internal }
    docs:    { rule: "Host('blocked') && PathPrefix('/docs')", service: noop@internal, middlewares: [hide-ui] }
    ui:      { rule: "Host('ui')", service: app, middlewares: [ui] }
    no-ui:   { rule: "Host('ui') && PathPrefix('/ui/')", service: app, middlewares: [hide-ui, login] }
    old:     { rule: "Host('moved') && PathPrefix('/admin')", service: app, middlewares: [login] }
    new:     { rule: "Host('moved') && PathPrefix('/app')", service: app, middlewares: [strip, version] }`)
	checkPaths(t, entrypoints, map[string][]pathCase{
		"alias": {
			{"/app/admin/x", "", "401"}, {"/appadmin/x", "", "401"}, {"/app/%2Fadmin", "", "401"}, {"/app;x/admin", "", "401"},
			{"/wrapped/admin", "", "401"}, {"/app/hidden", "", "400"},
			{"/app../admin", "", "400"}, {"/app./admin", "", "400"}, {"/share../x", "", "400"}, {"/wrapped./admin", "", "400"},
			{"/app/admin/x?a", adasPassword, "app /admin/x?a"}, {"/app/x", "", "app /x"}, {"/app/foreign", "", "app /foreign"},
			{"/app/a%2Fb", "", "app /a%2Fb"}, {"/app.json", "", "app /.json"}, {"/app/admin/logo.png", "", "app /admin/logo.png"},
			{"/health", "", "app /admin/health"}, {"/health/x", "", "app /admin/health"}, {"/share/x", "", "app /admin/shared/x"},
		},
		"below": {
			{"/appadmin/x", "", "400"}, {"/app%2Fadmin/x", "", "401"}, {"/appadmin%2Fx", "", "400"},
			{"/app%2Fadmin/x", adasPassword, "app /admin/x"}, {"/apps", "", "app /s"},
		},
		"most":  {{"/appadmin/x", "", "400"}, {"/app/admin%2Fx", "", "400"}, {"/apps", "", "app /s"}},
		"doors": {{"/app/x", "", "app /x"}, {"/app", "", "app /"}},
		"blocked": {
			{"/app/admin", "", "403"}, {"/appadmin", "", "403"}, {"/apps", "", "app /s"}, {"/app/hidden", "", "400"},
			{"/app/docs/x", "", "app /docs/x"},
		},
		"ui":    {{"/x", "", "app /ui/x"}},
		"moved": {{"/app/admin", "", "app /v2/admin"}},
	})
}
