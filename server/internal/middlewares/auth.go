package middlewares

import (
	"cmp"
	"crypto/tls"
	"net/url"
	"regexp"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/middleware"
	"github.com/weirlb/weir/server/internal/control"
)

func basicAuth(name string, b *config.BasicAuth, lines []string) (*exchange.Middleware, error) {
	users, err := middleware.NewBasicUsers(lines)
	if err != nil {
		return nil, err
	}
	return identifying(middleware.BasicAuth(name, middleware.BasicAuthOptions{
		Users: users, Realm: b.Realm, HeaderField: b.HeaderField, RemoveHeader: b.RemoveHeader,
	}), b.HeaderField), nil
}

func digestAuth(name string, d *config.DigestAuth, lines []string) (*exchange.Middleware, error) {
	users, err := middleware.NewDigestUsers(lines)
	if err != nil {
		return nil, err
	}
	return identifying(middleware.DigestAuth(name, middleware.DigestAuthOptions{
		Users: users, Realm: d.Realm, HeaderField: d.HeaderField, RemoveHeader: d.RemoveHeader,
	}), d.HeaderField), nil
}

func forwardAuth(name string, f *config.ForwardAuth, client *tls.Config) (m *exchange.Middleware, err error) {
	o := middleware.ForwardAuthOptions{
		Timeout:         time.Duration(f.Timeout),
		MaxBody:         int64(f.MaxResponseBodySize),
		MaxHeaderBytes:  int64(f.MaxResponseHeaderBytes),
		TrustForwarded:  f.TrustForwardHeader,
		RequestHeaders:  f.AuthRequestHeaders,
		ResponseHeaders: f.AuthResponseHeaders,
		Cookies:         f.AddAuthCookiesToResponse,
		UserField:       f.HeaderField,
		KeepLocation:    f.PreserveLocationHeader,
		KeepMethod:      f.PreserveRequestMethod,
		TellBody:        f.ForwardBody,
		MaxTold:         int64(f.MaxBodySize),
		Signin:          f.AuthSigninURL,
		TLS:             client,
	}
	if f.ServerName != "" {
		o.TLS = cmp.Or(client.Clone(), new(tls.Config))
		o.TLS.ServerName = f.ServerName
	}
	var c templates
	o.SetHeaders, o.Method, o.Protocol = c.named(f.SetRequestHeaders), f.Method, middleware.AuthProtocol(f.Protocol)
	address := f.Address
	if f.Variables {
		o.AddressTemplate, o.SigninTemplate = c.parse(f.Address), c.parse(f.AuthSigninURL)
		address = o.AddressTemplate.Example()
	}
	if o.Address, err = url.Parse(address); err != nil {
		return nil, err
	}
	if f.AuthResponseHeadersRegex != "" {
		if o.ResponsePattern, err = regexp.Compile(f.AuthResponseHeadersRegex); err != nil {
			return nil, err
		}
	}
	return middleware.ForwardAuth(name, o), c.err
}

// JWTKey is either a public key in PEM format or a shared secret.
type JWTKey struct {
	ID          string
	PEM, Secret []byte
}

func jwt(name string, j *config.JWT, keys []JWTKey) (m *exchange.Middleware, err error) {
	o := middleware.JWTOptions{
		KeySetURL:     j.JWKSURL,
		Refresh:       time.Duration(j.JWKSRefresh),
		Algorithms:    j.Algorithms,
		Issuer:        j.Issuer,
		Audience:      j.Audience,
		Leeway:        time.Duration(j.Leeway),
		AllowNoExpiry: j.AllowNoExpiry,
		Required:      editsOf(j.RequiredClaims),
		Forward:       editsOf(j.ForwardHeaders),
		Header:        j.Header,
		Cookie:        j.Cookie,
		Query:         j.Query,
		RemoveToken:   j.RemoveToken,
	}
	for _, k := range keys {
		key := middleware.JWTKey{ID: k.ID, Secret: k.Secret}
		if k.PEM != nil {
			if key.Public, err = middleware.ParseJWTKey(k.PEM); err != nil {
				return nil, err
			}
		}
		o.Keys = append(o.Keys, key)
	}
	return identifying(middleware.JWT(name, o), control.SortedKeys(j.ForwardHeaders)...), nil
}

// identifying declares the request headers in which a middleware names the user.
func identifying(m *exchange.Middleware, headers ...string) *exchange.Middleware {
	m.DropIdentity = middleware.DropIdentity(headers...)
	return m
}
