// Package middlewares creates the built-in HTTP middlewares from their configuration.
package middlewares

import (
	"crypto/tls"
	"net/http"
	"regexp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/middleware"
)

// Spec is the configuration of a middleware, together with the contents of its files.
type Spec struct {
	Config  config.HTTPMiddleware
	Users   []string      // user list for basicAuth or digestAuth
	Keys    []JWTKey      // keys for jwt
	Admin   *admin.Routed // set instead of Config for the middleware that serves an admin service
	Traefik bool          // it behaves as in Traefik where weir's own behavior differs
}

// Env is what some middlewares need from the running server.
type Env struct {
	Server   *exchange.Server
	Encoders middleware.Encoders
	Services map[string]*exchange.Service
	Admin    *atomic.Pointer[admin.Server]
	Limits   *limit.Cluster
	Now      time.Time
	TLS      *tls.Config // for forwardAuth; nil means the defaults
}

// Build creates the middleware. It neither blocks nor connects. Its cases are the table of all kinds of middlewares,
// except plugins and chain, whose members are listed in each route.
func (p Spec) Build(name string, env Env) (*exchange.Middleware, error) {
	switch c := p.Config; {
	case c.AddPrefix != nil:
		return middleware.AddPrefix(name, c.AddPrefix.Prefix), nil
	case c.AnyOf != nil:
		return exchange.AnyOf(name, len(c.AnyOf.Middlewares)), nil
	case c.BasicAuth != nil:
		return basicAuth(name, c.BasicAuth, p.Users)
	case c.Buffering != nil:
		return middleware.Buffering(name, bufferingOptions(c.Buffering))
	case c.CircuitBreaker != nil:
		return circuitBreaker(name, c.CircuitBreaker, p.Traefik, env)
	case c.Compress != nil:
		return env.Encoders.Compress(name, compressOptions(c.Compress)), nil
	case c.ContentType != nil && c.ContentType.AutoDetect:
		return middleware.ContentType(name), nil
	case c.DigestAuth != nil:
		return digestAuth(name, c.DigestAuth, p.Users)
	case c.EncodedCharacters != nil:
		refused := RefusedCharacters(config.EncodedCharacters(*c.EncodedCharacters))
		return middleware.EncodedCharacters(name, refused), nil
	case c.Errors != nil:
		return errorPages(name, c.Errors, env)
	case c.ForwardAuth != nil:
		return forwardAuth(name, c.ForwardAuth, env.TLS)
	case c.GRPCWeb != nil:
		return middleware.GRPCWeb(name, c.GRPCWeb.AllowOrigins), nil
	case c.Headers != nil:
		return headers(name, c.Headers)
	case c.InFlightReq != nil:
		return inFlightReq(name, c.InFlightReq, p.Traefik, env), nil
	case c.IPAllowList != nil:
		l := c.IPAllowList
		return middleware.IPAllowListBy(name, l.SourceRange, l.RejectStatusCode, ipStrategyOf(l.IPStrategy)), nil
	case c.IPDenyList != nil:
		l := c.IPDenyList
		return middleware.IPDenyList(name, l.SourceRange, l.RejectStatusCode, ipStrategyOf(l.IPStrategy)), nil
	case c.JWT != nil:
		return jwt(name, c.JWT, p.Keys)
	case c.PassTLSClientCert != nil:
		return middleware.PassTLSClientCert(name, clientCertOptions(c.PassTLSClientCert)), nil
	case c.RateLimit != nil:
		return rateLimit(name, c.RateLimit, p.Traefik, env), nil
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
	case c.Rules != nil:
		return rules(name, c.Rules)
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
	case p.Admin != nil:
		return adminPages(name, *p.Admin, env), nil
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
func adminPages(name string, routed admin.Routed, env Env) *exchange.Middleware {
	return middleware.Handler(name, middleware.HandlerOptions{
		MaxBody: admin.MaxRoutedBody, Timeout: admin.RoutedTimeout,
		Serve: func(w http.ResponseWriter, r *http.Request, user string) {
			env.Admin.Load().ServeRouted(w, r, routed, user)
		},
	})
}

// IgnoresPath reports whether the middleware neither rewrites the request's path nor decides by it.
func (p Spec) IgnoresPath() bool {
	c := &p.Config
	return c.BasicAuth != nil || c.DigestAuth != nil || c.JWT != nil || c.IPAllowList != nil || c.IPDenyList != nil ||
		c.RateLimit != nil || c.InFlightReq != nil || c.CircuitBreaker != nil || c.Retry != nil || c.Timeout != nil ||
		c.Headers != nil || c.RequestID != nil || c.PassTLSClientCert != nil || c.ContentType != nil ||
		c.Compress != nil || c.Buffering != nil || c.GRPCWeb != nil || c.RedirectScheme != nil ||
		c.RealIP != nil || c.RewriteHeaders != nil || c.CrowdSec != nil || c.AnyOf != nil ||
		(c.Rules != nil && !slices.ContainsFunc(c.Rules.Request, usesPath)) ||
		c.GeoBlock != nil || // it checks every reading of an excluded path
		(c.Errors != nil && c.Errors.Query != "") // without a query, the path goes to another service
}

// Restricts reports whether the middleware keeps some clients away from a router's paths. An unknown kind does.
func (p Spec) Restricts() bool {
	c := &p.Config
	if c.Rules != nil {
		return slices.ContainsFunc(c.Rules.Request, func(r config.RequestRule) bool {
			return r.Status != 0 || r.Redirect != "" || r.Body != "" || len(r.Set) > 0 // later rules may test variables
		})
	}
	harmless := p.Rewrites() || p.Admin != nil || c.CircuitBreaker != nil || c.Retry != nil || c.Timeout != nil ||
		c.Headers != nil || c.RequestID != nil || c.PassTLSClientCert != nil || c.ContentType != nil ||
		c.Compress != nil || c.Buffering != nil || c.GRPCWeb != nil || c.RealIP != nil || c.RewriteHeaders != nil ||
		c.RewriteBody != nil || c.Errors != nil || c.EncodedCharacters != nil
	return !harmless
}

// OnlyRedirects reports whether the middleware sends clients to another path, and does not otherwise restrict them.
func (p Spec) OnlyRedirects() bool {
	if r := p.Config.Rules; r != nil {
		return slices.ContainsFunc(r.Request, func(r config.RequestRule) bool { return r.Redirect != "" }) &&
			!slices.ContainsFunc(r.Request, func(r config.RequestRule) bool { return r.Status >= 400 || len(r.Set) > 0 })
	}
	return p.Config.RedirectRegex != nil
}

// Rewrites reports whether the middleware may change the request's path or router. Plugins do not count.
func (p Spec) Rewrites() bool {
	c := &p.Config
	if c.Rules != nil {
		return slices.ContainsFunc(c.Rules.Request, func(r config.RequestRule) bool { return r.Rewrite != "" || r.Reroute })
	}
	return c.AddPrefix != nil || c.StripPrefix != nil || c.StripPrefixRegex != nil || c.ReplacePath != nil ||
		c.ReplacePathRegex != nil
}
