package access_test

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// workload is a container, or an instance of a service.
type workload struct {
	name   string
	port   int
	labels map[string]string
}

// labels describes a site in Traefik's labels. All providers except those of Kubernetes are encoded from it.
type labels struct {
	*world
	app       workload
	neighbour workload // without labels if there is none

	open, protected, auth string // prefixes of the labels of the two routers and the middleware
}

// labelsOf returns the labels of a site with its fault.
func (w *world) labelsOf(s *site) *labels {
	l := &labels{
		world:     w,
		app:       workload{s.name, w.sitePort, make(map[string]string)},
		neighbour: workload{"next-to-" + s.name, w.neighbourPort, make(map[string]string)},
		open:      "traefik.http.routers." + s.name + ".",
		protected: "traefik.http.routers." + s.name + "-admin.",
		auth:      "traefik.http.middlewares." + s.name + "-auth.",
	}
	l.app.serve(s.name)
	l.app.route(s, l.open, s.name, fmt.Sprintf("Host(`%s`)", s.host()))
	l.app.route(s, l.protected, s.name, fmt.Sprintf("Host(`%s`) && PathPrefix(`/admin`)", s.protectedHost()))
	switch s.guard {
	case login:
		l.app.labels[l.auth+"basicauth.users"] = userLine("alice")
		l.set("middlewares", s.name+"-auth")
	case allowList:
		l.app.labels[l.auth+"ipallowlist.sourcerange"] = allowedClient
		l.set("middlewares", s.name+"-auth")
	case certificate:
		l.app.labels[l.open+"rule"] = fmt.Sprintf("HostRegexp(`^(.+[.])?%s$`)", regexp.QuoteMeta(s.host()))
		l.app.labels[l.open+"priority"] = "1"
		delete(l.app.labels, l.protected+"tls")
		l.set("tls.options", "mutual@file")
	}
	if s.fault.edit != nil {
		s.fault.edit(s, l)
	}
	return l
}

func (w *workload) serve(service string) {
	w.labels["traefik.http.services."+service+".loadbalancer.server.port"] = strconv.Itoa(w.port)
}

// route adds a router on the entrypoint of the site.
func (w *workload) route(s *site, router, service, rule string) {
	w.labels[router+"rule"], w.labels[router+"service"], w.labels[router+"entrypoints"] = rule, service, "web"
	if s.tls {
		w.labels[router+"entrypoints"], w.labels[router+"tls"] = "secure", "true"
	}
}

// set sets a key of the protected router.
func (l *labels) set(key, value string) { l.app.labels[l.protected+key] = value }

// rename replaces the start of the site's label names.
func (l *labels) rename(from, to string) {
	for _, name := range slices.Collect(maps.Keys(l.app.labels)) {
		if rest, ok := strings.CutPrefix(name, from); ok {
			l.app.labels[to+rest] = l.app.labels[name]
			delete(l.app.labels, name)
		}
	}
}

// addNeighbour adds a newer workload with a host of its own, and returns the prefix of its router's labels.
func (l *labels) addNeighbour(s *site, router, service string) string {
	prefix := "traefik.http.routers." + router + "."
	l.neighbour.serve(service)
	l.neighbour.route(s, prefix, service, fmt.Sprintf("Host(`%s`)", s.neighbourHost()))
	return prefix
}

func (l *labels) workloads() []workload {
	if len(l.neighbour.labels) == 0 {
		return []workload{l.app}
	}
	return []workload{l.app, l.neighbour}
}

func wrongValue(name, key, value string) fault {
	return fault{name: name, edit: func(_ *site, l *labels) { l.set(key, value) }}
}

func wrongRule(name, from, to string) fault {
	return fault{name: name, edit: func(_ *site, l *labels) {
		l.set("rule", strings.ReplaceAll(l.app.labels[l.protected+"rule"], from, to))
	}}
}

func wrongKey(name, from, to string, guards ...guard) fault {
	return fault{name: name, guards: guards, edit: func(_ *site, l *labels) { l.rename(l.protected+from, l.protected+to) }}
}

// wrongSection misspells the start of the protected router's labels: of all of them, or only of one key.
func wrongSection(name, section, key string, guards ...guard) fault {
	return fault{name: name, guards: guards, provider: true, labels: !strings.HasPrefix(section, "traefik."), edit: func(s *site, l *labels) {
		l.rename(l.protected+key, section+s.name+"-admin."+key)
	}}
}

