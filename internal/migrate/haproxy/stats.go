package haproxy

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/migrate"
)

// hasStats reports whether a section serves the statistics page, which any of its settings enables.
func hasStats(p *section) bool {
	return slices.ContainsFunc(p.lines, func(l line) bool { return strings.HasPrefix(l.Keyword, "stats ") })
}

// addStats adds the statistics page, behind the rules so far and its own.
func (r *ruleSet) addStats() {
	if !hasStats(r.section) {
		return
	}
	r.flush()
	page := &ruleSet{scope: r.scope, middlewares: slices.Clone(r.middlewares)}
	page.addRequestRules(r.all("stats http-request"))
	var users []string
	for _, l := range r.all("stats auth") {
		user, password, _ := strings.Cut(l.arg(0), ":")
		users = append(users, htpasswd(user, password))
	}
	if len(users) > 0 {
		if l := r.last("stats http-request"); l.exists() {
			r.note(l, "weir also requires the login from clients that a rule allows")
		}
		page.requireLogin(migrate.Constant(true), users, cmp.Or(r.value("stats realm"), "HAProxy Statistics"))
	}
	page.flush()
	for _, l := range r.all("stats admin") {
		r.note(l, "the page is read-only: use weir drain or the dashboard")
	}
	for _, l := range r.all("stats scope") {
		r.t.Report(migrate.Closed, l.Position, "weir's statistics page would show all services")
		page.middlewares = r.c.closing(page.middlewares)
	}
	r.addPage(r.header(), statsRequests(r.value("stats uri")), "stats", "haproxyStats", page.middlewares)
}

// statsRequests returns the condition that a request starts with the page's URI.
func statsRequests(uri string) migrate.Condition {
	path, query, _ := strings.Cut(cmp.Or(uri, "/haproxy?stats"), "?")
	path = "/" + strings.TrimPrefix(path, "/")
	matching := func(matchers ...string) migrate.Condition {
		return migrate.If(migrate.Test{Subject: migrate.Request, Matchers: matchers})
	}
	if query == "" {
		return matching(migrate.Matcher("PathPrefix", path))
	}
	if strings.Contains(path, "haproxy") {
		return matching(migrate.Matcher("Path", path))
	}
	// Any other path may belong to the application.
	name, value, _ := strings.Cut(query, "=")
	var queries []string
	for _, suffix := range []string{"", ";csv", ";csv;norefresh"} {
		queries = append(queries, migrate.Matcher("QueryRegexp", name+suffix, "^"+regexp.QuoteMeta(value)))
	}
	return matching(migrate.Matcher("Path", path)).And(matching(queries...))
}

func (r *ruleSet) addPage(l line, when migrate.Condition, name, serves string, middlewares []string) {
	if slices.ContainsFunc(when.Tests(), func(t migrate.Test) bool { return t.Matchers == nil }) {
		r.lose(l, "the page is left out, because routers cannot apply its condition")
		return
	}
	if b := r.c.backends[name]; b != nil && len(b.servers) > 0 {
		name += "-page"
	}
	service := r.t.Define("http.services", name, migrate.Of("admin", migrate.Of("serves", serves)))
	r.pages = append(r.pages, httpRoute{when, slices.Clone(middlewares), service})
}
