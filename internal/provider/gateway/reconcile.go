package gateway

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/rule"
)

// Reconcile resolves dependencies between the Kubernetes providers, which translate separately. items are the objects
// of all providers. It may replace an item's value, but never modifies a value in place.
func Reconcile(items []provider.Item) {
	preferOwnObjects(items)
	liftNarrowRouters(items)
}

func fromIngress(path string) bool {
	from := objectid.Parse(path).Provider()
	return from == IngressProvider || from == NginxProvider
}

// preferOwnObjects resolves the names in Ingress annotations. An Ingress gets the object in its own namespace, even if
// Traefik's name for that object belongs to an older object in another namespace.
func preferOwnObjects(items []provider.Item) {
	defined := make(map[string]bool)
	for _, item := range items {
		if objectid.Parse(item.Path).Provider() == CustomProvider {
			defined[item.Path] = true
		}
	}
	for n, item := range items {
		if len(defined) > 0 {
			items[n].Value = withOwnObjects(item, func(shared, own string) bool { return defined[shared] && defined[own] })
		}
	}
}

// withOwnObjects returns the value of an item with resolved names. bothExist receives the paths of the two objects that
// a name may mean.
func withOwnObjects(item provider.Item, bothExist func(shared, own string) bool) any {
	value := dynamic.AsTree(item.Value)
	if value == nil || !fromIngress(item.Path) {
		return item.Value
	}
	namespace, _, _ := strings.Cut(item.Path, "/")
	namespace = namespace[strings.LastIndexByte(namespace, '.')+1:]
	resolve := func(kind string, reference any) (string, bool) {
		name, _ := reference.(string)
		if objectid.Named(name).Provider() != CustomProvider {
			return "", false
		}
		rest, own := strings.CutPrefix(name, joinedName(namespace, ""))
		return safeName(namespace, rest), own && bothExist(sections[kind]+name, sections[kind]+safeName(namespace, rest))
	}
	with := func(t dynamic.Tree, key string, v any) dynamic.Tree {
		t = maps.Clone(t)
		t[key] = v
		return t
	}
	names, _ := value["middlewares"].([]any)
	names = slices.Clone(names)
	for i, name := range names {
		if own, ok := resolve("Middleware", name); ok {
			names[i], value = own, with(value, "middlewares", names)
		}
	}
	nested := [][3]string{{"tls", "options", "TLSOption"}, {"loadBalancer", "serversTransport", "ServersTransport"}}
	for _, at := range nested {
		if own, ok := resolve(at[2], value.Child(at[0])[at[1]]); ok {
			value = with(value, at[0], with(value.Child(at[0]), at[1], own).Plain())
		}
	}
	return value.Plain()
}

// Needs returns the paths of the objects whose existence decides how Reconcile resolves the names in an item.
func Needs(item provider.Item) (paths []string) {
	withOwnObjects(item, func(shared, own string) bool {
		paths = append(paths, shared, own)
		return false
	})
	return paths
}

// Scale is a range of router priorities. The Gateway API uses high numbers that encode a precedence, and so do
// Ingresses unless weir emulates Traefik. IngressRoutes and Traefik's Ingresses use low numbers: the rules' lengths.
//
// Reconcile changes priorities only on the low scale. Such a router depends on the routers that share one of its Hosts,
// and on the routers on the high scale that have one of the BroaderHosts.
type Scale int

// The scales.
const (
	NoScale Scale = iota
	LowScale
	HighScale
)

// ScaleOf returns NoScale unless the item is an HTTP router from Kubernetes without parents.
func ScaleOf(item provider.Item) Scale {
	from := objectid.Parse(item.Path).Provider()
	switch value := dynamic.AsTree(item.Value); {
	case !strings.HasPrefix(item.Path, "http.routers.") || value == nil || value["parentRefs"] != nil:
	case from == Provider, from == NginxProvider, from == IngressProvider && value["ruleSyntax"] == nil:
		return HighScale
	case from == CustomProvider, from == IngressProvider:
		return LowScale
	}
	return NoScale
}

// Hosts returns the hosts and wildcards of a router. The empty host stands for expressions, and for all hosts.
func Hosts(router provider.Item) []string {
	value := dynamic.AsTree(router.Value)
	if e, ok := parseRule(value.Text("rule"), value.Text("ruleSyntax")); ok {
		return hostsOf(e)
	}
	return nil
}

// BroaderHosts returns the wildcards that cover a host, and the empty host.
func BroaderHosts(host string) []string { return patternsFor(host) }

type scaledRouter struct {
	item     *provider.Item
	value    dynamic.Tree
	rule     rule.Expr
	priority int
}

// scope is a host, which may be a wildcard or empty, and a path prefix without a trailing slash.
type scope struct{ host, prefix string }

