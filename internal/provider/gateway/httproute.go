package gateway

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/rule"
)

// httpRoute adds the routers of an HTTPRoute or GRPCRoute, with separate services for each client certificate.
func (t *translator) httpRoute(r *Route, parents []*parent) {
	name := r.Metadata.Key()
	if r.Kind == "GRPCRoute" {
		name += "/grpc"
	}
	for _, group := range byCertificate(parents) {
		if len(group) == 0 {
			continue
		}
		if s := group[0].clientCert(); s != nil {
			t.httpRules(r, name+"/as/"+s.Metadata.Key(), group)
		} else {
			t.httpRules(r, name, group)
		}
	}
}

// httpRules adds the routers of a route: one for each rule, match, port and host.
func (t *translator) httpRules(r *Route, name string, parents []*parent) {
	var dropped []string
	for i := range r.Spec.Rules {
		x := &httpRule{translator: t, route: r, Rule: &r.Spec.Rules[i], index: i, name: fmt.Sprintf("%s/%d", name, i)}
		x.build(parents)
		if x.unsupported != "" {
			dropped = append(dropped, fmt.Sprintf("%d: %s", i, x.unsupported))
			t.refuse(r, i, "%s; requests get 500", x.unsupported)
		}
		for _, p := range parents {
			for _, l := range p.listeners {
				if l.usable() {
					x.routers(l)
				}
			}
		}
		x.split(parents)
	}
	if len(dropped) == 0 {
		return
	}
	for _, p := range parents {
		if len(dropped) == len(r.Spec.Rules) {
			p.accepted.fail("UnsupportedValue", "no rule can be served: %s", strings.Join(dropped, "; "))
		} else {
			p.partiallyInvalid = "Dropped Rule " + strings.Join(dropped, "; ")
		}
	}
}

// httpRule is a rule of an HTTPRoute or GRPCRoute.
type httpRule struct {
	*translator
	*Rule
	route   *Route
	index   int
	parents []*parent
	name    string // prefix of the names of its objects

	service     string   // the service for its requests
	shares      []share  // replaces service if any backend has its own filters
	routerNames []string // the rule's routers, which are the parents of the routers for shares
	unsupported string   // why the rule cannot be served; it then responds with 500
}

func (x *httpRule) build(parents []*parent) {
	x.unsupported = x.findUnsupported()
	x.parents = parents
	all, invalid := x.translator.shares(x.route, x.index, parents)
	cookie := x.sticky()
	if cookie != nil {
		x.makeSticky(all, cookie)
	}
	if invalid > 0 || len(all) == 0 || x.unsupported != "" {
		if x.unsupported != "" {
			all = nil
		}
		all = append(all, share{name: x.invalidBackend(), weight: max(1, invalid)})
	}
	if slices.ContainsFunc(all, func(s share) bool { return len(s.filters) > 0 }) {
		x.shares = all
		if cookie != nil && len(all) > 1 {
			x.refuse(x.route, x.index, "a session may change its Service, because a backendRef has filters")
		}
		return
	}
	x.service = all[0].name
	if len(all) > 1 {
		service := weighted(all)
		service.Weighted.Sticky = serviceCookie(cookie)
		x.service = x.add("http.services."+x.name, x.route.String(), service)
	}
	if x.unsupported == "" {
		x.service = x.mirrored(x.name+"/mirror", x.service, x.Filters, parents)
	}
}

// routers adds the rule's routers for a listener.
func (x *httpRule) routers(l attachment) {
	matches := x.Matches
	if len(matches) == 0 {
		matches = []Match{{}}
	}
	var middlewares []string
	if x.unsupported == "" {
		middlewares = append(x.limits(), x.middlewares(x.name, x.Filters, l.listener)...)
	}
	for i := range matches {
		for _, host := range l.hosts {
			if l.shadowed(host) {
				continue
			}
			terms, key := matches[i].terms(host)
			condition := joined(terms)
			if hosts, all := rule.Hosts(condition); len(hosts) == 0 && !all {
				continue // the match requires a Host header that contradicts this host
			}
			router := l.router(condition.String(), x.service)
			router.Middlewares = slices.Concat(router.Middlewares, middlewares)
			path := fmt.Sprintf("http.routers.%s/%d/%s/%s", x.name, i, l.place, cmp.Or(host, "*"))
			if !x.has(path) {
				x.routerNames = append(x.routerNames, x.add(path, x.route.String(), router))
				x.deps.share(x.rank(router, key, fmt.Sprintf("http %s %s", l.place, host)))
			}
		}
	}
}

