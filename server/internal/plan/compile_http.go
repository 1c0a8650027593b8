package plan

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/http1"
	"github.com/weirlb/weir/l7/route"
	"github.com/weirlb/weir/server/internal/control"
)

// compileHTTP plans the section http and the HTTP side of the entrypoints.
func (c *compiler) compileHTTP() {
	w := &c.plan.HTTP
	*w = HTTPSection{
		Routers:     make(map[string]HTTPRouter),
		Middlewares: make(map[string]HTTPMiddleware),
		Services:    make(map[string]HTTPService),
	}
	h := c.cfg.HTTP
	if h == nil {
		h = &config.HTTP{}
	}
	for _, name := range control.SortedKeys(h.Middlewares) {
		if h.Middlewares[name].Chain != nil {
			continue // routers list the members of a chain
		}
		w.Middlewares[name] = c.httpMiddleware("http.middlewares."+name, h.Middlewares[name])
	}
	for _, name := range control.SortedKeys(h.Services) {
		w.Services[name] = c.httpService(name, h.Services[name])
	}
	for _, name := range control.SortedKeys(h.Routers) {
		w.Routers[name] = c.httpRouter(name, h.Routers[name])
	}
	for _, name := range control.SortedKeys(c.plan.Entrypoints) {
		p := c.plan.Entrypoints[name]
		p.HTTP = c.httpEntrypoint(name, &p, h)
		c.plan.Entrypoints[name] = p
	}
}

func (c *compiler) httpRouter(name string, r *config.HTTPRouter) HTTPRouter {
	p := HTTPRouter{Text: r.Rule, Priority: r.Priority, Rank: c.cfg.Providers.Rank(name), Service: r.Service}
	expr, err := rule.Parse(r.Rule)
	if err != nil {
		c.fail("http.routers."+name+".rule", err.Error(), "")
		return p
	}
	p.Rule = expr
	if p.Priority == 0 {
		p.Priority = rule.Priority(r.Rule, expr)
	}
	if _, err := route.NewTable([]*route.Route[int]{{Name: name, Rule: expr}}); err != nil {
		c.fail("http.routers."+name+".rule", err.Error(), "")
	}
	return p
}

// httpEntrypoint plans the HTTP side of an entrypoint, nil if it has none.
func (c *compiler) httpEntrypoint(name string, p *Entrypoint, h *config.HTTP) *HTTPEntrypoint {
	e := c.cfg.EntryPoints[name]
	f := &HTTPEntrypoint{Options: httpEntrypointOptions(e), HostsFirst: c.cfg.PrefersHTTP()}
	if at := "entryPoints." + name + ".transport."; !c.cfg.Written(at+"idleTimeout") && !c.cfg.Written(at+"respondingTimeouts.streamIdleTimeout") {
		f.Options.AnswerTimeout = exchange.DefaultAnswerTimeout
	}
	hosts := make(map[rule.HostPattern]string)
	var blockers []HTTPRoute
	for _, router := range control.SortedKeys(h.Routers) {
		r := h.Routers[router]
		if !slices.Contains(r.EntryPoints, name) {
			continue
		}
		at := HTTPRoute{Router: router, Middlewares: h.Unchained(c.cfg.RouterMiddlewares(r, name))}
		if tls := c.cfg.RouterTLS(r, name); tls != nil {
			if at.TLSKey = c.httpTLS(tls.Options); r.Blocks() {
				blockers = append(blockers, at)
			} else {
				c.addHostTLS(hosts, name, router, at.TLSKey)
			}
		}
		at.Middlewares = append(at.Middlewares, adminPagesOf(h, r.Service)...)
		at.Below = below(at, h)
		f.Routes = append(f.Routes, at)
	}
	for _, at := range blockers { // they must not change the TLS settings of a host that other routers serve
		for _, host := range c.hostsOf(at.Router) {
			hosts[host] = cmp.Or(hosts[host], at.TLSKey)
		}
	}
	if r := e.HTTP.Redirections; r != nil {
		f.Routes = append(f.Routes, c.redirect(name, r.EntryPoint, e.AllowACMEByPass))
	}
	plain, secure := c.answersAll(p, len(f.Routes))
	if len(f.Routes) == 0 && !plain && !c.answersChallenges(name) {
		return nil
	}
	if secure && len(hosts) == 0 {
		hosts[rule.HostPattern{Kind: rule.Any, Name: "*"}] = c.httpTLS("")
	}
	if everybody := (rule.HostPattern{Kind: rule.Any, Name: "*"}); len(hosts) > 0 && hosts[everybody] == "" {
		hosts[everybody] = c.httpTLS("") // for clients without SNI
	}
	for host, config := range hosts {
		f.Hosts = append(f.Hosts, HostTLS{host, config})
	}
	slices.SortFunc(f.Hosts, func(a, b HostTLS) int {
		return cmp.Or(cmp.Compare(a.Host.Kind, b.Host.Kind), cmp.Compare(a.Host.Name, b.Host.Name))
	})
	return f
}

// answersAll reports whether an entrypoint answers 404, without TLS and with it, to everybody whom no router is for: if it has no router at all, and
// with Traefik's defaults. TCP routers without TLS prevent it with TLS, because their clients may wait for the server to speak first.
func (c *compiler) answersAll(p *Entrypoint, httpRouters int) (plain, secure bool) {
	if p.UDP != nil || p.Options.StartTLS != 0 || len(p.Routers)+httpRouters > 0 && c.cfg.AlertsTLSClients() {
		return false, false
	}
	plain, secure = true, true
	for _, router := range p.Routers {
		if r := c.plan.Routers[router]; r.TLS == l4.NoTLS {
			left, possible := rule.Residual(r.Rule, rule.HostPattern{Kind: rule.Any, Name: "*"})
			plain, secure = plain && (left != nil || !possible), false
		}
	}
	return plain, secure
}

