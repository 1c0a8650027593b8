package plan

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/l7/exchange"
)

func (c *compiler) httpService(name string, s *config.HTTPService) (p HTTPService) {
	at := "http.services." + name
	switch {
	case s.LoadBalancer != nil:
		c.httpPool(at+".loadBalancer", name, s.LoadBalancer, &p)
	case s.Weighted != nil:
		p.Weighted = &HTTPWeighted{childrenOf(s.Weighted.Services), c.sticky(at+".weighted", s.Weighted.Sticky), s.Weighted.KeepShares}
	case s.HighestRandomWeight != nil:
		p.Highest = childrenOf(s.HighestRandomWeight.Services)
	case s.Failover != nil:
		p.Failover = &HTTPFailover{Service: s.Failover.Service, Fallback: s.Failover.Fallback}
		if e := s.Failover.Errors; e != nil {
			p.Failover.MaxBody = int64(e.MaxRequestBodyBytes)
			p.Failover.Statuses = slices.Clone(e.Status)
		}
	case s.Reply != nil:
		p.Reply = &exchange.Reply{Status: s.Reply.Status, ContentType: s.Reply.ContentType, Body: s.Reply.Body, TerminatingStatus: s.Reply.TerminatingStatus}
	case s.Admin != nil:
		p.Admin = &admin.Routed{Serves: s.Admin.Serves, BasePath: s.Admin.BasePath}
		c.plan.HTTP.Middlewares[adminPagesName(name)] = HTTPMiddleware{admin: p.Admin}
	case s.Mirroring != nil:
		m := s.Mirroring
		p.Mirroring = &Mirroring{Service: m.Service, Body: m.MirrorBody, MaxBody: int64(m.MaxBodySize)}
		for _, mirror := range m.Mirrors {
			p.Mirroring.Mirrors = append(p.Mirroring.Mirrors, Mirror{mirror.Name, mirror.Percent})
		}
	}
	return p
}

func childrenOf(services []config.WeightedService) (children []Child) {
	for _, s := range services {
		children = append(children, Child{s.Name, s.Weight})
	}
	return children
}

// sticky plans the cookie of a service, nil if it has none. at is the path of the service.
func (c *compiler) sticky(at string, s *config.Sticky) *Sticky {
	if s == nil || s.Cookie == nil {
		return nil
	}
	k := s.Cookie
	p := &Sticky{Cookie: exchange.Cookie{
		Name: k.Name, Path: k.Path, Domain: k.Domain, Secure: k.Secure, HTTPOnly: k.HTTPOnly, SameSite: k.SameSite, MaxAge: k.MaxAge,
	}}
	if k.KeyFile != "" {
		if p.Key = bytes.TrimSpace(c.files[k.KeyFile]); len(p.Key) < exchange.MinStickyKey {
			c.fail(at+".sticky.cookie.keyFile", fmt.Sprintf("%s has %d bytes; a key needs at least %d", k.KeyFile, len(p.Key), exchange.MinStickyKey),
				"make a key with: openssl rand -base64 32")
		}
	}
	return p
}

// Transport says how to connect to HTTP backends.
type Transport struct {
	TLS             *ClientTLS // nil = plaintext
	MaxIdle         int        // idle connections to each backend, for all event loops together
	IdleTimeout     time.Duration
	ResponseTimeout time.Duration
	MaxRequests     int
	ProxyProtocol   int // version of the PROXY header; 0 = none
	HTTP2           exchange.HTTP2
	PingAfter       time.Duration
	PingTimeout     time.Duration
}

// below plans the routers below another one at an entrypoint. Its middlewares come before theirs.
func below(above HTTPRoute, h *config.HTTP) (layer []HTTPRoute) {
	router := h.Routers[above.Router]
	if router.Service != "" { // the one that is left out because of an error answers itself
		return nil
	}
	for _, name := range router.Below {
		at := HTTPRoute{
			Router: name, TLSKey: above.TLSKey,
			Middlewares: slices.Concat(above.Middlewares, h.Unchained(h.Routers[name].Middlewares), adminPagesOf(h, h.Routers[name].Service)),
		}
		at.Below = below(at, h)
		layer = append(layer, at)
	}
	return layer
}
