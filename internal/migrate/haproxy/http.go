package haproxy

import (
	"cmp"
	"regexp"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/migrate"
)

// httpRoute becomes one or more HTTP routers.
type httpRoute struct {
	when        migrate.Condition
	middlewares []string
	service     string
}

func (c *converter) writeHTTPFrontend(f *frontend) {
	for _, b := range f.binds {
		if !c.t.Spend(32*len(f.lines)) || !c.t.Claim(b.at, b.address) {
			continue
		}
		tls := c.routerTLS(f, b)
		routes, testsPath := scope{section: f.section, c: c, bind: b, isHTTP: true}.httpRoutes(f)
		name, settings := f.entryPoint(b)
		if slices.ContainsFunc(f.backends, func(b *backend) bool { return len(b.servers) > 0 }) {
			settings.Merge(f.httpSettings(testsPath))
		}
		name = c.t.Define("entryPoints", name, migrate.Of("address", b.address).Merge(settings))
		for i, r := range routes {
			routerName := name
			if len(routes) > 1 {
				routerName += "-" + r.service
			}
			if f.closed || b.closed {
				r.middlewares = c.closing(r.middlewares)
			}
			for _, rule := range r.when.Rules("PathPrefix(`/`)") {
				if !c.t.Spend(len(rule)) {
					return
				}
				router := migrate.Of("entryPoints", []string{name}, "rule", rule, "middlewares", r.middlewares)
				router.Set("service", r.service)
				if len(routes) > 1 {
					router.Set("priority", len(routes)-i)
				}
				if tls != nil {
					router.Set("tls", tls)
				}
				c.t.Define("http.routers", routerName, router)
			}
		}
	}
}

// closing puts a middleware that refuses every request before others.
func (c *converter) closing(others []string) []string {
	refuse := migrate.Of("rules", migrate.Of("request", []*migrate.Map{migrate.Of("status", 503)}))
	return slices.Compact(slices.Concat([]string{c.t.Define("http.middlewares", "closed", refuse)}, others))
}

func (f *frontend) httpSettings(testsPath bool) *migrate.Map {
	client := f.duration("timeout client")
	request := cmp.Or(f.duration("timeout http-request"), client)
	timeouts := migrate.Of().SetUnless("readTimeout", cmp.Or(request, time.Minute), time.Minute)
	if request != client {
		timeouts.Set("sendTimeout", client)
	}
	timeouts.Add("idleTimeout", cmp.Or(f.duration("timeout http-keep-alive"), request))
	timeouts.Set("streamIdleTimeout", f.idleTimeout(0))
	transport := migrate.Of("respondingTimeouts", timeouts)
	if f.has("option httpclose") {
		transport.Set("keepAliveMaxRequests", 1)
	}
	settings := migrate.Of("transport", transport, "forwardedHeaders", migrate.Of("insecure", true))
	settings.Comment("forwardedHeaders", "HAProxy passes on any client's X-Forwarded-* headers. Consider trustedIPs.")
	if !testsPath { // otherwise, servers must get the path that the rules have seen
		settings.At("http").Set("sanitizePath", false)
	}
	return settings
}

// httpRoutes returns the routes of a frontend in order, and whether a middleware depends on the path.
func (s scope) httpRoutes(f *frontend) (routes []httpRoute, testsPath bool) {
	front := s.translateRules()
	testsPath = front.testsPath
	if l := s.last("monitor-uri"); l.exists() {
		when := s.expression([]string{"path", l.arg(0)}).And(s.rejected().Not())
		if when.Doubt() != "" {
			s.lose(l, when.Doubt())
		}
		service := s.t.Define("http.services", "monitor", migrate.Of("reply", migrate.Of("status", 200)))
		routes = append(routes, httpRoute{when: when.Certainly(), service: service})
	}
	routes = append(routes, front.pages...)
	choices := s.routes(f, front.edited)
	if front.answersAll {
		choices = []route{{when: migrate.Constant(true)}}
	}
	for _, r := range choices {
		isEmpty := r.backend == nil || (r.backend.section == s.section && len(r.backend.servers) == 0)
		if isEmpty && len(choices) == 1 && len(front.pages) > 0 && len(front.middlewares) == 0 {
			break // only statistics
		}
		forward := httpRoute{when: migrate.Constant(true), service: s.c.httpService(r.backend, s.bind)}
		targets := []httpRoute{forward}
		if r.backend != nil && r.backend.section != s.section {
			back := scope{section: r.backend.section, c: s.c, bind: s.bind, isHTTP: true}.translateRules()
			testsPath = testsPath || back.testsPath
			forward.middlewares = back.middlewares
			targets = append(back.pages, forward)
		}
		for _, target := range targets {
			target.when = r.when.And(target.when).Certainly()
			target.middlewares = slices.Concat(front.middlewares, target.middlewares)
			if r.backend != nil && r.backend.closed {
				target.middlewares = s.c.closing(target.middlewares)
			}
			routes = append(routes, target)
		}
	}
	return routes, testsPath
}

// stockErrorFile matches the pages that HAProxy's packages install.
var stockErrorFile = regexp.MustCompile(`haproxy/(errors|errorfiles)/\d{3}\.http$|^/dev/null$`)

func (s scope) reportErrorFiles() {
	for _, l := range s.all("errorfile") {
		if stockErrorFile.MatchString(l.arg(1)) {
			s.note(l, "weir sends its own error page")
		} else {
			s.lose(l, "weir sends its own error page; see the errors middleware")
		}
	}
}
