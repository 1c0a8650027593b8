package plan

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/middleware"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plugins"
)

// HTTPMiddleware is the configuration of an HTTP middleware, together with the contents of its files. A reload rebuilds
// a middleware only if reflect.DeepEqual finds a difference. The zero value stands for a middleware that its provider
// has not defined yet.
type HTTPMiddleware struct {
	config config.HTTPMiddleware
	users  []string            // user list for basicAuth or digestAuth
	keys   []jwtKey            // keys for jwt
	tls    *ClientTLS          // TLS settings for forwardAuth; nil means the defaults
	custom *CustomMiddlewares  // factories for plugin
	plugin *plugins.Middleware // set if package plugins creates the middleware
	admin  *admin.Routed       // set instead of config for the middleware that serves an admin service

	traefik bool // it behaves as in Traefik where weir's own behavior differs
}

// MiddlewareEnv is what some middlewares need from the running server.
type MiddlewareEnv struct {
	Server   *exchange.Server
	Encoders middleware.Encoders
	Services map[string]*exchange.Service
	Admin    *atomic.Pointer[admin.Server]
	Limits   *limit.Cluster
	Now      time.Time
}

// httpMiddleware reads the files of a middleware, and checks what package config cannot check.
func (c *compiler) httpMiddleware(name string, m *config.HTTPMiddleware) HTTPMiddleware {
	at, p := "http.middlewares."+name, HTTPMiddleware{config: *m}
	p.traefik = c.cfg.HasTraefikDefaults() && ProviderOf(at) != "kubernetesingress" // annotations follow ingress-nginx
	switch {
	case m.BasicAuth != nil:
		p.users = readUsers(c, at+".basicAuth", m.BasicAuth.Users, m.BasicAuth.UsersFile, middleware.NewBasicUsers)
	case m.DigestAuth != nil:
		p.users = readUsers(c, at+".digestAuth", m.DigestAuth.Users, m.DigestAuth.UsersFile, middleware.NewDigestUsers)
	case m.ForwardAuth != nil && m.ForwardAuth.TLS != nil:
		t := m.ForwardAuth.TLS
		p.tls = c.calloutTLS(at+".forwardAuth.tls", t.CA, t.Cert, t.Key, t.InsecureSkipVerify)
	case m.JWT != nil:
		p.keys = c.jwtKeys(at+".jwt", m.JWT)
	case m.Plugin != nil && !c.isDeclared(control.SortedKeys(m.Plugin)[0]):
		p.custom = c.custom
		c.checkPlugin(at, m.Plugin)
	default:
		var err error
		if p.plugin, err = c.plugins(name).HTTP(m); c.ok(at, err) && p.plugin != nil && p.plugin.Warning != "" {
			c.warn(at+": "+p.plugin.Warning, "check their spelling")
		}
	}
	return p
}