// split adds a child router for each backend if the backends have their own filters. Each gets a random share.
func (x *httpRule) split(parents []*parent) {
	if len(x.routerNames) == 0 {
		return
	}
	left := 0
	for _, s := range x.shares {
		left += s.weight
	}
	for i, s := range x.shares {
		condition := matcher("PathPrefix", "/")
		if s.weight < left {
			condition = matcher("Random", strconv.Itoa(s.weight), strconv.Itoa(left))
		}
		left -= s.weight
		name := fmt.Sprintf("%s/backend/%d", x.name, i)
		service := x.mirrored(name+"/mirror", s.name, slices.Concat(x.Filters, s.filters), parents)
		x.add("http.routers."+name, x.route.String(), dynamic.Router{
			ParentRefs: x.routerNames, Rule: condition.String(), Priority: len(x.shares) - i,
			Middlewares: x.middlewares(name, s.filters, nil), Service: service,
		})
	}
}
func joined(terms []rule.Expr) rule.Expr {
	switch len(terms) {
	case 0:
		return matcher("PathPrefix", "/")
	case 1:
		return terms[0]
	}
	return rule.And(terms)
}

func matcher(name string, args ...string) rule.Expr { return rule.Match{Name: name, Args: args} }

// hostTerms returns the condition for a host. A leading * matches one or more labels, which weir writes as **.
func hostTerms(host, name string) []rule.Expr {
	if host == "" {
		return nil
	}
	if strings.HasPrefix(host, "*") {
		host = "*" + host
	}
	return []rule.Expr{matcher(name, host)}
}

// terms returns the conditions of a match, and its precedence.
func (m *Match) terms(host string) ([]rule.Expr, precedence) {
	terms := hostTerms(host, "Host")
	key := precedence{host: hostPrecedence(host)}
	path, _ := m.path().covering()
	terms = append(terms, path.terms()...)
	key.path, key.method = m.path().precedence(), m.Method.HTTP != ""
	if key.method {
		terms = append(terms, matcher("Method", m.Method.HTTP))
	}
	headers, n := named(m.Headers, "Header", strings.ToLower)
	terms, key.headers = append(terms, headers...), n
	parameters, n := named(m.QueryParams, "Query", func(name string) string { return name })
	terms, key.parameters = append(terms, parameters...), n
	return terms, key
}

// named returns the conditions for headers or query parameters. Only the first match for each name applies.
func named(matches []NamedMatch, kind string, fold func(string) string) (terms []rule.Expr, n int) {
	seen := make(map[string]bool)
	for _, m := range matches {
		if seen[fold(m.Name)] {
			continue
		}
		seen[fold(m.Name)] = true
		value := m.Value
		if _, err := regexp.Compile(value); err != nil && m.Type == regularExpression {
			value = "" // match all requests that may have been meant, so that they fail
		}
		as, args := kind, []string{m.Name, value}
		if kind == "Header" && strings.EqualFold(m.Name, "Host") {
			as, args = "Host", args[1:]
		}
		if m.Type == regularExpression {
			as += "Regexp"
		}
		terms = append(terms, matcher(as, args...))
	}
	return terms, len(terms)
}

const regularExpression = "RegularExpression"

// path returns the condition for the path. The service and method of a gRPC request are its path.
func (m *Match) path() TypedValue {
	g := m.Method
	switch {
	case !g.GRPC:
		p := or(m.Path, TypedValue{"PathPrefix", "/"})
		return TypedValue{cmp.Or(p.Type, "PathPrefix"), cmp.Or(p.Value, "/")}
	case g.Type == regularExpression:
		service, method := cmp.Or(g.Service, "[^/]+"), cmp.Or(g.Name, "[^/]+")
		return TypedValue{regularExpression, "^/(?:" + service + ")/(?:" + method + ")$"}
	case g.Service == "" && g.Name == "":
		return TypedValue{"PathPrefix", "/"}
	case g.Service == "":
		return TypedValue{regularExpression, "^/[^/]+/" + regexp.QuoteMeta(g.Name) + "$"}
	case g.Name == "":
		return TypedValue{"PathPrefix", "/" + g.Service}
	}
	return TypedValue{"Exact", "/" + g.Service + "/" + g.Name}
}

