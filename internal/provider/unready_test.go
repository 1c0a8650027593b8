package provider

import "testing"

func TestUnreadyRouterComesLast(t *testing.T) {
	const own = "; http.routers.a.middlewares=m; http.middlewares.m."
	const strip = "; http.middlewares.s.stripprefix.prefixes=/a"
	const login = "; http.middlewares.l.basicauth.users=u"
	for labels, yields := range map[string]bool{
		"":                                     true,
		"; http.routers.a.tls.certresolver=le": true,
		own + "retry.attempts=2":               true,
		own + "basicauth.users=u":              false,
		"; http.routers.a.middlewares=login@file":   false,
		"; http.routers.a.midlewares=login":         false,
		"; http.routers.a.tls.options=mutual@file":  false,
		"; http.routers.a.service=deny@file":        false,
		"; http.services.a.middlewares=login":       false,
		"; http.services.a.loadbalancer.holdfor=5s": false,
		"; docker.allownonrunning=true":             false,

		own + "stripprefix.prefixes=/a":               true,
		own + "stripprefixregex.regex=/a":             true,
		own + "addprefix.prefix=/public":              false,
		own + "redirectscheme.scheme=https":           false,
		own + "chain.middlewares=s" + strip:           true,
		own + "chain.middlewares=s,l" + strip + login: false,
		own + "chain.middlewares=m,l" + login:         false,
		own + "chain.middlewares=s,l@file" + strip:    false,
		own + "chain.midlewares=l" + login:            false,
	} {
		labels = "http.routers.a.rule=x; http.routers.a.priority=7; http.services.a.loadbalancer.server.port=80" + labels
		unready := container(1, labels)
		unready.Ready = false
		j := Joiner{Options: options()}
		j.UnreadyLast = true
		check := func(state string, want bool, objects ...Object) {
			items, _ := j.Join(objects)
			i, _ := Find(items, "http.routers.a@docker")
			if got := claimOf(items[i].Path, items[i].Value, nil).priority; (got < 0) != want {
				t.Errorf("%s, %s: priority %d", labels, state, got)
			}
		}
		check("unready", yields, unready)
		check("ready replica", false, unready, container(2, labels))
		check("replica stopped", yields, unready)
		check("ready", false, container(1, labels))
		j.UnreadyLast = false
		check("weir's defaults", false, unready)
	}
}
