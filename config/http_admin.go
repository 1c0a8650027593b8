package config

import (
	"slices"
	"strings"
)

// AdminPages is a service that answers with what the admin endpoint has. Only routers can name it, because middlewares decide who may see it.
type AdminPages struct {
	Serves   string `yaml:"serves" enum:"all|api|dashboard|metrics" doc:"all: the dashboard at /dashboard/, the API at /api/v1/. api and dashboard: one of them. metrics: what /metrics has, at every path."`
	BasePath string `yaml:"basePath" secret:"no" doc:"Path that all others are below, such as /weir."`
}

func (p *AdminPages) setDefaults() { p.Serves = "all" }

// check checks a service of that kind.
func (p *AdminPages) check(c *checker, at string) {
	if p.BasePath = strings.TrimRight(p.BasePath, "/"); p.BasePath != "" && (p.BasePath[0] != '/' || strings.ContainsFunc(p.BasePath, notVisible)) {
		c.fail(at+".basePath", "is not a path", "it starts with /")
	}
}

// routesAdmin reports whether a router leads to the admin endpoint.
func routesAdmin(c *checker) bool {
	if c.cfg.HTTP == nil {
		return false
	}
	for _, r := range c.cfg.HTTP.Routers {
		if s := c.cfg.HTTP.Services[strings.TrimSuffix(r.Service, "@file")]; s != nil && s.Admin != nil || internalServices[r.Service].Admin != nil {
			return true
		}
	}
	return false
}

// onlyRouted reports a reference to such a service from something else than a router.
func (c *checker) onlyRouted(at, service string) {
	if s := c.cfg.HTTP.Services[service]; s != nil && s.Admin != nil {
		c.fail(at, "only routers can use a service of the kind admin", "make a router for its paths, such as PathPrefix(`/dashboard`) || PathPrefix(`/api`)")
	}
}

// checkAdminAccess warns of a router that shows everybody what weir does.
func (r *HTTPRouter) checkAdminAccess(c *checker, at string) {
	s := c.cfg.HTTP.Services[r.Service]
	if s == nil || s.Admin == nil || s.Admin.Serves == "metrics" || s.Admin.Serves == "dashboard" || c.cfg.Admin.Login == "never" || c.cfg.Admin.NeedsRoutedLogin() || len(r.ParentRefs) > 0 {
		return
	}
	if slices.ContainsFunc(r.EntryPoints, func(name string) bool { return len(c.cfg.RouterMiddlewares(r, name)) == 0 }) {
		c.warn(at, "everybody who can reach this router can read weir's configuration and traffic", "add a middleware such as basicAuth, or admin.tokens")
	}
}
