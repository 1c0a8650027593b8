package ingress

import "testing"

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
    hash: {rule: 'Host("hash")', service: hash}
  middlewares:
    office-or-login: {anyOf: {middlewares: [office, login, password]}}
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
          - {when: {value: "{path}", regex: "^/img(.*)"}, rewrite: "/static/{1}"}
          - {when: {value: "{query.to}"}, redirect: "https://{query.to}.test{path}"}
          - {when: {value: "{path}", prefix: /sneak}, rewrite: /office, reroute: true}
        response:
          - {location: {from: "http://inner", to: "{scheme}://{host}"}}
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
