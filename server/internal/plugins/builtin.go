package plugins

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"fmt"
	"html/template"
	"net/netip"
	"regexp"
	"strings"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/network/ipset"
	"github.com/weirlb/weir/internal/plugin/crowdsec"
	"github.com/weirlb/weir/internal/plugin/geoip"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/middleware"
)

// stateless creates the middlewares that need only their configuration. Package config has checked the patterns.
func stateless(name string, m *config.HTTPMiddleware) *exchange.Middleware {
	if b := m.BlockPath; b != nil {
		return middleware.BlockPath(name, convert(b.Regex, regexp.MustCompile), b.RejectStatusCode)
	}
	if r := m.RealIP; r != nil {
		return middleware.RealIP(name, middleware.RealIPOptions{
			Header: singleAddressHeader(r.Header), Trusted: r.TrustedIPs, TrustCloudflare: r.TrustCloudflare,
			CloudflareScheme: r.CloudflareScheme,
		})
	}
	if r := m.RewriteHeaders; r != nil {
		return middleware.RewriteHeaders(name, convert(r.Request, headerRewrite), convert(r.Response, headerRewrite))
	}
	r := m.RewriteBody
	return middleware.RewriteBody(name, middleware.RewriteBodyOptions{
		Rewrites: convert(r.Rewrites, rewrite), Methods: r.Methods, ContentTypes: r.ContentTypes,
		MaxBody: r.MaxBodyBytes, KeepLastModified: r.KeepLastModified,
	})
}

// singleAddressHeader returns "" for X-Forwarded-For, which the middlewares evaluate by default.
func singleAddressHeader(name string) string {
	if strings.EqualFold(name, "X-Forwarded-For") {
		return ""
	}
	return name
}

func rewrite(r config.BodyRewrite) middleware.Rewrite {
	return middleware.Rewrite{Pattern: regexp.MustCompile(r.Regex), Replacement: []byte(r.Replacement)}
}

func headerRewrite(r config.HeaderRewrite) middleware.HeaderRewrite {
	return middleware.HeaderRewrite{
		Header: r.Header, Rewrite: rewrite(config.BodyRewrite{Regex: r.Regex, Replacement: r.Replacement}),
	}
}

func convert[A, B any](list []A, f func(A) B) (out []B) {
	for _, a := range list {
		out = append(out, f(a))
	}
	return out
}

// admission is a TCP or UDP middleware. It is not a function type, because l4 compares middlewares.
type admission struct {
	allows func(netip.Addr, time.Time) bool
}

func (a *admission) Admit(client netip.Addr, now time.Time) accesslog.Reason {
	if a.allows(client.Unmap().WithZone(""), now) {
		return accesslog.Unknown
	}
	return accesslog.Denied
}

func (c Compiler) crowdSecFiles(b *config.CrowdSec) []any {
	a := cmp.Or(b.AppSec, new(config.AppSec))
	return []any{c.Files[b.KeyFile], c.Files[b.BanPageFile], c.Files[a.KeyFile], c.tlsFiles(b.TLS), c.tlsFiles(a.TLS)}
}

func (c Compiler) tlsFiles(t *config.ForwardAuthTLS) [][]byte {
	if t == nil {
		return nil
	}
	return [][]byte{c.Files[t.CA], c.Files[t.Cert], c.Files[t.Key]}
}

func (c Compiler) secret(text, file string) string {
	return cmp.Or(string(bytes.TrimSpace(c.Files[file])), strings.TrimSpace(text))
}

func (c Compiler) client(url, key string, t *config.ForwardAuthTLS) (_ *crowdsec.Client, err error) {
	var settings *tls.Config
	if t != nil {
		settings, err = c.TLS(t)
	}
	return crowdsec.NewClient(url, key, settings), err
}

// streaming returns a middleware without hooks. Middlewares with the same credentials share a stream, because CrowdSec
// reports each change only once per key.
func (c Compiler) streaming(b *config.CrowdSec) (*Middleware, error) {
	apiKey := c.secret(b.Key, b.KeyFile)
	k := keyOf(strings.TrimSuffix(b.URL, "/"), apiKey, b.TLS, c.tlsFiles(b.TLS))
	stream, err := c.Cache.streams.get(k, func() (*crowdsec.Stream, error) {
		client, err := c.client(b.URL, apiKey, b.TLS)
		return crowdsec.NewStream(client), err
	})
	schedule := crowdsec.Schedule{Interval: time.Duration(b.UpdateInterval), Timeout: time.Duration(b.Timeout)}
	return &Middleware{stream: stream, schedule: schedule}, err
}

