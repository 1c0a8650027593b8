package gateway

import (
	"regexp"
	"slices"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/ingressnginx"
	"github.com/weirlb/weir/internal/rule"
)

// canary is a path of an Ingress that gets a share of the requests for the same path of another Ingress.
type canary struct {
	*ingressnginx.Canary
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
			p, c := &r.HTTP.Paths[n], canary{Canary: i.Canary}
			c.of, c.path = i, r.Host+p.Path
			c.backend = i.backend(&p.Backend, i.cookiePath(p, r.HTTP.Paths))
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
	if c.of.closed || (c.of.protects() && !r.protected) ||
		slices.ContainsFunc(slices.Concat(c.of.named, c.backend.middlewares), lacks) {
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
	case c.Header != "" && c.Regex != "":
		route("/header", service, matcher("HeaderRegexp", c.Header, c.Regex))
	case c.Header != "" && c.Value != "":
		route("/header", service, matcher("Header", c.Header, c.Value))
	case c.Header != "":
		route("/header", service, matcher("Header", c.Header, "always"))
		route("/never", r.service, matcher("Header", c.Header, "never"))
	}
	if c.Cookie != "" {
		cookie := "(^|; *)" + regexp.QuoteMeta(c.Cookie)
		route("/cookie", service, matcher("HeaderRegexp", "Cookie", cookie+"=always(;|$)"))
		route("/cookie-never", r.service, matcher("HeaderRegexp", "Cookie", cookie+"=never(;|$)"))
	}
	switch {
	case c.Weight <= 0:
	case c.Weight >= c.Total:
		r.service = service
	default:
		main := dynamic.WeightedService{Name: r.service, Weight: c.Total - c.Weight}
		both := &dynamic.Weighted{Services: []dynamic.WeightedService{main, {Name: service, Weight: c.Weight}}}
		if i.Value("affinity-canary-behavior") != "legacy" && c.of.Value("affinity-canary-behavior") != "legacy" {
			both.Sticky = serviceCookie(r.sticky)
		}
		r.service = i.add("http.services."+name, i.String(), dynamic.Service{Weighted: both})
	}
}