// semicolons are what a semicolon in a query becomes, by the value of querySemicolons.
var semicolons = map[string]string{"separate": "&", "encode": "%3B"}

func httpEntrypointOptions(e *config.EntryPoint) exchange.EntrypointOptions {
	t, h := e.Transport, e.HTTP
	o := exchange.EntrypointOptions{
		Limits:            http1.Limits{Head: h.MaxHeaderBytes},
		Underscores:       underscores[h.UnderscoreHeaders],
		Paths:             route.Normalizer{Refuse: refusedCharacters(h.EncodedCharacters), Semicolon: semicolons[h.QuerySemicolons]},
		KeepPaths:         !h.SanitizePath,
		TargetHost:        h.OtherHost == "ignore",
		MaxBody:           int64(h.MaxRequestBodyBytes),
		MaxStreams:        e.HTTP2.MaxConcurrentStreams,
		HandshakeTimeout:  time.Duration(t.SniffTimeout),
		ReadTimeout:       time.Duration(t.RespondingTimeouts.ReadTimeout),
		WriteTimeout:      time.Duration(t.RespondingTimeouts.WriteTimeout),
		KeepAliveTimeout:  time.Duration(t.RespondingTimeouts.IdleTimeout),
		IdleTimeout:       time.Duration(t.IdleTimeout),
		KeepAliveRequests: t.KeepAliveMaxRequests,
		KeepAliveTime:     time.Duration(t.KeepAliveMaxTime),
		MaxAge:            time.Duration(t.MaxConnectionAge),
		Trusted:           slices.Clone(e.ForwardedHeaders.TrustedIPs),
		KeepForwardedFor:  e.ForwardedHeaders.NotAppendXForwardedFor,
	}
	if h.MaxHeaderBytes > 32<<10 {
		o.Limits.Line = h.MaxHeaderBytes // a long head usually has one long line, such as a cookie
	}
	if e.ForwardedHeaders.Insecure {
		o.Trusted = anyAddress()
	}
	return o
}

var underscores = map[string]http1.Underscores{
	"droplookalikes": http1.DropLookalikes, "keep": http1.KeepUnderscores, "delete": http1.DropUnderscores, "reject": http1.RejectUnderscores,
}

func (c *compiler) redirect(entrypoint string, r *config.EntryPointRedirection, exceptACME bool) HTTPRoute {
	name, text := redirectionName(entrypoint), "PathPrefix(`/`)"
	if exceptACME {
		text = "!PathPrefix(`/.well-known/acme-challenge/`)"
	}
	expr, _ := rule.Parse(text) // a valid rule
	c.plan.HTTP.Middlewares[name] = HTTPMiddleware{config: config.HTTPMiddleware{
		RedirectScheme: &config.RedirectScheme{Scheme: r.Scheme, Port: int(c.cfg.RedirectPort(r)), Permanent: r.Permanent},
	}}
	c.plan.HTTP.Routers[name] = HTTPRouter{Rule: expr, Text: text, Priority: r.Priority, Rank: c.cfg.Providers.Rank(name)}
	return HTTPRoute{Router: name, Middlewares: []string{name}}
}

// redirectionName is the name of the router and the middleware for an entrypoint's redirection. Configured names end before an @.
func redirectionName(entrypoint string) string { return "redirect-" + entrypoint + "@weir" }

// addHostTLS records the TLS settings for the hosts of a router. If two routers want different ones for a host, the default ones
// are used, as in Traefik, because TLS is terminated before the request selects a router. A router that requires client
// certificates then answers 421.
func (c *compiler) addHostTLS(hosts map[rule.HostPattern]string, entrypoint, router, config string) {
	for _, host := range c.hostsOf(router) {
		have, ok := hosts[host]
		if !ok || have == config {
			hosts[host] = config
			continue
		}
		result := "the default ones are used; a router that demands certificates of clients answers 421 there"
		if c.cfg.ConflictTLSOptions() != "" {
			result = "all TLS connections to the host are refused, because of core.strictTLSOptions"
		}
		hosts[host] = c.httpTLS(c.cfg.ConflictTLSOptions())
		c.plan.Warnings = append(c.plan.Warnings,
			fmt.Sprintf("http.routers.%s and another router have different tls.options for %s at entrypoint %s: %s", router, host.Name, entrypoint, result))
	}
}

// hostsOf returns the hosts that an HTTP router can match.
func (c *compiler) hostsOf(router string) []rule.HostPattern {
	names, any := rule.Hosts(c.plan.HTTP.Routers[router].Rule)
	if any {
		return []rule.HostPattern{{Kind: rule.Any, Name: "*"}}
	}
	return names
}

// httpTLS plans how to terminate TLS for HTTP and returns the key in plan.tls.
func (c *compiler) httpTLS(name string) string {
	name = cmp.Or(name, "default")
	p := c.tlsOptions(name)
	if len(p.protocols) == 0 {
		p.alpn = alpnOptional
	}
	p.protocols = supportedALPN(p.protocols)
	key := name + " for HTTP"
	c.plan.TLS[key] = p
	return key
}
