package plan

import (
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/middleware"
)

// HTTPMiddleware is an HTTP middleware as configured. A reload builds a middleware again only if its plan has changed, so plans
// hold values that reflect.DeepEqual can compare: a regular expression is kept as text.
type HTTPMiddleware interface {
	// Build neither blocks nor connects.
	Build(name string, b MiddlewareBuild) (*exchange.Middleware, error)
}

// MiddlewareBuild is what some middlewares need of the running server.
type MiddlewareBuild struct {
	Server   *exchange.Server
	Encoders middleware.Encoders
	Services map[string]*exchange.Service
	Admin    *atomic.Pointer[admin.Server]
	Limits   *limit.Cluster
	Now      time.Time
}

// httpMiddleware plans the middleware at a path of the configuration. A chain has no plan: routers list its members.
func (c *compiler) httpMiddleware(at string, m *config.HTTPMiddleware) HTTPMiddleware {
	switch {
	case m.BasicAuth != nil:
		return c.basicAuth(at+".basicAuth", m.BasicAuth)
	case m.Buffering != nil:
		return bufferingPlanOf(m.Buffering)
	case m.CircuitBreaker != nil:
		return circuitBreakerPlanOf(m.CircuitBreaker)
	case m.Compress != nil:
		return compressPlanOf(m.Compress)
	case m.ContentType != nil:
		return contentTypePlan{m.ContentType.AutoDetect}
	case m.DigestAuth != nil:
		return c.digestAuth(at+".digestAuth", m.DigestAuth)
	case m.EncodedCharacters != nil:
		return encodedCharactersPlan{refusedCharacters(config.EncodedCharacters(*m.EncodedCharacters))}
	case m.Errors != nil:
		return errorPagesPlanOf(m.Errors)
	case m.ForwardAuth != nil:
		return c.forwardAuth(at+".forwardAuth", m.ForwardAuth)
	case m.GRPCWeb != nil:
		return grpcWebPlanOf(m.GRPCWeb)
	case m.Headers != nil:
		return headersPlanOf(m.Headers)
	case m.InFlightReq != nil:
		return inFlightPlanOf(m.InFlightReq)
	case m.IPAllowList != nil:
		return ipAllowListPlanOf(m.IPAllowList)
	case m.IPDenyList != nil:
		return ipDenyListPlanOf(m.IPDenyList)
	case m.JWT != nil:
		return c.jwt(at+".jwt", m.JWT)
	case m.PassTLSClientCert != nil:
		return clientCertPlanOf(m.PassTLSClientCert)
	case m.Plugin != nil:
		return c.customMiddleware(at, m.Plugin)
	case m.RateLimit != nil:
		return rateLimitPlanOf(m.RateLimit)
	case m.RedirectRegex != nil:
		return redirectRegexPlanOf(m.RedirectRegex)
	case m.RedirectScheme != nil:
		return redirectSchemePlanOf(m.RedirectScheme)
	case m.ReplacePath != nil:
		return replacePathPlan{m.ReplacePath.Path}
	case m.ReplacePathRegex != nil:
		return replacePathRegexPlan{m.ReplacePathRegex.Regex, m.ReplacePathRegex.Replacement}
	case m.RequestID != nil:
		return requestIDPlan{m.RequestID.HeaderName, m.RequestID.TrustClient}
	case m.Retry != nil:
		return retryPlanOf(m.Retry)
	case m.StripPrefix != nil:
		return stripPrefixPlanOf(m.StripPrefix)
	case m.StripPrefixRegex != nil:
		return stripPrefixRegexPlanOf(m.StripPrefixRegex)
	case m.Timeout != nil:
		return timeoutPlan{time.Duration(m.Timeout.Total)}
	case m.AddPrefix != nil:
		return addPrefixPlan{m.AddPrefix.Prefix}
	}
	return missingPlan{}
}
