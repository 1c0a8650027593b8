package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/http1"
	"github.com/weirlb/weir/l7/route"
	"github.com/weirlb/weir/server/internal/middlewares"
)

// compileHTTP compiles the http section and the HTTP settings of the entrypoints.
func (c *compiler) compileHTTP() {
	section := &c.plan.HTTP
	section.Middlewares = compileEach(c.http.Middlewares, c.httpMiddleware)
	// Routes list the members of a chain instead of the chain.
	maps.DeleteFunc(section.Middlewares, func(_ string, m HTTPMiddleware) bool { return m.Config.Chain != nil })
	section.Services = compileEach(c.http.Services, c.httpService)
	routers := make(map[string][]string) // sorted, by entrypoint
	section.Routers = compileEach(c.http.Routers, func(name string, r *config.HTTPRouter) HTTPRouter {
		for _, entrypoint := range r.EntryPoints {
			routers[entrypoint] = append(routers[entrypoint], name)
		}
		return c.httpRouter(name, r)
	})
	c.plan.Entrypoints = compileEach(c.plan.Entrypoints, func(name string, p Entrypoint) Entrypoint {
		p.HTTP = c.httpEntrypoint(name, &p, routers[name])
		return p
	})
}

func (c *compiler) httpRouter(name string, r *config.HTTPRouter) HTTPRouter {
	at := "http.routers." + name
	p := HTTPRouter{Text: r.Rule, Rank: c.cfg.Providers.Rank(name), Service: r.Service, ruleHash: hashRule(r.Rule)}
	p.Observability = observabilityOf(r.Observability)
	p.Rule, p.Priority = c.rule(at, r.Rule, r.Priority)
	if _, single := p.Rule.(rule.Match); p.Rule != nil && !single { // only several matchers can contradict each other
		_, err := route.NewTable([]*route.Route[int]{{Name: name, Rule: p.Rule}})
		c.ok(at+".rule", err)
	}
	return p
}

var anyHost = rule.HostPattern{Kind: rule.Any, Name: "*"}

// httpEntrypoint compiles the HTTP settings of an entrypoint. It returns nil if the entrypoint serves no HTTP.
func (c *compiler) httpEntrypoint(name string, p *Entrypoint, routers []string) *HTTPEntrypoint {
	e := c.cfg.EntryPoints[name]
	f := &HTTPEntrypoint{Options: httpEntrypointOptions(e), HostsFirst: c.cfg.PrefersHTTP()}
	f.Options.Observability, f.Options.Series = observabilityOf(e.Observability), seriesOf(c.cfg)
	hosts := make(map[rule.HostPattern]string) // keys in Plan.TLS
	f.Routes = slices.Grow(f.Routes, len(routers))
	var blockers []HTTPRoute // placeholders that reject the requests of invalid routers
	for _, router := range routers {
		r := c.http.Routers[router]
		key, tls := "", c.cfg.RouterTLS(r, name)
		if tls != nil {
			key = c.httpTLS(tls.Options)
		}
		next := c.httpRoute(router, key, c.http.Unchained(c.cfg.RouterMiddlewares(r, name)))
		if tls != nil {
			next.tlsHosts, next.blocks = c.hostsOf(router), r.Blocks()
		}
		f.Routes = append(f.Routes, next)
		if next.blocks {
			blockers = append(blockers, next)
		} else if tls != nil {
			c.addHostTLS(hosts, name, next)
		}
	}
	for _, b := range blockers { // they must not change the TLS settings of a host that other routers serve
		for _, host := range b.tlsHosts {
			hosts[host] = cmp.Or(hosts[host], b.TLSKey)
		}
	}
	if r := e.HTTP.Redirections; r != nil {
		f.Routes = append(f.Routes, c.redirect(name, r.EntryPoint, e.AllowACMEByPass))
	}
	plain, secure := c.sendsNotFound(p, len(f.Routes))
	if len(f.Routes) == 0 && !plain && !c.servesChallenges(name) {
		return nil
	}
	if (secure || len(hosts) > 0) && hosts[anyHost] == "" {
		hosts[anyHost] = c.httpTLS("") // also for clients without SNI
	}
	for host, key := range hosts {
		f.Hosts = append(f.Hosts, HostTLS{host, key})
	}
	slices.SortFunc(f.Hosts, CompareHosts)
	return f
}

