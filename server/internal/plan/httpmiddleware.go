package plan

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/middleware"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/middlewares"
	"github.com/weirlb/weir/server/internal/plugins"
)

// HTTPMiddleware is the configuration of an HTTP middleware, together with the contents of its files. A reload rebuilds
// a middleware only if reflect.DeepEqual finds a difference. The zero value stands for a middleware that its provider
// has not defined yet.
type HTTPMiddleware struct {
	middlewares.Spec
	tls    *ClientTLS          // TLS settings for forwardAuth; nil means the defaults
	custom *CustomMiddlewares  // factories for plugin
	plugin *plugins.Middleware // set if package plugins creates the middleware

}

// httpMiddleware reads the files of a middleware, and checks what package config cannot check.
func (c *compiler) httpMiddleware(name string, m *config.HTTPMiddleware) HTTPMiddleware {
	at, p := "http.middlewares."+name, HTTPMiddleware{Spec: middlewares.Spec{Config: *m}}
	// Annotations follow ingress-nginx.
	p.Traefik = c.cfg.HasTraefikDefaults() && !strings.HasPrefix(objectid.ProviderOf(at), "kubernetesingress")
	switch {
	case m.BasicAuth != nil:
		p.Users = readUsers(c, at+".basicAuth", m.BasicAuth.Users, m.BasicAuth.UsersFile, middleware.NewBasicUsers)
	case m.DigestAuth != nil:
		p.Users = readUsers(c, at+".digestAuth", m.DigestAuth.Users, m.DigestAuth.UsersFile, middleware.NewDigestUsers)
	case m.ForwardAuth != nil && m.ForwardAuth.TLS != nil:
		t := m.ForwardAuth.TLS
		p.tls = c.calloutTLS(at+".forwardAuth.tls", t.CA, t.Cert, t.Key, t.InsecureSkipVerify)
	case m.JWT != nil:
		p.Keys = c.jwtKeys(at+".jwt", m.JWT)
	case m.Plugin != nil && !c.isDeclared(control.SortedKeys(m.Plugin)[0]):
		p.custom = c.custom
		c.checkPlugin(at, m.Plugin)
	default:
		var err error
		if p.plugin, err = c.plugins(name).HTTP(m); c.ok(at, err) && p.plugin != nil && p.plugin.Warning != "" {
			c.warn(at, p.plugin.Warning, "check their spelling")
		}
	}
	return p
}

// Build creates the middleware. It neither blocks nor connects.
func (p HTTPMiddleware) Build(name string, env middlewares.Env) (*exchange.Middleware, error) {
	switch {
	case p.plugin != nil:
		return p.plugin.HTTP, nil
	case p.Config.Plugin != nil:
		return p.custom.build(name, p.Config.Plugin)
	case p.Config.ForwardAuth != nil:
		env.TLS = NewClientTLS(p.tls)
	}
	return p.Spec.Build(name, env)
}

// adminPagesName returns the name of the middleware for an admin service. Names in files cannot contain an @.
func adminPagesName(service string) string { return "service-" + service + "@weir" }

// MiddlewareFactory creates a custom HTTP middleware. It is documented in package server.
type MiddlewareFactory func(name string, options json.RawMessage) (*exchange.Middleware, error)

// CustomMiddlewares holds the factories by kind. Plans compare its address, so a server must always use the same value.
type CustomMiddlewares struct {
	Factories map[string]MiddlewareFactory
	cache     plugins.Cache
}

// isDeclared reports whether a kind of plugin comes from the section experimental. A factory takes precedence.
func (c *compiler) isDeclared(kind string) bool {
	return c.custom.Factories[kind] == nil && c.cfg.Experimental.Plugin(kind) != nil
}

var (
	errUnknownKind  = errors.New("unknown plugin middleware")
	errNoMiddleware = errors.New("factory returned no middleware")
)

// checkPlugin builds a custom middleware once, so that its factory can reject the options.
func (c *compiler) checkPlugin(at string, plugin map[string]config.RawOptions) {
	_, err := c.custom.build("check", plugin)
	hint := ""
	switch {
	case err == nil:
		return
	case !errors.Is(err, errUnknownKind):
	case len(c.custom.Factories) == 0:
		hint = "declare its moduleName in experimental.plugins; unless it is built in, run: weir build --with MODULE"
	default:
		hint = "available: " + strings.Join(control.SortedKeys(c.custom.Factories), ", ")
	}
	c.fail(at+".plugin."+strings.Join(control.SortedKeys(plugin), ""), err.Error(), hint)
}

// build calls the factory for the only entry of kinds, which is the value of plugin.
func (k *CustomMiddlewares) build(name string, kinds map[string]config.RawOptions) (m *exchange.Middleware, err error) {
	defer func() {
		if cause := recover(); cause != nil { // a broken plugin must not stop the server
			m, err = nil, fmt.Errorf("panic: %v", cause)
		}
	}()
	for kind, options := range kinds {
		if factory := k.Factories[kind]; factory != nil {
			if m, err = factory(name, json.RawMessage(string(options))); err == nil && m == nil {
				return nil, errNoMiddleware
			}
			return m, err
		}
	}
	return nil, errUnknownKind
}
