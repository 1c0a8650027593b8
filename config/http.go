package config

import (
	"slices"

	"github.com/weirlb/weir/internal/rule"
)

// HTTP is the routing of HTTP requests.
type HTTP struct {
	Routers           map[string]*HTTPRouter           `yaml:"routers" doc:"HTTP routers by name. A router selects the service for the requests that match its rule."`
	Middlewares       map[string]*HTTPMiddleware       `yaml:"middlewares" doc:"HTTP middlewares by name. A middleware checks or modifies requests and responses."`
	Services          map[string]*HTTPService          `yaml:"services" doc:"HTTP services by name. A service handles requests, usually by forwarding them to its servers."`
	ServersTransports map[string]*HTTPServersTransport `yaml:"serversTransports" doc:"Reusable settings for connections to servers, by name."`
}

func (h *HTTP) check(c *checker) {
	if h == nil {
		return
	}
	h.checkLayers(c)
	for _, name := range sortedKeys(h.Routers) {
		h.Routers[name].check(c, "http.routers."+name)
	}
	for _, name := range sortedKeys(h.Middlewares) {
		h.Middlewares[name].check(c, "http.middlewares."+name)
	}
	h.checkChains(c)
	for _, t := range c.cfg.httpTransports() {
		t.value.MaxIdleConnsPerHost = max(t.value.MaxIdleConnsPerHost, 0)
		c.serverName(t.at+".serverName", t.value.ServerName)
		t.value.ProxyProtocol.check(c, t.at)
	}
	h.checkServices(c)
}

// HTTPRouter routes the requests that its rule matches to a service. In a loaded
// Config EntryPoints is never empty, and names have no "@file" suffix. Settings of
// an entrypoint are not merged into it, because it may have several: see
// [Config.RouterTLS] and [Config.RouterMiddlewares].
type HTTPRouter struct {
	EntryPoints []string       `yaml:"entryPoints" secret:"no" provider:"yes" doc:"Entrypoints that the router uses. Default: the entrypoints with asDefault, or else all TCP entrypoints."`
	Rule        string         `yaml:"rule" need:"true" secret:"rule" provider:"yes" doc:"Rule that selects the router's requests. It combines the matchers Host, HostRegexp, Path, PathPrefix, PathRegexp, Method, Header, HeaderRegexp, Query, QueryRegexp, ClientIP and Random with &&, ||, ! and parentheses."`
	RuleSyntax  string         `yaml:"ruleSyntax" enum:"v3" provider:"yes" doc:"Version of the rule syntax. v2 is also accepted, and weir converts such rules to v3."`
	Priority    int            `yaml:"priority" provider:"yes" doc:"Routers with a higher priority are tried first. 0 means that the priority is the length of the rule."`
	Middlewares []string       `yaml:"middlewares" secret:"no" provider:"yes" doc:"Names of HTTP middlewares, in the order in which they process a request."`
	Service     string         `yaml:"service" secret:"no" provider:"yes" doc:"Name of the HTTP service for the matching requests. Required unless other routers name this router in parentRefs."`
	ParentRefs  []string       `yaml:"parentRefs" secret:"no" provider:"yes" doc:"Names of parent routers. This router receives the requests that a parent matches, after the parent's middlewares, and applies its own rule to them."`
	TLS         *HTTPRouterTLS `yaml:"tls" toggle:"bool" provider:"yes" doc:"Terminates TLS, so that the router accepts only HTTPS requests. {} uses the defaults."`

	Observability *Observability `yaml:"observability" provider:"yes" doc:"Excludes the router's requests from the access log or from metrics."`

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

func (r *HTTPRouter) hasTLS() bool { return r.TLS != nil }

// HTTPRouterTLS makes a router accept only HTTPS requests.
type HTTPRouterTLS struct {
	Options      string      `yaml:"options" secret:"no" provider:"yes" doc:"Name of the entry of tls.options to use. Default: the entry named default."`
	CertResolver string      `yaml:"certResolver" secret:"no" provider:"yes" doc:"Name of the entry of certificatesResolvers that obtains the certificate."`
	Domains      []TLSDomain `yaml:"domains" provider:"yes" doc:"Certificates that certResolver obtains. Default: one certificate for the hosts in the rule."`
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