// CompareHosts is the order of HTTPEntrypoint.Hosts.
func CompareHosts(a, b HostTLS) int {
	return cmp.Or(cmp.Compare(a.Host.Kind, b.Host.Kind), cmp.Compare(a.Host.Name, b.Host.Name))
}

// httpRoute compiles the route of a router, including its child routers. A parent's middlewares run first.
func (c *compiler) httpRoute(name, tlsKey string, middlewares []string) HTTPRoute {
	router := c.http.Routers[name]
	r := HTTPRoute{Router: name, TLSKey: tlsKey, Middlewares: middlewares}
	if s := c.http.Services[router.Service]; s != nil && s.Admin != nil {
		r.Middlewares = append(r.Middlewares, adminPagesName(router.Service))
	}
	if router.Service != "" { // the placeholder of an invalid parent has a service, and responds itself
		return r
	}
	for _, child := range router.Below {
		own := c.http.Unchained(c.http.Routers[child].Middlewares)
		r.Children = append(r.Children, c.httpRoute(child, tlsKey, slices.Concat(middlewares, own)))
	}
	return r
}

// sendsNotFound reports whether an entrypoint responds with 404 to plaintext and to TLS clients that match no router.
// It does if it has no routers at all, or with Traefik's defaults. A TCP router without TLS rules out the TLS case,
// because its clients may wait for the server to speak first.
func (c *compiler) sendsNotFound(p *Entrypoint, httpRouters int) (plain, secure bool) {
	if p.UDP != nil || p.Options.StartTLS != 0 || (len(p.Routers)+httpRouters > 0 && c.cfg.AlertsTLSClients()) {
		return false, false
	}
	plain, secure = true, true
	for _, router := range p.Routers {
		if r := c.plan.Routers[router]; r.TLS == l4.NoTLS {
			rest, possible := rule.Residual(r.Rule, anyHost)
			plain, secure = plain && (rest != nil || !possible), false
		}
	}
	return plain, secure
}

// semicolons maps the values of querySemicolons to the replacement for a semicolon in a query.
var semicolons = map[string]string{"separate": "&", "encode": "%3B"}

func httpEntrypointOptions(e *config.EntryPoint) exchange.EntrypointOptions {
	t, h := e.Transport, e.HTTP
	o := exchange.EntrypointOptions{
		Limits:            http1.Limits{Line: h.MaxHeaderBytes, Head: h.MaxHeaderBytes, Fields: h.MaxHeaders},
		Underscores:       cmp.Or(aliases[h.AliasHeaders], underscores[h.UnderscoreHeaders]),
		Paths:             route.Normalizer{Refuse: middlewares.RefusedCharacters(h.EncodedCharacters)},
		KeepPaths:         !h.SanitizePath,
		RawPaths:          h.RawPath,
		TargetHost:        h.OtherHost == "ignore",
		MaxBody:           int64(h.MaxRequestBodyBytes),
		MaxStreams:        e.HTTP2.MaxConcurrentStreams,
		ResetRate:         e.HTTP2.MaxResetsPerSecond,
		FrameRate:         e.HTTP2.MaxControlFramesPerSecond,
		MaxWindow:         e.HTTP2.MaxStreamWindow,
		HandshakeTimeout:  time.Duration(t.SniffTimeout),
		ReadTimeout:       time.Duration(t.RespondingTimeouts.ReadTimeout),
		ReadHeaderTimeout: time.Duration(t.RespondingTimeouts.ReadHeaderTimeout),
		SendTimeout:       cmp.Or(time.Duration(t.RespondingTimeouts.SendTimeout), -1),
		WriteTimeout:      time.Duration(t.RespondingTimeouts.WriteTimeout),
		KeepAliveTimeout:  time.Duration(t.RespondingTimeouts.IdleTimeout),
		IdleTimeout:       time.Duration(t.RespondingTimeouts.StreamIdleTimeout),
		KeepAliveRequests: t.KeepAliveMaxRequests,
		KeepAliveTime:     time.Duration(t.KeepAliveMaxTime),
		MaxAge:            time.Duration(t.MaxConnectionAge),
		Trusted:           trusted(e.ForwardedHeaders.TrustedIPs, e.ForwardedHeaders.Insecure),
		KeepForwardedFor:  e.ForwardedHeaders.NotAppendXForwardedFor,
		NoForwarded:       e.ForwardedHeaders.AddNone,
	}
	o.Paths.Semicolon = semicolons[h.QuerySemicolons]
	return o
}

