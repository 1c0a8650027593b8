package middleware

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/plugin/geoip"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/route"
)

const countryCacheTime = 30 * 24 * time.Hour

// GeoBlockOptions configure a geoBlock middleware. The country comes from the first of SourceHeader, Database and
// Service that is available.
type GeoBlockOptions struct {
	Rules        geoip.Rules
	SourceHeader string // counts only if the entrypoint trusts the peer
	Database     *geoip.Database
	Service      *geoip.Service

	Timeout                    time.Duration // of Service
	AllowTimeout, AllowFailure bool

	Excluded      []*regexp.Regexp // for the host followed by the path
	CountryHeader string           // passes the country to the server; may be empty
	Status        int
	Redirect      string // replaces Status; may be empty
}

// GeoBlock returns a middleware that allows or rejects requests by the client's country.
func GeoBlock(name string, o GeoBlockOptions) *exchange.Middleware {
	g := &geoBlock{GeoBlockOptions: o}
	if o.Service != nil {
		g.countries = newLookups[geoip.Country](o.Timeout)
	}
	return &exchange.Middleware{Name: name, Request: g.request}
}

type geoBlock struct {
	GeoBlockOptions
	countries *lookups[geoip.Country]
}

func (g *geoBlock) request(x *exchange.Exchange) exchange.Action {
	client := forwardedClient(x, x.Trusts)
	switch allowed, decided := g.Rules.ByAddress(client); {
	case allowed || g.excludes(x):
		return g.allow(x, geoip.Country{})
	case decided:
		return g.reject(x, "country")
	}
	if g.SourceHeader != "" && x.Trusts(peerOf(x)) {
		if code, ok := x.Head().Get(g.SourceHeader); ok {
			return g.decide(x, geoip.ParseCountry(code), nil)
		}
	}
	switch {
	case g.Database != nil:
		return g.decide(x, g.Database.Country(client), nil)
	case g.Service == nil:
		return g.decide(x, geoip.Country{}, nil)
	}
	if c, ok := g.countries.cached(client, x.Now()); ok {
		return g.decide(x, c, nil)
	}
	return g.countries.start(x, func(ctx context.Context) (geoip.Country, error) {
		c, err := g.Service.Country(ctx, client)
		if err == nil {
			g.countries.store(client, c, countryCacheTime)
		}
		return c, err
	}, func(c geoip.Country, err error) exchange.Action { return g.decide(x, c, err) })
}

// excludes reports whether the request is exempt, however the server reads its path.
func (g *geoBlock) excludes(x *exchange.Exchange) bool {
	return len(g.Excluded) > 0 && route.EveryReading(x.Head().Path(), func(path []byte) bool {
		return matchesAny(g.Excluded, append(append(x.Scratch(), x.Head().Host()...), path...))
	})
}

func matchesAny(patterns []*regexp.Regexp, text []byte) bool {
	return slices.ContainsFunc(patterns, func(p *regexp.Regexp) bool { return p.Match(text) })
}

func (g *geoBlock) decide(x *exchange.Exchange, c geoip.Country, err error) exchange.Action {
	switch {
	case err == nil && !g.Rules.Allows(c):
		return g.reject(x, "country")
	case err == nil, g.AllowFailure, g.AllowTimeout && errors.Is(err, context.DeadlineExceeded):
		return g.allow(x, c)
	}
	x.SetCause(err)
	return g.reject(x, "country-failed")
}

func (g *geoBlock) allow(x *exchange.Exchange, c geoip.Country) exchange.Action {
	switch {
	case g.CountryHeader == "":
		return exchange.Next
	case c == geoip.Country{}:
		return nextUnlessFull(x, x.Head().Delete(g.CountryHeader))
	}
	return nextUnlessFull(x, x.Head().SetBytes(g.CountryHeader, append(x.Scratch(), c[:]...)))
}

func (g *geoBlock) reject(x *exchange.Exchange, detail string) exchange.Action {
	x.SetDetail(detail)
	if g.Redirect == "" {
		x.Reject(g.Status, accesslog.Denied)
	} else {
		x.RejectWith(302, accesslog.Denied, func(h *head.Head) { _ = h.Set("Location", g.Redirect) })
	}
	return exchange.Answered
}
