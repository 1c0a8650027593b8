package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/rule"
)

func (c *checker) http() {
	h := c.cfg.HTTP
	if h == nil {
		return
	}
	c.layers(h)
	for _, name := range sortedKeys(h.Routers) {
		r, at := h.Routers[name], "http.routers."+name
		if len(r.ParentRefs) == 0 {
			c.routerEntryPoints(at, &r.EntryPoints, "tcp")
		}
		c.rule(at+".rule", r.Rule, rule.HTTP, r.TLS != nil)
		checkReference(c, at+".service", &r.Service, "http.services", h.Services)
		c.middlewareNames(at+".middlewares", r.Middlewares)
		switch {
		case r.TLS != nil:
			c.tlsOptionsName(at+".tls.options", &r.TLS.Options)
		case slices.ContainsFunc(r.EntryPoints, func(name string) bool { return c.cfg.RouterTLS(r, name) != nil }):
			c.tlsOptionsName(at+".tls.options", &r.DefaultOptions)
		}
		c.openAdminPages(at, r)
	}
	c.sameRules("http")
	for _, name := range sortedKeys(h.Middlewares) {
		c.httpMiddleware("http.middlewares."+name, h.Middlewares[name])
	}
	c.chains(h)
	for _, t := range c.cfg.httpTransports() {
		t.MaxIdleConnsPerHost = max(t.MaxIdleConnsPerHost, 0)
		if strings.ContainsFunc(t.ServerName, notVisible) {
			c.failf(t.at+".serverName", "%q is not a host name", abbreviated(t.ServerName))
		}
	}
	c.httpServices(h)
}

// middlewareNames checks the names of HTTP middlewares.
func (c *checker) middlewareNames(at string, names []string) {
	var known map[string]*HTTPMiddleware
	if c.cfg.HTTP != nil {
		known = c.cfg.HTTP.Middlewares
	}
	for i := range names {
		checkReference(c, fmt.Sprintf("%s[%d]", at, i), &names[i], "http.middlewares", known)
	}
}

// entryPointHTTP checks the settings for all HTTP requests of an entrypoint.
func (c *checker) entryPointHTTP(at string, h *EntryPointHTTP) {
	c.middlewareNames(at+".middlewares", h.Middlewares)
	if h.TLS != nil {
		c.tlsOptionsName(at+".tls.options", &h.TLS.Options)
	}
}

// redirections checks the targets of redirections and that they form no loop.
// Redirects to https cannot loop: only plain HTTP requests are redirected.
func (c *checker) redirections(names []string) {
	next := map[string][]checkedRef{}
	for _, name := range names {
		r := c.cfg.EntryPoints[name].HTTP.Redirections
		if r == nil || r.EntryPoint == nil {
			continue
		}
		at := "entryPoints." + name + ".http.redirections.entryPoint.to"
		c.redirectionTarget(at, r.EntryPoint)
		if c.cfg.EntryPoints[r.EntryPoint.To] != nil && r.EntryPoint.Scheme == "http" {
			next[name] = []checkedRef{{at, r.EntryPoint.To}}
		}
	}
	c.cycles(names, func(name string) []checkedRef { return next[name] })
}

func (c *checker) redirectionTarget(at string, r *EntryPointRedirection) {
	if strings.HasPrefix(r.To, ":") {
		if _, ok := redirectPort(r.To); !ok {
			c.fail(at, fmt.Sprintf("%q is not a port", abbreviated(r.To)), `write it like ":443"`)
		}
		return
	}
	checkReference(c, at, &r.To, "entryPoints", c.cfg.EntryPoints)
	e := c.cfg.EntryPoints[r.To]
	if e == nil {
		return
	}
	l, err := ParseListen(e.Address)
	switch {
	case err != nil: // reported there
	case l.Network != "tcp":
		c.failf(at, "%q listens on %s and HTTP is for tcp", r.To, l.Network)
	case l.First != l.Last || l.First == 0:
		c.fail(at, fmt.Sprintf("%q listens on %s, which is not one port to send clients to", r.To, e.Address), `write the port, like ":443"`)
	}
}
