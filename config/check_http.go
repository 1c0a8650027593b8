package config

import (
	"fmt"
	"strings"
)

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
		t.MaxIdleConnsPerHost = max(t.MaxIdleConnsPerHost, 0)
		if strings.ContainsFunc(t.ServerName, notVisible) {
			c.failf(t.at+".serverName", "%q is not a host name", abbreviated(t.ServerName))
		}
	}
	h.checkServices(c)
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

// check checks the settings for all HTTP requests of an entrypoint.
func (h *EntryPointHTTP) check(c *checker, at string) {
	c.middlewareNames(at+".middlewares", h.Middlewares)
	if h.TLS != nil {
		c.tlsOptionsName(at+".tls.options", &h.TLS.Options)
	}
}

// checkRedirections checks the targets of redirections and that they form no loop.
// Redirects to https cannot loop: only plain HTTP requests are redirected.
func checkRedirections(c *checker, names []string) {
	next := map[string][]checkedRef{}
	for _, name := range names {
		r := c.cfg.EntryPoints[name].HTTP.Redirections
		if r == nil || r.EntryPoint == nil {
			continue
		}
		at := "entryPoints." + name + ".http.redirections.entryPoint.to"
		r.EntryPoint.check(c, at)
		if c.cfg.EntryPoints[r.EntryPoint.To] != nil && r.EntryPoint.Scheme == "http" {
			next[name] = []checkedRef{{at, r.EntryPoint.To}}
		}
	}
	c.cycles(names, func(name string) []checkedRef { return next[name] })
}

func (r *EntryPointRedirection) check(c *checker, at string) {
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
