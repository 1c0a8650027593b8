package ingress

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
)

// TestFeaturesInFiles uses the features that the annotations are built on, without Kubernetes.
func TestFeaturesInFiles(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	config := `
http:
  routers:
    office: {rule: 'Path("/office")', middlewares: [office-or-login, mark], service: main}
    away: {rule: 'Path("/away")', middlewares: [all-three, mark], service: main}
    rules: {rule: 'PathPrefix("/")', priority: 1, middlewares: [edit], service: main}
    parent: {rule: 'Path("/child")', middlewares: [office-or-login]}
    child: {rule: 'Path("/child")', parentRefs: [parent], middlewares: [chained], service: main}
    hash: {rule: 'Host("hash")', service: hash}
  middlewares:
    office-or-login: {anyOf: {middlewares: [office, login, password]}}
    chained: {chain: {middlewares: [all-three, mark]}}
    all-three: {anyOf: {middlewares: [elsewhere, login, password]}}
    office: {ipAllowList: {sourceRange: [127.0.0.0/8]}}
    elsewhere: {ipAllowList: {sourceRange: [192.0.2.0/24]}}
    login:
      forwardAuth:
        {address: "http://%LOGIN/{header.Team}", variables: true, forwardBody: true,
         authResponseHeaders: [Remote-User, Seen]}
    password: {basicAuth: {users: ["ann:` + passwordHash + `"], headerField: X-User}}
    mark: {rules: {request: [{headers: {Marked: "{user}!"}}]}}
    edit:
      rules:
        request:
          - {when: [{value: "{path}", regex: "^/img(.*)"}], rewrite: "/static/{1}"}
          - {when: [{value: "{query.to}"}], redirect: "https://{query.to}.test{path}"}
          - {when: [{value: "{path}", prefix: /sneak}], rewrite: /office, reroute: true}
        response:
          - {location: [{from: "http://inner", to: "{scheme}://{host}"}]}
  services:
    main: {loadBalancer: {servers: [{url: "http://%MAIN"}]}}
    hash:
      loadBalancer:
        {strategy: hrw, hashBy: "{header.A}{cookie.b}{path}", servers: [{url: "http://%MAIN"}, {url: "http://%OTHER"}]}`
	w.start(config)
	w.check(t, "a.test", `
		/office | Remote-User: a | X-User: a | X_User: a => >Marked: ! | !>Remote-User: * | !>X-User: * | !>X_user: *
		/away => 401 | Www-Authenticate: Basic *
		POST /away | Size: 100000 => 401
		POST /away | Size: 100000 | Cookie: session=1 | Team: a/b?c => >Seen: GET /a%2Fb%3Fc | >Marked: !
		/away | Authorization: Basic YW5uOm5v => 401
		/away | %PASSWORD | Remote-User: a => >Marked: ann! | !>Remote-User: *
		/child => 401
		/child | %PASSWORD => >Marked: ann!
		/img/a?b => main /static/a?b
		/img../a => 400
		/a?to=b => 302 | Location: https://b.test/a
		/a?to=evil/ => 400
		/sneak => 404
		/ | Send-Location: http://inner/a => Location: http://HOST/a`)
	for _, format := range []string{"/%d", "/ | A: %d", "/ | Cookie: b=%d"} {
		w.checkHashing(t, "hash", format)
	}
}

// TestProviderChanges adds a service with a stick table to a running provider, and shortens an anyOf.
func TestProviderChanges(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	var withTable atomic.Bool
	pods := strings.NewReplacer(w.names...)
	w.serve("document", nil, func(out http.ResponseWriter, _ *http.Request) {
		routers, services := `a: {rule: 'Host("a")', service: a}`, `a: {loadBalancer: {servers: [{url: "http://%MAIN"}]}}`
		routers += `, c: {rule: 'Host("c")', middlewares: [any, any, mark], service: a}`
		members := "away, away, office"
		if withTable.Load() {
			members = "office"
			routers += `, b: {rule: 'Host("b")', service: b}`
			services += `, b: {loadBalancer: {stickTable: users, hashBy: "{header.User}", slowStart: 0s,` +
				` servers: [{url: "http://%MAIN"}, {url: "http://%OTHER"}]}}`
		}
		list := `any: {anyOf: {middlewares: [` + members + `]}}, away: {ipAllowList: {sourceRange: [192.0.2.1]}},` +
			` office: {ipAllowList: {sourceRange: [127.0.0.1]}}, mark: {rules: {request: [{status: 418}]}}`
		fmt.Fprintf(out, "http: {routers: {%s}, services: {%s}, middlewares: {%s}}", routers, pods.Replace(services), list)
	})
	w.start("stickTables: {users: {}}\nproviders: {http: {endpoint: 'http://%DOCUMENT', pollInterval: 1s}}")
	w.await("a", "/", "200")
	w.check(t, "c", "/ => 418")
	withTable.Store(true)
	w.await("b", "/", "200")
	w.check(t, "c", "/ => 418")
	w.checkHashing(t, "b", "/ | User: %d")
}