func (c Compiler) crowdSec(b *config.CrowdSec) (m *Middleware, err error) {
	m, apiKey := new(Middleware), c.secret(b.Key, b.KeyFile)
	o := middleware.CrowdSecOptions{
		CacheTime: time.Duration(b.CacheDuration), Timeout: time.Duration(b.Timeout), MaxFailures: b.MaxFailures,
		Allowed: b.AllowedIPs, Proxies: b.TrustedIPs, ClientHeader: singleAddressHeader(b.ClientIPHeader),
		Status: b.RejectStatusCode, TraceHeader: b.TraceHeader, RemediationHeader: b.RemediationHeader,
	}
	switch b.Mode {
	case "disabled":
		return &Middleware{HTTP: &exchange.Middleware{Name: c.Name}}, nil
	case "stream":
		m, err = c.streaming(b)
		o.Stream = m.stream
	case "live":
		o.Live, err = c.client(b.URL, apiKey, b.TLS)
	}
	if a := b.AppSec; a != nil && err == nil {
		o.MaxBody, o.AllowUnreachable, o.AllowFailure = int64(a.MaxBodyBytes), !a.BlockUnreachable, !a.BlockOnFailure
		o.AppSec, err = c.client(a.URL, cmp.Or(c.secret(a.Key, a.KeyFile), apiKey), cmp.Or(a.TLS, b.TLS))
	}
	if b.BanPageFile != "" && err == nil {
		o.Page, err = template.New(b.BanPageFile).Parse(string(c.Files[b.BanPageFile]))
	}
	m.HTTP = middleware.CrowdSec(c.Name, o)
	return m, err
}

func (c Compiler) connCrowdSec(b *config.CrowdSec) (*Middleware, error) {
	m, err := c.streaming(b)
	allowed := ipset.New(b.AllowedIPs)
	m.Conn = &admission{func(client netip.Addr, now time.Time) bool {
		banned, err := m.stream.Banned(client, now, b.MaxFailures)
		return (!banned && err == nil) || allowed.Contains(client)
	}}
	return m, err
}

func (c Compiler) database(file string) (*geoip.Database, error) {
	return c.Cache.databases.get(keyOf(stamp(file)), func() (*geoip.Database, error) {
		content, err := readLarge(file)
		if err != nil {
			return nil, fmt.Errorf("databaseFile: %w", err)
		}
		d, err := geoip.Parse(content)
		if err != nil {
			return nil, fmt.Errorf("databaseFile: %s is not a country database in the MaxMind DB format: %w", file, err)
		}
		return d, nil
	})
}

func countryRules(g *config.GeoBlock) geoip.Rules {
	list, deny := g.AllowedCountries, len(g.DeniedCountries) > 0
	if deny {
		list = g.DeniedCountries
	}
	return geoip.Rules{
		Countries: convert(list, geoip.ParseCountry), Deny: deny, AllowUnknown: g.AllowUnknown,
		AllowPrivate: g.AllowPrivate, Allowed: ipset.New(g.AllowedIPs),
	}
}

func (c Compiler) geoBlock(g *config.GeoBlock) (_ *Middleware, err error) {
	o := middleware.GeoBlockOptions{
		Rules: countryRules(g), SourceHeader: g.SourceHeader, Excluded: convert(g.ExcludedPaths, regexp.MustCompile),
		CountryHeader: g.CountryHeader, Status: g.RejectStatusCode, Redirect: g.RedirectURL,
	}
	if g.DatabaseFile != "" {
		o.Database, err = c.database(g.DatabaseFile)
	} else if l := g.Lookup; l != nil {
		o.Service, o.Timeout = geoip.NewService(l.URL, l.UnknownResponse), time.Duration(l.Timeout)
		o.AllowTimeout, o.AllowFailure = l.AllowOnTimeout, l.AllowOnFailure
	}
	return &Middleware{HTTP: middleware.GeoBlock(c.Name, o)}, err
}

func (c Compiler) connGeoBlock(g *config.GeoBlock) (*Middleware, error) {
	rules := countryRules(g)
	d, err := c.database(g.DatabaseFile)
	return &Middleware{Conn: &admission{func(client netip.Addr, _ time.Time) bool {
		allowed, decided := rules.ByAddress(client)
		return allowed || (!decided && rules.Allows(d.Country(client)))
	}}}, err
}
