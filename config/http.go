package config

import (
	"slices"

	"github.com/weirlb/weir/internal/rule"
)

// HTTP is the routing of HTTP requests.
type HTTP struct {
	Routers           map[string]*HTTPRouter           `yaml:"routers" doc:"Which requests go to which service, by name."`
	Middlewares       map[string]*HTTPMiddleware       `yaml:"middlewares" doc:"Processing of requests and responses, by name."`
	Services          map[string]*HTTPService          `yaml:"services" doc:"Targets of requests, by name."`
	ServersTransports map[string]*HTTPServersTransport `yaml:"serversTransports" doc:"Connection settings for servers, by name."`
}

func (h *HTTP) check(c *checker) {
	if h == nil {
		return
	}
	h.checkLayers(c)
	for _, name := range sortedKeys(h.Routers) {
		h.Routers[name].check(c, "http.routers."+name)
	}
	c.sameRules("http")
	for _, name := range sortedKeys(h.Middlewares) {
		h.Middlewares[name].check(c, "http.middlewares."+name)
	}
	h.checkChains(c)
	for _, t := range c.cfg.httpTransports() {
		t.value.MaxIdleConnsPerHost = max(t.value.MaxIdleConnsPerHost, 0)
		c.serverName(t.at+".serverName", t.value.ServerName)
	}
	h.checkServices(c)
}

// HTTPRouter routes the requests that its rule matches to a service. In a loaded
// Config EntryPoints is never empty, and names have no "@file" suffix. Settings of
// an entrypoint are not merged into it, because it may have several: see
// [Config.RouterTLS] and [Config.RouterMiddlewares].
type HTTPRouter struct {
	EntryPoints []string       `yaml:"entryPoints" secret:"no" provider:"yes" doc:"Entrypoints of the router; default: see entryPoints.*.asDefault."`
	Rule        string         `yaml:"rule" need:"true" secret:"rule" provider:"yes" doc:"Matchers Host, HostRegexp, Path, PathPrefix, PathRegexp, Method, Header, HeaderRegexp, Query, QueryRegexp, ClientIP and Random, joined by && || ! ( )."`
	RuleSyntax  string         `yaml:"ruleSyntax" enum:"v3" provider:"yes" doc:"Version of the rule syntax. v2 is also accepted, and its rules are converted to v3."`
	Priority    int            `yaml:"priority" provider:"yes" doc:"Routers with a higher priority are tried first; 0 means the length of the rule."`
	Middlewares []string       `yaml:"middlewares" secret:"no" provider:"yes" doc:"HTTP middlewares, in the order in which they process a request."`
	Service     string         `yaml:"service" secret:"no" provider:"yes" doc:"HTTP service for the matching requests. Required, except where other routers name this one in parentRefs."`
	ParentRefs  []string       `yaml:"parentRefs" secret:"no" provider:"yes" doc:"Routers above this one. It gets the requests that they match, after their middlewares, and chooses among them by its own rule."`
	TLS         *HTTPRouterTLS `yaml:"tls" toggle:"bool" provider:"yes" doc:"The router accepts only HTTPS requests."`

	Below []string `yaml:",set"` // set by the loader: routers that have this one in parentRefs, sorted

	DefaultOptions string `yaml:",set"` // set by the loader: name of tls.options for entrypoints that terminate TLS and name none; empty = default
}

func (r *HTTPRouter) check(c *checker, at string) {
	if len(r.ParentRefs) == 0 {
		c.routerEntryPoints(at, &r.EntryPoints, "tcp")
	}
	c.rule(at+".rule", r.Rule, rule.HTTP, r.TLS != nil)
	checkReference(c, at+".service", &r.Service, "http.services", c.cfg.HTTP.Services)
	checkNames(c, at+".middlewares", r.Middlewares, "http.middlewares", c.cfg.http().Middlewares)
	switch {
	case r.TLS != nil:
		c.tlsOptionsName(at+".tls.options", &r.TLS.Options)
	case slices.ContainsFunc(r.EntryPoints, func(name string) bool { return c.cfg.RouterTLS(r, name) != nil }):
		c.tlsOptionsName(at+".tls.options", &r.DefaultOptions)
	}
	r.checkAdminAccess(c, at)
}

// HTTPRouterTLS makes a router accept only HTTPS requests.
type HTTPRouterTLS struct {
	Options      string      `yaml:"options" secret:"no" provider:"yes" doc:"Name of an entry of tls.options; default: default."`
	CertResolver string      `yaml:"certResolver" secret:"no" provider:"yes" doc:"Entry of certificatesResolvers that gets the certificate."`
	Domains      []TLSDomain `yaml:"domains" provider:"yes" doc:"Certificates to get; default: one for the hosts of the rule."`
}

// RouterTLS returns the TLS settings of a router at one of its entrypoints: its own,
// else those of the entrypoint. nil means that it accepts plaintext HTTP there.
func (c *Config) RouterTLS(r *HTTPRouter, entryPoint string) *HTTPRouterTLS {
	e := c.EntryPoints[entryPoint]
	switch {
	case r.TLS != nil || e == nil:
		return r.TLS
	case r.DefaultOptions != "" && e.HTTP.TLS != nil && (e.HTTP.TLS.Options == "" || e.HTTP.TLS.Options == "default"):
		own := *e.HTTP.TLS
		own.Options = r.DefaultOptions
		return &own
	}
	return e.HTTP.TLS
}

// RouterMiddlewares returns the names of the middlewares that apply to a router at
// one of its entrypoints, in order: those of the entrypoint come first. The caller
// may modify the slice.
func (c *Config) RouterMiddlewares(r *HTTPRouter, entryPoint string) []string {
	if e := c.EntryPoints[entryPoint]; e != nil {
		return slices.Concat(e.HTTP.Middlewares, r.Middlewares)
	}
	return slices.Clone(r.Middlewares)
}