// terms returns the condition for a path, or nil for all paths. The prefix /a matches /a/b, but not /ab.
func (p TypedValue) terms() []rule.Expr {
	switch p.Type {
	case "Exact":
		return []rule.Expr{matcher("Path", p.Value)}
	case regularExpression: // anchored only at the start
		return []rule.Expr{matcher("PathRegexp", "^(?:"+p.Value+")")}
	}
	prefix := strings.TrimRight(p.Value, "/")
	if prefix == "" {
		return nil
	}
	return []rule.Expr{rule.Or{matcher("Path", prefix), matcher("PathPrefix", prefix+"/")}}
}

// precedence ranks the matches for a request.
type precedence struct {
	host, path int
	method     bool
	headers    int
	parameters int
	priority   int // 24 bits; replaces all fields except host, for Ingresses with router.priority
}

// hostPrecedence ranks exact hosts above wildcards, and then longer hosts above shorter ones.
func hostPrecedence(host string) int {
	suffix, wild := strings.CutPrefix(host, "*")
	if host == "" || wild {
		return min(len(suffix), 255)
	}
	return 256 + min(len(host), 255)
}

// precedence ranks exact paths above expressions, expressions above prefixes, and then longer paths above shorter.
func (p TypedValue) precedence() int {
	kind := map[string]int{"Exact": 2, regularExpression: 1}[p.Type]
	return kind<<11 + min(len(strings.TrimRight(p.Value, "/")), 1<<11-1)
}

// number packs the precedence into 33 bits. A higher number wins.
func (k precedence) number() int {
	n := k.host<<13 + k.path
	n = n<<1 + bit(k.method)
	n = n<<5 + min(k.headers, 31)
	return n<<5 + min(k.parameters, 31) + k.priority
}

// rank sets the priority of a router. Routers with equal group and key compete, and need distinct priorities. The first
// one wins: by the route's age, name and rule. So their routes must share a fact, such as the returned one. Priorities
// have 49 bits, so that programs that read them as float64 display them exactly.
func (t *translator) rank(router *dynamic.Router, key precedence, group string) fact {
	const ties = 16
	tie := tieFact.of(group, strconv.Itoa(key.number()))
	router.Priority = (key.number()+1)<<ties - 1 - min(t.deps.marks[tie], 1<<ties-1)
	t.deps.mark(tie)
	return tie
}

// findUnsupported returns why a rule cannot be served, or "".
func (x *httpRule) findUnsupported() string {
	filters := slices.Clone(x.Filters)
	for i := range x.BackendRefs {
		for _, f := range x.BackendRefs[i].Filters {
			if f.Type == "RequestRedirect" {
				return "a backend cannot have the filter RequestRedirect"
			}
			filters = append(filters, f)
		}
	}
	for i := range filters {
		if why := filters[i].unsupported(); why != "" {
			return why
		}
		if f := &filters[i]; f.Type == "ExtensionRef" {
			if err := x.checkCrossProvider(x.route.Metadata.Namespace, f.ExtensionRef.Name+"@file"); err != nil {
				return err.Error()
			}
		}
	}
	for i := range x.Matches {
		if why := x.Matches[i].unsupported(); why != "" {
			return fmt.Sprintf("match %d: %s", i, why)
		}
	}
	return ""
}

func (m *Match) unsupported() string {
	if _, err := m.path().covering(); err != nil {
		return "the path is not a regular expression of RE2"
	}
	for _, named := range slices.Concat(m.Headers, m.QueryParams) {
		if _, err := regexp.Compile(named.Value); err != nil && named.Type == regularExpression {
			return fmt.Sprintf("the value for %s is not a regular expression of RE2", named.Name)
		}
	}
	return ""
}