// Build creates the middleware. It neither blocks nor connects. Its cases are the table of all kinds of middlewares,
// except chain, whose members are listed in each route.
func (p HTTPMiddleware) Build(name string, env MiddlewareEnv) (*exchange.Middleware, error) {
	switch c := p.config; {
	case p.plugin != nil:
		return p.plugin.HTTP, nil
	case c.AddPrefix != nil:
		return middleware.AddPrefix(name, c.AddPrefix.Prefix), nil
	case c.BasicAuth != nil:
		return basicAuth(name, c.BasicAuth, p.users)
	case c.Buffering != nil:
		return middleware.Buffering(name, bufferingOptions(c.Buffering))
	case c.CircuitBreaker != nil:
		return circuitBreaker(name, c.CircuitBreaker, p.traefik, env)
	case c.Compress != nil:
		return env.Encoders.Compress(name, compressOptions(c.Compress)), nil
	case c.ContentType != nil && c.ContentType.AutoDetect:
		return middleware.ContentType(name), nil
	case c.DigestAuth != nil:
		return digestAuth(name, c.DigestAuth, p.users)
	case c.EncodedCharacters != nil:
		refused := refusedCharacters(config.EncodedCharacters(*c.EncodedCharacters))
		return middleware.EncodedCharacters(name, refused), nil
	case c.Errors != nil:
		return errorPages(name, c.Errors, env), nil
	case c.ForwardAuth != nil:
		return forwardAuth(name, c.ForwardAuth, p.tls)
	case c.GRPCWeb != nil:
		return middleware.GRPCWeb(name, c.GRPCWeb.AllowOrigins), nil
	case c.Headers != nil:
		return headers(name, c.Headers, p.traefik)
	case c.InFlightReq != nil:
		return inFlightReq(name, c.InFlightReq, p.traefik, env), nil
	case c.IPAllowList != nil:
		l := c.IPAllowList
		return middleware.IPAllowListBy(name, l.SourceRange, l.RejectStatusCode, ipStrategyOf(l.IPStrategy)), nil
	case c.IPDenyList != nil:
		l := c.IPDenyList
		return middleware.IPDenyList(name, l.SourceRange, l.RejectStatusCode, ipStrategyOf(l.IPStrategy)), nil
	case c.JWT != nil:
		return jwt(name, c.JWT, p.keys)
	case c.PassTLSClientCert != nil:
		return middleware.PassTLSClientCert(name, clientCertOptions(c.PassTLSClientCert)), nil
	case c.Plugin != nil:
		return p.custom.build(name, c.Plugin)
	case c.RateLimit != nil:
		return rateLimit(name, c.RateLimit, p.traefik, env), nil
	case c.RedirectRegex != nil:
		r := c.RedirectRegex
		status := middleware.RedirectSchemeOptions{Permanent: r.Permanent, Status: r.StatusCode, SameURL: r.SameURL}
		return withPatterns([]string{r.Regex}, func(re []*regexp.Regexp) *exchange.Middleware {
			return middleware.RedirectRegexBy(name, re[0], r.Replacement, status)
		})
	case c.RedirectScheme != nil:
		r := c.RedirectScheme
		o := middleware.RedirectSchemeOptions{
			Scheme: r.Scheme, Port: r.Port, Permanent: r.Permanent, Status: r.StatusCode,
		}
		return middleware.RedirectScheme(name, o), nil
	case c.ReplacePath != nil && c.ReplacePath.Path != "":
		return middleware.ReplacePath(name, c.ReplacePath.Path), nil
	case c.ReplacePathRegex != nil:
		return withPatterns([]string{c.ReplacePathRegex.Regex}, func(re []*regexp.Regexp) *exchange.Middleware {
			return middleware.ReplacePathRegex(name, re[0], c.ReplacePathRegex.Replacement)
		})
	case c.RequestID != nil:
		return middleware.RequestID(name, c.RequestID.HeaderName, c.RequestID.TrustClient), nil
	case c.Retry != nil:
		return middleware.Retry(name, retryOptions(c.Retry)), nil
	case c.StripPrefix != nil:
		return middleware.StripPrefix(name, c.StripPrefix.Prefixes), nil
	case c.StripPrefixRegex != nil:
		return withPatterns(c.StripPrefixRegex.Regex, func(re []*regexp.Regexp) *exchange.Middleware {
			return middleware.StripPrefixRegex(name, re)
		})
	case c.Timeout != nil:
		return middleware.Timeout(name, time.Duration(c.Timeout.Total)), nil
	case c.ContentType != nil, c.ReplacePath != nil: // as in Traefik, autoDetect: false and an empty path do nothing
		return &exchange.Middleware{Name: name}, nil
	case p.admin != nil:
		return adminPages(name, *p.admin, env), nil
	}
	return middleware.Missing(name), nil
}

// withPatterns compiles regular expressions and builds a middleware with them.
func withPatterns(texts []string, build func([]*regexp.Regexp) *exchange.Middleware) (*exchange.Middleware, error) {
	var patterns []*regexp.Regexp
	for _, text := range texts {
		p, err := regexp.Compile(text)
		if err != nil {
			return nil, err
		}
		patterns = append(patterns, p)
	}
	return build(patterns), nil
}

// adminPages returns the middleware that serves an admin service, as the last middleware of the service's routers. It
// is a middleware because serving these requests may block.
func adminPages(name string, routed admin.Routed, env MiddlewareEnv) *exchange.Middleware {
	return middleware.Handler(name, middleware.HandlerOptions{
		MaxBody: admin.MaxRoutedBody, Timeout: admin.RoutedTimeout,
		Serve: func(w http.ResponseWriter, r *http.Request, user string) {
			env.Admin.Load().ServeRouted(w, r, routed, user)
		},
	})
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
