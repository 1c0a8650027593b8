package gateway

import (
	"regexp"
	"slices"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/rule"
)

// canary is a path of an Ingress that gets a share of the requests for the same path of another Ingress.
type canary struct {
	weight, total        int
	header, value, regex string
	cookie               string

	of      *ingress
	path    string // host and path, for messages
	backend ingressBackend
	used    bool // another Ingress has the same path
}

// canaryKey identifies a path. It includes the namespace, so that a canary cannot take another namespace's requests.
func (i *ingress) canaryKey(host string, p *IngressPath) string {
	return i.Metadata.Namespace + " " + hostName(host) + " " + p.PathType + " " + p.Path
}

// addCanary adds a canary for each path of an Ingress and returns them.
func (i *ingress) addCanary() (added []*canary) {
	for _, r := range i.Spec.Rules {
		for n := range r.HTTP.Paths {
			p, c := &r.HTTP.Paths[n], *i.canary
			c.of, c.path, c.backend = i, r.Host+p.Path, i.backend(&p.Backend)
			key := i.canaryKey(r.Host, p)
			i.canaries[key], added = append(i.canaries[key], &c), append(added, &c)
		}
	}
	return added
}

func (c *canary) reportUnused() {
	if !c.used {
		c.of.note("canary "+c.path, Invalid,
			"it gets no requests: no Ingress in its namespace has the same host, path and pathType")
	}
}

// serviceFor returns the service for the canary's share of a route. Those requests pass only the route's middlewares,
// so they are denied if the canary has restrictions that the route lacks.
func (c *canary) serviceFor(r *ingressRoute) string {
	lacks := func(name string) bool { return !slices.Contains(r.middlewares, name) }
	first := !c.used
	c.used = true
	if c.of.closed || c.of.protects() && !r.protected ||
		slices.ContainsFunc(slices.Concat(c.of.named(), c.backend.middlewares), lacks) {
		if first {
			c.of.note("canary "+c.path, Invalid,
				"its requests are refused, because it has restrictions that %s lacks: add them there", r.from)
		}
		return c.of.reply("403")
	}
	return c.backend.service
}

// split gives the canary its share of a route, and adds routes for requests that a header or cookie selects.
func (c *canary) split(r *ingressRoute, name string) {
	i, service := r.from, c.serviceFor(r)
	route := func(suffix, to string, condition rule.Expr) {
		if invalid := rule.Check(condition, rule.HTTP); len(invalid) > 0 {
			c.of.note("canary "+c.path, Invalid, "its condition is ignored: %s", invalid[0].Message)
			return
		}
		own := *r
		own.name, own.service, own.condition = name+suffix, to, condition
		i.routes = append(i.routes, &own)
	}
	switch {
	case c.header != "" && c.regex != "":
		route("/header", service, matcher("HeaderRegexp", c.header, c.regex))
	case c.header != "" && c.value != "":
		route("/header", service, matcher("Header", c.header, c.value))
	case c.header != "":
		route("/header", service, matcher("Header", c.header, "always"))
		route("/never", r.service, matcher("Header", c.header, "never"))
	}
	if c.cookie != "" {
		route("/cookie", service,
			matcher("HeaderRegexp", "Cookie", "(^|; *)"+regexp.QuoteMeta(c.cookie)+"=always(;|$)"))
	}
	switch {
	case c.weight <= 0:
	case c.weight >= c.total:
		r.service = service
	default:
		main := dynamic.WeightedService{Name: r.service, Weight: c.total - c.weight}
		both := &dynamic.Weighted{Services: []dynamic.WeightedService{main, {Name: service, Weight: c.weight}}}
		r.service = i.add("http.services."+name, i.String(), dynamic.Service{Weighted: both})
	}
}
