package plan

import (
	"slices"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/middleware"
	"github.com/weirlb/weir/server/internal/control"
)

// headersPlan is a headers middleware.
type headersPlan struct {
	options middleware.HeadersOptions
	origins []string // regular expressions of accessControlAllowOriginListRegex
}

func headersPlanOf(h *config.Headers) headersPlan {
	return headersPlan{
		options: middleware.HeadersOptions{
			Request:  editsOf(h.CustomRequestHeaders),
			Response: editsOf(h.CustomResponseHeaders),

			AddRequest:  editsOf(h.AddRequestHeaders),
			AddResponse: editsOf(h.AddResponseHeaders),

			CORS: middleware.CORSOptions{
				Credentials: h.AccessControlAllowCredentials,
				Headers:     slices.Clone(h.AccessControlAllowHeaders),
				Methods:     slices.Clone(h.AccessControlAllowMethods),
				Origins:     slices.Clone(h.AccessControlAllowOriginList),
				Expose:      slices.Clone(h.AccessControlExposeHeaders),
				MaxAge:      h.AccessControlMaxAge,
				Vary:        h.AddVaryHeader,
			},
			Security: middleware.SecurityHeaderOptions{
				AllowedHosts:     slices.Clone(h.AllowedHosts),
				HostHeaders:      slices.Clone(h.HostsProxyHeaders),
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
		},
		origins: slices.Clone(h.AccessControlAllowOriginListRegex),
	}
}

func editsOf(m map[string]string) (edits []middleware.FieldEdit) {
	for _, name := range control.SortedKeys(m) {
		edits = append(edits, middleware.FieldEdit{Name: name, Value: m[name]})
	}
	return edits
}

func (p headersPlan) Build(name string, _ MiddlewareBuild) (m *exchange.Middleware, err error) {
	o := p.options
	if o.CORS.OriginRegexps, err = compilePatterns(p.origins); err != nil {
		return nil, err
	}
	return middleware.Headers(name, o), nil
}
