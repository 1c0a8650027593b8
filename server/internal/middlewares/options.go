package middlewares

import (
	"regexp"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/middleware"
	"github.com/weirlb/weir/l7/route"
	"github.com/weirlb/weir/server/internal/control"
)

// These functions translate the configuration of middlewares into the options of package middleware.

func bufferingOptions(b *config.Buffering) middleware.BufferingOptions {
	o := middleware.BufferingOptions{
		MaxRequest: int64(b.MaxRequestBodyBytes), MemRequest: int64(b.MemRequestBodyBytes),
		MaxResponse: int64(b.MaxResponseBodyBytes), MemResponse: int64(b.MemResponseBodyBytes),
		RetryExpression: b.RetryExpression, ChunkedOnly: b.ChunkedOnly,
	}
	if b.LimitsOnly {
		o.MemRequest = 0
	}
	if b.RequestsOnly || b.LimitsOnly {
		o.MemResponse = 0
	}
	return o
}

func circuitBreaker(name string, b *config.CircuitBreaker, perRouter bool, env Env) (*exchange.Middleware, error) {
	return middleware.CircuitBreaker(name, middleware.CircuitBreakerOptions{
		Expression: b.Expression, CheckPeriod: time.Duration(b.CheckPeriod), ResponseCode: b.ResponseCode,
		FallbackDuration: time.Duration(b.FallbackDuration), RecoveryDuration: time.Duration(b.RecoveryDuration),
		PerRouter: perRouter,
	}, env.Server.Loops(), env.Server.Log(), env.Now)
}

func compressOptions(c *config.Compress) middleware.CompressOptions {
	return middleware.CompressOptions{
		Excluded: c.ExcludedContentTypes, Included: c.IncludedContentTypes, MinBytes: int64(c.MinResponseBodyBytes),
		Encodings: c.Encodings, Default: c.DefaultEncoding,
	}
}

func errorPages(name string, e *config.ErrorPages, env Env) (*exchange.Middleware, error) {
	var c templates
	o := middleware.ErrorPagesOptions{
		Statuses: statusesOf(e.Status), Service: env.Services[e.Service], Query: e.Query,
		Headers: e.ErrorRequestHeaders, SetHeaders: c.named(e.SetRequestHeaders), PageStatus: e.UsePageStatus,
	}
	for _, r := range e.Rewrites() {
		o.Rewrites = append(o.Rewrites, middleware.StatusRewrite{First: r.From.First, Last: r.From.Last, To: r.To})
	}
	return middleware.ErrorPages(name, o), c.err
}

func headers(name string, h *config.Headers) (*exchange.Middleware, error) {
	o := middleware.HeadersOptions{
		Request:     editsOf(h.CustomRequestHeaders),
		Response:    editsOf(h.CustomResponseHeaders),
		AddRequest:  editsOf(h.AddRequestHeaders),
		AddResponse: editsOf(h.AddResponseHeaders),
		CORS: middleware.CORSOptions{
			Credentials: h.AccessControlAllowCredentials,
			Headers:     h.AccessControlAllowHeaders,
			Methods:     h.AccessControlAllowMethods,
			Origins:     h.AccessControlAllowOriginList,
			Expose:      h.AccessControlExposeHeaders,
			MaxAge:      h.AccessControlMaxAge,
			Vary:        h.AddVaryHeader,
		},
		Security: middleware.SecurityHeaderOptions{
			AllowedHosts:     h.AllowedHosts,
			HostHeaders:      h.HostsProxyHeaders,
			SecureHeaders:    editsOf(h.SSLProxyHeaders),
			STSSeconds:       h.STSSeconds,
			STSSubdomains:    h.STSIncludeSubdomains,
			STSPreload:       h.STSPreload,
			STSAlways:        h.ForceSTSHeader,
			FrameDeny:        h.FrameDeny,
			FrameOptions:     h.CustomFrameOptionsValue,
			NoSniff:          h.ContentTypeNosniff,
			XSSFilter:        h.BrowserXSSFilter,
			XSSProtection:    h.CustomBrowserXSSValue,
			Policy:           h.ContentSecurityPolicy,
			PolicyReportOnly: h.ContentSecurityPolicyReportOnly,
			PublicKey:        h.PublicKey,
			Referrer:         h.ReferrerPolicy,
			Permissions:      h.PermissionsPolicy,
			Development:      h.IsDevelopment,
		},
	}
	return withPatterns(h.AccessControlAllowOriginListRegex, func(origins []*regexp.Regexp) *exchange.Middleware {
		o.CORS.OriginRegexps = origins
		return middleware.Headers(name, o)
	})
}