// liftNarrowRouters raises routers on the low scale just above broader routers on the high scale. Otherwise, an open
// HTTPRoute for / would get the requests of a protected IngressRoute for /admin. IngressRoutes that restrict nothing
// keep their priority, unless they must stay above a raised router of their host.
func liftNarrowRouters(items []provider.Item) {
	high, low := scaledRouters(items)
	top, topOpen := make(map[scope]int), make(map[scope]int) // highest priority of all routers, and of open ones
	for _, r := range high {
		prefix, ok := wholePrefix(r.rule)
		if !ok {
			continue
		}
		for _, host := range hostsOf(r.rule) {
			at := scope{host, strings.TrimRight(prefix, "/")}
			top[at] = max(top[at], r.priority)
			if !r.hasMiddlewares() {
				topOpen[at] = max(topOpen[at], r.priority)
			}
		}
	}
	type raised struct{ from, to int }
	last := make(map[string]raised) // by host
	slices.SortStableFunc(low, func(a, b scaledRouter) int { return cmp.Compare(a.priority, b.priority) })
	for _, r := range low {
		priority, protected := r.priority, r.mayRestrict()
		hosts, path := hostsOf(r.rule), strings.TrimRight(commonPrefix(r.rule), "/")
		for _, host := range hosts {
			broader := 0
			if protected {
				broader = topOpen[scope{host, path}]
			}
			if protected || objectid.Parse(r.item.Path).Provider() == IngressProvider {
				broader = max(broader, highestBroader(top, scope{host, path}))
			}
			if broader > 0 { // the next 1<<15 priorities are free, see rank
				priority = max(priority, broader+1+min(max(r.priority, 0), 1<<15))
			}
			if before, ok := last[host]; ok {
				priority = max(priority, before.to+bit(r.priority > before.from))
			}
		}
		if priority == r.priority {
			continue
		}
		for _, host := range hosts {
			last[host] = raised{r.priority, priority}
		}
		value := maps.Clone(r.value)
		value["priority"] = strconv.Itoa(priority)
		r.item.Value = value.Plain()
	}
}

// scaledRouters returns the routers on each scale, or none if one scale is unused.
func scaledRouters(items []provider.Item) (high, low []scaledRouter) {
	for n := range items {
		switch r := (scaledRouter{item: &items[n], value: dynamic.AsTree(items[n].Value)}); ScaleOf(items[n]) {
		case HighScale:
			high = append(high, r)
		case LowScale:
			low = append(low, r)
		}
	}
	if len(high) == 0 || len(low) == 0 {
		return nil, nil
	}
	return parseRouters(high), parseRouters(low)
}

// parseRouters returns the routers whose rule is valid, with that rule and their priority.
func parseRouters(all []scaledRouter) (valid []scaledRouter) {
	for _, r := range all {
		text, ok := r.value.Text("rule"), false
		if r.rule, ok = parseRule(text, r.value.Text("ruleSyntax")); ok {
			written, _ := strconv.Atoi(r.value.Text("priority"))
			r.priority = cmp.Or(written, len(text))
			valid = append(valid, r)
		}
	}
	return valid
}

// hasMiddlewares reports whether a generated router has middlewares other than passive ones.
func (r *scaledRouter) hasMiddlewares() bool {
	names, _ := r.value["middlewares"].([]any)
	return slices.ContainsFunc(names,
		func(name any) bool { return !strings.HasPrefix(fmt.Sprint(name), passivePrefix) })
}

// mayRestrict reports whether a router or one of its children may deny requests.
func (r *scaledRouter) mayRestrict() bool {
	tls := r.value.Child("tls")
	service := objectid.Named(r.value.Text("service")).Base()
	return r.value["middlewares"] != nil || tls["options"] != nil ||
		slices.Contains([]string{"", "403", "404", "503"}, service)
}

// highestBroader returns the highest priority among the scopes that strictly contain of, or 0.
func highestBroader(top map[scope]int, of scope) (priority int) {
	for _, host := range append(patternsFor(of.host), of.host) {
		for n := range min(len(of.prefix), 256) + 1 {
			if at := (scope{host, of.prefix[:n]}); at != of && (n == len(of.prefix) || of.prefix[n] == '/') {
				priority = max(priority, top[at])
			}
		}
	}
	return priority
}

// parseRule parses a rule in one of Traefik's syntaxes.
func parseRule(text, syntax string) (rule.Expr, bool) {
	if strings.EqualFold(syntax, "v2") {
		text, _ = rule.FromV2(text) // after an error, text is empty and so invalid
	}
	e, err := rule.Parse(text)
	return e, err == nil
}

// hostsOf returns the hosts and wildcards of a rule. The empty host stands for expressions, and for all hosts.
func hostsOf(e rule.Expr) (hosts []string) {
	patterns, all := rule.Hosts(e)
	if all {
		return []string{""}
	}
	for _, p := range patterns {
		if p.Kind == rule.Regexp {
			p.Name = ""
		}
		hosts = append(hosts, strings.Replace(p.Name, "**", "*", 1))
	}
	return hosts
}

// anyRest matches an ingress-nginx expression that is equivalent to a literal prefix, and captures the prefix.
var anyRest = regexp.MustCompile(`^\(\?i\)\^([^\\.+*?()\[\]{}^$|]*)(?:\??\(\.\*\)|\.\*|\(/\|\$\)\(\.\*\))?$`)

// wholePrefix returns the prefix of a generated rule that matches all paths below it.
func wholePrefix(e rule.Expr) (prefix string, ok bool) {
	exact := false
	for m := range rule.Matches(e) {
		switch m.Name {
		case "PathPrefix":
			return m.Args[0], true
		case "Path":
			exact = true
		case "PathRegexp":
			if found := anyRest.FindStringSubmatch(m.Args[0]); found != nil {
				return found[1], true
			}
			return "", false
		}
	}
	return "", !exact
}

// commonPrefix returns a prefix of all paths that a rule matches.
func commonPrefix(e rule.Expr) (prefix string) {
	switch e := e.(type) {
	case rule.And:
		for _, term := range e {
			if own := commonPrefix(term); len(own) > len(prefix) {
				prefix = own
			}
		}
	case rule.Or:
		prefix = commonPrefix(e[0])
		for _, term := range e[1:] {
			for own := commonPrefix(term); !strings.HasPrefix(own, prefix); {
				prefix = prefix[:len(prefix)-1]
			}
		}
	case rule.Match:
		switch {
		case e.Name == "Path" || e.Name == "PathPrefix":
			return e.Args[0]
		case e.Name == "PathRegexp" && strings.HasPrefix(strings.TrimPrefix(e.Args[0], "(?i)"), "^"):
			return literalPrefix(e.Args[0])
		}
	}
	return prefix
}