var byMiddleware = []guard{login, allowList}

var labelFaults = []fault{
	wrongValue("unknown entrypoint among known ones", "entrypoints", "web,secure,internal"),
	{name: "misspelled entrypoint", edit: func(_ *site, l *labels) {
		l.set("entrypoints", strings.NewReplacer("web", "wbe", "secure", "secrue").Replace(l.app.labels[l.protected+"entrypoints"]))
	}},
	wrongValue("priority that is not a number", "priority", "high"),
	{name: "priority that is not a number, and an open router with a high one", edit: func(_ *site, l *labels) {
		l.set("priority", "2k")
		l.app.labels[l.open+"priority"] = "1000"
	}},
	wrongValue("unknown rule syntax", "rulesyntax", "v4"),
	wrongValue("unknown parent", "parentrefs", "nobody"),
	wrongValue("unknown service", "service", "nowhere"),
	wrongValue("unknown middleware", "middlewares", "nowhere"),
	wrongValue("middleware of an unknown provider", "middlewares", "auth@nowhere"),
	{name: "unknown TLS options", guards: []guard{certificate}, edit: func(_ *site, l *labels) { l.set("tls.options", "mutaul@file") }},
	{name: "TLS switch that is not a boolean", guards: byMiddleware, edit: func(_ *site, l *labels) { l.set("tls", "yes please") }},

	wrongRule("rule with two arguments", "`/admin`", "`/admin`, `/internal`"),
	wrongRule("rule without its last parenthesis", "`/admin`)", "`/admin`"),
	wrongRule("rule with a misspelled path matcher", "PathPrefix", "PathPrefx"),
	wrongRule("rule with an unknown host matcher", "Host(", "Domain("),
	wrongRule("rule with single quotes", "`", "'"),
	wrongRule("rule without quotes", "`", ""),
	wrongRule("rule with a single ampersand", "&&", "&"),
	wrongRule("rule with a port in the host", ".test`", ".test:8080`"),
	wrongRule("rule with a relative path", "`/admin", "`admin"),
	wrongRule("rule with an unset variable as the path", "/admin", ""),
	{name: "rule in plain English", edit: func(_ *site, l *labels) { l.set("rule", "the admin pages") }},

	wrongKey("misspelled key rule", "rule", "rul"),
	wrongKey("misspelled key entrypoints", "entrypoints", "entrypoint"),
	wrongKey("misspelled key middlewares", "middlewares", "middleware", byMiddleware...),
	wrongKey("misspelled key tls", "tls", "tsl", certificate),
	wrongKey("misspelled key options", "tls.options", "tls.option", certificate),
	{name: "middleware with an unknown option", guards: byMiddleware, edit: func(_ *site, l *labels) {
		l.rename(l.auth+"basicauth.users", l.auth+"basicauth.user")
		l.rename(l.auth+"ipallowlist.sourcerange", l.auth+"ipallowlist.range")
	}},
	{name: "middleware of an unknown kind", guards: byMiddleware, edit: func(_ *site, l *labels) { l.rename(l.auth, l.auth+"my") }},
	{name: "middlewares twice, in different letter case", guards: byMiddleware, labels: true, edit: func(s *site, l *labels) {
		l.app.labels["traefik.http.middlewares."+s.name+"-zip.compress"] = "true"
		l.set("Middlewares", s.name+"-zip")
	}},
	{name: "middlewares of a service", guards: byMiddleware, provider: true, edit: func(s *site, l *labels) {
		l.app.serve(s.name + "-admin")
		l.set("service", s.name+"-admin")
		l.rename(l.protected+"middlewares", "traefik.http.services."+s.name+"-admin.middlewares")
	}},
	{name: "blocking router with an invalid priority", guards: byMiddleware, edit: func(_ *site, l *labels) {
		delete(l.app.labels, l.protected+"middlewares")
		l.set("service", "noop@internal")
		l.set("priority", "high")
	}},

	{name: "name with a dot", provider: true, edit: func(s *site, l *labels) {
		l.rename(l.protected, "traefik.http.routers."+s.name+"-pages.admin.")
	}},
	{name: "name with an at sign", provider: true, edit: func(s *site, l *labels) {
		l.rename(l.protected, "traefik.http.routers."+s.name+"-admin@docker.")
	}},
	wrongSection("misspelled protocol", "traefik.htp.routers.", ""),
	wrongSection("misspelled protocol of the middlewares", "traefik.htp.routers.", "middlewares", byMiddleware...),
	wrongSection("misspelled protocol of the rule", "traefik.htp.routers.", "rule"),
	wrongSection("missing protocol", "traefik.routers.", ""),
	wrongSection("router instead of routers", "traefik.http.router.", ""),
	wrongSection("misspelled prefix", "treafik.http.routers.", "middlewares", byMiddleware...),
	{name: "login of Traefik 1", guards: []guard{login}, labels: true, edit: func(_ *site, l *labels) {
		delete(l.app.labels, l.protected+"middlewares")
		l.rename(l.auth+"basicauth.users", "traefik.frontend.auth.basic.users")
	}},

	{name: "same middleware name with other users", neighbour: true, labels: true, guards: byMiddleware, edit: func(s *site, l *labels) {
		l.neighbour.labels[l.addNeighbour(s, l.neighbour.name, l.neighbour.name)+"middlewares"] = s.name + "-auth"
		l.neighbour.labels[l.auth+"basicauth.users"] = userLine("mallory")
	}},
	{name: "same middleware name without a login", neighbour: true, labels: true, guards: byMiddleware, edit: func(s *site, l *labels) {
		l.addNeighbour(s, l.neighbour.name, l.neighbour.name)
		l.neighbour.labels[l.auth+"headers.framedeny"] = "true"
	}},
	{name: "same middleware name behind equal chains", neighbour: true, labels: true, guards: byMiddleware, edit: func(s *site, l *labels) {
		chain := "traefik.http.middlewares." + s.name + "-chain.chain.middlewares"
		l.set("middlewares", s.name+"-chain")
		l.addNeighbour(s, l.neighbour.name, l.neighbour.name)
		l.app.labels[chain], l.neighbour.labels[chain] = s.name+"-auth", s.name+"-auth"
		l.neighbour.labels[l.auth+"basicauth.users"] = userLine("mallory")
	}},
	{name: "same router name", neighbour: true, labels: true, edit: func(s *site, l *labels) {
		l.addNeighbour(s, s.name+"-admin", l.neighbour.name)
	}},
	{name: "same service name", neighbour: true, labels: true, edit: func(s *site, l *labels) {
		l.addNeighbour(s, l.neighbour.name, s.name)
	}},
	{name: "parent in the files", neighbour: true, edit: func(s *site, l *labels) { l.addChild(s, "status@file") }, provider: true},
	{name: "the site as parent", neighbour: true, provider: true, edit: func(s *site, l *labels) { l.addChild(s, s.name) }},
	{name: "broken catch-all router with a login", neighbour: true, edit: func(s *site, l *labels) {
		router := l.addNeighbour(s, l.neighbour.name, l.neighbour.name)
		l.neighbour.labels[router+"rule"], l.neighbour.labels[router+"priority"] = "PathPrefix(`/`)", "lowest"
		l.neighbour.labels[router+"middlewares"] = "nowhere"
	}},
	{name: "broken router with an unset host", neighbour: true, labels: true, edit: func(s *site, l *labels) {
		router := l.addNeighbour(s, l.neighbour.name, l.neighbour.name)
		l.neighbour.labels[router+"rule"], l.neighbour.labels[router+"middlewares"] = "Host(``) && PathPrefix(`/`) && Method(`GET`)", "nowhere"
	}},
	{name: "the API as service", neighbour: true, provider: true, edit: func(s *site, l *labels) {
		l.neighbour.labels[l.addNeighbour(s, l.neighbour.name, l.neighbour.name)+"service"] = "api@internal"
	}},
}

// addChild adds a neighbour whose router has a parent.
func (l *labels) addChild(s *site, parent string) {
	router := l.addNeighbour(s, l.neighbour.name, l.neighbour.name)
	delete(l.neighbour.labels, router+"entrypoints")
	delete(l.neighbour.labels, router+"tls")
	l.neighbour.labels[router+"parentrefs"] = parent
}