func inFlightReq(name string, i *config.InFlightReq, perRouter bool, env Env) *exchange.Middleware {
	source := sourceCriterionOf(i.SourceCriterion, middleware.SourceCriterion{Host: true})
	if i.Scope == config.ScopeCluster {
		return middleware.ClusterInFlightReq(env.Limits, name, i.Amount, source)
	}
	source.PerRouter = perRouter
	return middleware.InFlightReq(name, i.Amount, source)
}

func rateLimit(name string, r *config.HTTPRateLimit, perRouter bool, env Env) *exchange.Middleware {
	source, period := sourceCriterionOf(r.SourceCriterion, middleware.SourceCriterion{}), time.Duration(r.Period)
	if r.Scope == config.ScopeCluster {
		return middleware.ClusterRateLimit(env.Limits, name, r.Average, r.Burst, period, source, env.Now)
	}
	source.PerRouter = perRouter
	return middleware.RateLimitBy(name, r.Average, r.Burst, period, source, env.Now)
}

func clientCertOptions(p *config.PassTLSClientCert) middleware.ClientCertOptions {
	o := middleware.ClientCertOptions{PEM: p.PEM}
	if i := p.Info; i != nil {
		o.Info, o.NotAfter, o.NotBefore, o.SANs, o.SerialNumber = true, i.NotAfter, i.NotBefore, i.Sans, i.SerialNumber
		if s := i.Subject; s != nil {
			o.Subject = middleware.NameParts{
				CommonName: s.CommonName, Country: s.Country, DomainComponent: s.DomainComponent, Locality: s.Locality,
				Organization: s.Organization, Province: s.Province, SerialNumber: s.SerialNumber,
				OrganizationalUnit: s.OrganizationalUnit,
			}
		}
		if s := i.Issuer; s != nil {
			o.Issuer = middleware.NameParts{
				CommonName: s.CommonName, Country: s.Country, DomainComponent: s.DomainComponent, Locality: s.Locality,
				Organization: s.Organization, Province: s.Province, SerialNumber: s.SerialNumber,
			}
		}
	}
	return o
}

func retryOptions(r *config.Retry) middleware.RetryOptions {
	return middleware.RetryOptions{
		Attempts: r.Attempts, InitialInterval: time.Duration(r.InitialInterval), Timeout: time.Duration(r.Timeout),
		AttemptTimeout: time.Duration(r.AttemptTimeout), Statuses: statusesOf(r.Status),
		MaxBody: int64(r.MaxRequestBodyBytes), AnyMethod: r.RetryNonIdempotentMethod,
		IgnoreNetworkErrors: r.DisableRetryOnNetworkError,
	}
}

// RefusedCharacters returns the characters that a path may not contain in percent-encoded form.
func RefusedCharacters(e config.EncodedCharacters) (refused route.Encoded) {
	for _, c := range [...]struct {
		allowed bool
		char    route.Encoded
	}{
		{e.AllowEncodedSlash, route.EncodedSlash}, {e.AllowEncodedBackSlash, route.EncodedBackslash},
		{e.AllowEncodedSemicolon, route.EncodedSemicolon}, {e.AllowEncodedPercent, route.EncodedPercent},
		{e.AllowEncodedQuestionMark, route.EncodedQuestionMark}, {e.AllowEncodedHash, route.EncodedHash},
	} {
		if !c.allowed {
			refused |= c.char
		}
	}
	return refused
}

func editsOf(m map[string]string) (edits []middleware.FieldEdit) {
	for _, name := range control.SortedKeys(m) {
		edits = append(edits, middleware.FieldEdit{Name: name, Value: m[name]})
	}
	return edits
}

func statusesOf(ranges []config.StatusRange) (s exchange.Statuses) {
	for _, r := range ranges {
		s.Add(r.First, r.Last)
	}
	return s
}

func ipStrategyOf(s *config.IPStrategy) middleware.IPStrategy {
	if s == nil {
		return middleware.IPStrategy{}
	}
	return middleware.IPStrategy{
		Depth: s.Depth, Excluded: s.ExcludedIPs, IPv6Subnet: s.IPv6Subnet, TrustedProxies: s.TrustedProxies,
	}
}

// sourceCriterionOf returns what identifies a client, or byDefault if nothing is configured.
func sourceCriterionOf(s *config.SourceCriterion, byDefault middleware.SourceCriterion) middleware.SourceCriterion {
	switch {
	case s == nil || (s.IPStrategy == nil && s.RequestHeaderName == "" && !s.RequestHost):
		return byDefault
	case s.RequestHost:
		return middleware.SourceCriterion{Host: true}
	case s.RequestHeaderName != "":
		return middleware.SourceCriterion{Header: s.RequestHeaderName}
	}
	return middleware.SourceCriterion{IP: ipStrategyOf(s.IPStrategy)}
}