var underscores = map[string]http1.Underscores{
	"droplookalikes": http1.DropLookalikes, "keep": http1.KeepUnderscores,
	"delete": http1.DropUnderscores, "reject": http1.RejectUnderscores,
}

var aliases = map[string]http1.Underscores{"delete": http1.DropAliases, "reject": http1.RejectAliases}

// redirectName returns the name of the router and the middleware that redirect. Names in files cannot contain an @.
func redirectName(entrypoint string) string { return "redirect-" + entrypoint + "@weir" }

// redirect adds the router and the middleware for an entrypoint's redirection.
func (c *compiler) redirect(entrypoint string, r *config.EntryPointRedirection, exceptACME bool) HTTPRoute {
	name, text := redirectName(entrypoint), "PathPrefix(`/`)"
	if exceptACME {
		text = "!PathPrefix(`/.well-known/acme-challenge/`)"
	}
	expr, _ := rule.Parse(text) // both rules are valid
	scheme := &config.RedirectScheme{Scheme: r.Scheme, Port: int(c.cfg.RedirectPort(r)), Permanent: r.Permanent}
	rank := c.cfg.Providers.Rank(name)
	spec := middlewares.Spec{Config: config.HTTPMiddleware{RedirectScheme: scheme}}
	c.plan.HTTP.Middlewares[name] = HTTPMiddleware{Spec: spec}
	c.plan.HTTP.Routers[name] = HTTPRouter{Rule: expr, Text: text, Priority: r.Priority, Rank: rank}
	return HTTPRoute{Router: name, Middlewares: []string{name}}
}

// addHostTLS records the TLS options for the hosts of a router. If two routers have different options for a host, the
// default options apply, as in Traefik, because TLS is terminated before the request selects a router.
func (c *compiler) addHostTLS(hosts map[rule.HostPattern]string, entrypoint string, r HTTPRoute) {
	router, key := r.Router, r.TLSKey
	for _, host := range r.tlsHosts {
		if have, ok := hosts[host]; !ok || have == key {
			hosts[host] = key
			continue
		}
		result := "the default options apply, and a router that requires client certificates responds with 421"
		if c.cfg.ConflictTLSOptions() != "" {
			result = "all TLS connections to the host are refused, because of core.strictTLSOptions"
		}
		hosts[host] = c.httpTLS(c.cfg.ConflictTLSOptions())
		const format = "http.routers.%s and another router have different tls.options for %s at entrypoint %s: %s"
		c.warn("", fmt.Sprintf(format, router, host.Name, entrypoint, result), "")
	}
}

// hostsOf returns the hosts that an HTTP router can match.
func (c *compiler) hostsOf(router string) []rule.HostPattern {
	if names, all := rule.Hosts(c.plan.HTTP.Routers[router].Rule); !all {
		return names
	}
	return []rule.HostPattern{anyHost}
}

// httpTLS compiles an entry of tls.options for HTTP, and returns its key in Plan.TLS.
func (c *compiler) httpTLS(name string) string {
	name = cmp.Or(name, "default")
	p := c.tlsOptions(name)
	if len(p.protocols) == 0 {
		p.protocols, p.alpn = httpALPN, alpnOptional
	} else {
		p.protocols = slices.DeleteFunc(p.protocols, func(id string) bool { return !slices.Contains(httpALPN, id) })
	}
	key := name + " for HTTP"
	c.plan.TLS[key] = p
	return key
}
