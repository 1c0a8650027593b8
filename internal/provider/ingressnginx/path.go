package ingressnginx

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/ingressnginx/snippet"
	"github.com/weirlb/weir/internal/variable"
)

// Path is a path of an Ingress on one host.
type Path struct {
	Path          string
	Prefix        string // the start of Path that is not an expression
	Exact, Regex  bool
	Fallback      bool // it stands for the requests that no path matches
	Service, Port string
	ErrorService  string // weir's service for error pages
	Host          Host
}

// Host holds the settings that Ingresses make for all paths of a host.
type Host struct {
	Server     *snippet.Snippet // nil if no Ingress has a server snippet
	ClientCert *ClientCert
	AppRoot    []dynamic.RequestRule
	Reroutes   bool // a configuration snippet may send a request to another path
}

// Protects reports whether the settings may refuse a request.
func (h Host) Protects() bool { return h.ClientCert != nil || (h.Server != nil && h.Server.Restricts) }

// HostRules returns the first middleware of a host's routers, or nil if they need none.
func (c *Controller) HostRules(h Host) *dynamic.Rules {
	server := cmp.Or(h.Server, c.server)
	r := server.ServerRules()
	if h.ClientCert != nil {
		r.Request = slices.Concat(h.ClientCert.Rules, r.Request)
	}
	r.Request, r.ReroutePoint = slices.Concat(c.blocks, r.Request), h.Reroutes || server.Reroutes
	if len(r.Request)+len(r.Response) == 0 && !r.ReroutePoint {
		return nil
	}
	return &r
}

// ForPath returns all middlewares of a path, in no particular order.
func (s *Settings) ForPath(p Path) []Middleware {
	c := s.controller
	rewrite, all := s.rewrite(p)
	listed := s.Value("whitelist-source-range")+s.Value("allowlist-source-range") != ""
	needsLogin := s.HasLogin() && !c.exempts("no-auth-locations", p.Path)
	route := snippet.Route{
		Server: cmp.Or(p.Host.Server, c.server), Location: s.location, Prefix: p.Prefix, Exact: p.Exact && !p.Regex,
		Rewrite: rewrite, HasAllowList: listed, SatisfyAny: s.SatisfyAny && needsLogin && !listed,
	}
	phases, protects := route.Phases(), s.Protects() || p.Host.Protects()
	add := func(order Order, request []dynamic.RequestRule, response ...dynamic.ResponseRule) {
		r := (&dynamic.Rules{Request: request, Response: response})
		if len(request)+len(response) > 0 {
			all = append(all, Middleware{
				Order: order, Value: dynamic.Middleware{Rules: r}, Protects: protects,
				Alternative: order == OrderAccess && route.SatisfyAny,
			})
		}
	}
	for _, m := range slices.Concat(c.filters, s.errorPages(p)) {
		all = append(all, Middleware{Order: OrderErrors, Value: m})
	}
	add(OrderLocation, slices.Concat(s.entryRules(p), s.preflight, phases.Rewrite),
		slices.Concat(c.response, s.response, phases.Response)...)
	add(OrderLocation, phases.Content)
	add(OrderAccess, phases.Access)
	for _, m := range slices.Concat(route.Server.Filters, s.location.Filters) {
		all = append(all, Middleware{Order: OrderHeaders, Value: m})
	}
	add(OrderHeaders, s.proxyRules(phases.Proxy))
	for _, m := range s.Middlewares {
		if m.Order != OrderAuth || needsLogin {
			all = append(all, m)
		}
	}
	return all
}

// entryRules returns the rules that run before the snippets.
func (s *Settings) entryRules(p Path) (rules []dynamic.RequestRule) {
	required := p.Host.ClientCert != nil && p.Host.ClientCert.Required
	if own := s.ClientCert; own != nil && own.Required && own != p.Host.ClientCert { // the host may be less strict
		rules, required = slices.Clone(own.checks()), true
	}
	if required && !strings.HasPrefix(p.Path, acmePath) {
		rules = append(rules, dynamic.RequestRule{When: dynamic.When(dynamic.Not(overTLS)), Status: 400})
	}
	if p.Fallback || len(p.Prefix) <= 1 {
		rules = slices.Concat(rules, p.Host.AppRoot, s.AppRoot)
	}
	first := dynamic.RequestRule{Headers: s.controller.entryHeaders, Set: s.pathVariables(p)}
	maps.DeleteFunc(first.Set, func(name, _ string) bool { return !s.mentions(name) })
	if len(first.Set)+len(first.Headers) > 0 {
		rules = append(rules, first)
	}
	if p.Regex && s.usesGroups() {
		if pattern, err := snippet.ParsePattern("(?i)^" + p.Path); err == nil && pattern.Groups > 0 {
			matched := map[string]string{"nginx-matched": ""} // only the condition matters: it sets the groups
			rules = append(rules, dynamic.RequestRule{When: pattern.Conditions("{decodedPath}"), Set: matched})
		}
	}
	return rules
}

// pathVariables returns the variables that ingress-nginx defines in each location.
func (s *Settings) pathVariables(p Path) map[string]string {
	upstream := s.ingress.Namespace + "-" + p.Service + "-" + p.Port
	return map[string]string{
		"namespace": s.ingress.Namespace, "ingress_name": s.ingress.Name, "service_name": p.Service,
		"service_port": p.Port, "location_path": variable.Quote(p.Path), "proxy_host": upstream,
	}
}

// mentions reports whether a template may use a variable.
func (s *Settings) mentions(name string) bool {
	for _, values := range []map[string]string{s.values, s.controller.Keys, s.controller.proxyHeaders} {
		for key, value := range values {
			if strings.Contains(value, name) || slices.Contains(headerMaps, key) {
				return true
			}
		}
	}
	return false
}

// headerMaps name ConfigMaps with further templates.
var headerMaps = []string{"custom-headers", "auth-proxy-set-headers", "add-headers"}

func (s *Settings) usesGroups() bool {
	for name, value := range s.values {
		if name != "rewrite-target" && strings.Contains(value, "$") {
			return true
		}
	}
	return false
}

// proxyRules adds the annotations' request headers to the snippets' rules. A snippet's header takes precedence, and
// its value sees the client's headers.
func (s *Settings) proxyRules(rules []dynamic.RequestRule) []dynamic.RequestRule {
	headers := maps.Clone(s.proxyHeaders)
	maps.Copy(headers, s.controller.proxyHeaders)
	for name := range s.location.Headers() {
		delete(headers, name)
	}
	if len(headers) > 0 {
		rules = append(rules, dynamic.RequestRule{Headers: headers})
	}
	return rules
}

func (s *Settings) errorPages(p Path) []dynamic.Middleware {
	if len(s.ErrorCodes) == 0 {
		return nil
	}
	return []dynamic.Middleware{{Errors: &dynamic.Errors{
		Status: s.ErrorCodes, Service: p.ErrorService, Query: "/", UsePageStatus: true,
		SetRequestHeaders: map[string]string{
			"X-Code": "{status}", "X-Format": "{header.Accept}", "X-Original-URI": "{originalURI}",
			"X-Namespace": s.ingress.Namespace, "X-Ingress-Name": s.ingress.Name, "X-Service-Name": p.Service,
			"X-Service-Port": p.Port, "X-Request-ID": "{requestID}",
		},
	}}}
}
