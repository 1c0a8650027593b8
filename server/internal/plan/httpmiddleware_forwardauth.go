package plan

import (
	"net/url"
	"regexp"
	"slices"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/middleware"
)

type forwardAuthPlan struct {
	options middleware.ForwardAuthOptions
	address string     // URL of the authentication server
	pattern string     // regular expression of authResponseHeadersRegex
	tls     *ClientTLS // nil = default settings for https
}

func (c *compiler) forwardAuth(at string, f *config.ForwardAuth) HTTPMiddleware {
	p := forwardAuthPlan{
		address: f.Address,
		pattern: f.AuthResponseHeadersRegex,
		options: middleware.ForwardAuthOptions{
			Timeout:         time.Duration(f.Timeout),
			MaxBody:         int64(f.MaxResponseBodySize),
			TrustForwarded:  f.TrustForwardHeader,
			RequestHeaders:  slices.Clone(f.AuthRequestHeaders),
			ResponseHeaders: slices.Clone(f.AuthResponseHeaders),
			Cookies:         slices.Clone(f.AddAuthCookiesToResponse),
			UserField:       f.HeaderField,
			KeepLocation:    f.PreserveLocationHeader,
			KeepMethod:      f.PreserveRequestMethod,
			TellBody:        f.ForwardBody,
			MaxTold:         int64(f.MaxBodySize),
			Signin:          f.AuthSigninURL,
		},
	}
	if t := f.TLS; t != nil {
		p.tls = c.calloutTLS(at+".tls", t.CA, t.Cert, t.Key, t.InsecureSkipVerify)
	}
	return p
}

func (p forwardAuthPlan) Build(name string, _ MiddlewareBuild) (m *exchange.Middleware, err error) {
	o := p.options
	if o.Address, err = url.Parse(p.address); err != nil {
		return nil, err // not reached: config has parsed it
	}
	if p.pattern != "" {
		if o.ResponsePattern, err = regexp.Compile(p.pattern); err != nil {
			return nil, err
		}
	}
	if p.tls != nil {
		o.TLS = NewClientTLS(p.tls)
	}
	return middleware.ForwardAuth(name, o), nil
}
