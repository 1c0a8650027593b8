package config

import (
	"fmt"
	"slices"
	"strings"
)

func (h *HTTP) checkServices(c *checker) {
	next := make(map[string][]checkedRef, len(h.Services))
	for _, name := range sortedKeys(h.Services) {
		s, at := h.Services[name], "http.services."+name
		c.one(at, s)
		if s.LoadBalancer != nil {
			s.LoadBalancer.check(c, at+".loadBalancer")
		}
		if s.Weighted != nil {
			s.Weighted.Sticky.check(c, at+".weighted.sticky")
		}
		if s.Failover != nil && s.Failover.Errors != nil {
			limitBodyCopy(&s.Failover.Errors.MaxRequestBodyBytes)
		}
		if s.Mirroring != nil {
			limitBodyCopy(&s.Mirroring.MaxBodySize)
		}
		if s.Reply != nil {
			s.Reply.check(c, at+".reply")
		}
		if s.Admin != nil {
			s.Admin.check(c, at+".admin")
		}
		next[name] = checkReferences(c, "http.services", h.Services, s.serviceRefs(at))
		for _, r := range next[name] {
			c.onlyRouted(r.at, r.name)
		}
		if s.Weighted != nil && c.cfg.likeTraefik() {
			s.Weighted.applyTraefikDefaults(c, at+".weighted")
		}
	}
	c.cycles(sortedKeys(h.Services), func(name string) []checkedRef { return next[name] })
}

// applyTraefikDefaults gives a service the meaning that healthCheck has in Traefik, if all services below it are of the files: without it, their health
// does not matter; with it, they need one too.
func (w *HTTPWeighted) applyTraefikDefaults(c *checker, at string) {
	provided := func(s WeightedService) bool { return strings.Contains(s.Name, "@") }
	switch {
	case slices.ContainsFunc(w.Services, provided):
	case w.HealthCheck == nil:
		w.KeepShares = w.KeepShares || !c.written(at+".keepShares")
	case c.cfg.OnError == "skip":
		for _, s := range w.Services {
			if below := c.cfg.HTTP.Services[s.Name]; below != nil && !below.reportsHealth() {
				c.fail(at+".healthCheck", fmt.Sprintf("service %s has no healthCheck, so Traefik refuses this one", abbreviated(s.Name)), "add one there, or remove this one")
				return
			}
		}
	}
}

// reportsHealth reports whether Traefik accepts s below a service with a healthCheck.
func (s *HTTPService) reportsHealth() bool {
	switch {
	case s.LoadBalancer != nil:
		return s.LoadBalancer.HealthCheck != nil
	case s.Weighted != nil:
		return s.Weighted.HealthCheck != nil
	case s.HighestRandomWeight != nil:
		return s.HighestRandomWeight.HealthCheck != nil
	case s.Failover != nil:
		return s.Failover.HealthCheck != nil
	case s.Mirroring != nil:
		return s.Mirroring.HealthCheck != nil
	}
	return true
}

func (r *Reply) check(c *checker, at string) {
	const maxBody = 64 << 10
	if len(r.Body) > maxBody {
		c.failf(at+".body", "longer than %d bytes", maxBody)
	}
	if strings.ContainsFunc(r.ContentType, func(r rune) bool { return r < ' ' || r > '~' }) {
		c.failf(at+".contentType", "%q is not a content type", abbreviated(r.ContentType))
	}
}

// serviceRefs returns the references of s to other services.
func (s *HTTPService) serviceRefs(at string) []uncheckedRef {
	var out []uncheckedRef
	if w := s.Weighted; w != nil {
		out = append(out, weightedRefs(at+".weighted", w.Services)...)
	}
	if w := s.HighestRandomWeight; w != nil {
		out = append(out, weightedRefs(at+".highestRandomWeight", w.Services)...)
	}
	if f := s.Failover; f != nil {
		out = append(out, uncheckedRef{at + ".failover.service", &f.Service}, uncheckedRef{at + ".failover.fallback", &f.Fallback})
	}
	if m := s.Mirroring; m != nil {
		out = append(out, uncheckedRef{at + ".mirroring.service", &m.Service})
		for i := range m.Mirrors {
			out = append(out, uncheckedRef{fmt.Sprintf("%s.mirroring.mirrors[%d].name", at, i), &m.Mirrors[i].Name})
		}
	}
	return out
}

func (l *HTTPLoadBalancer) check(c *checker, at string) {
	l.Discovery.check(c, at+".discovery")
	repeated := l.checkServers(c, at)
	l.OnDemand.check(c, at, l.HoldFor, l.Queue)
	if l.Rebalance > 0 && l.Sticky != nil {
		c.fail(at+".rebalance", "has no effect with sticky, because clients come back to the same server", "remove one of them")
	}
	l.checkScheme(c, at)
	l.checkProxyProtocol(c, at)
	for _, i := range slices.Backward(repeated) {
		l.Servers = slices.Delete(l.Servers, i, i+1)
	}
	l.Sticky.check(c, at+".sticky")
	if l.HealthCheck != nil {
		l.HealthCheck.check(c, at+".healthCheck", "HTTP")
	}
	ref := &l.ServersTransport
	checkReference(c, at+".serversTransport", &ref.Name, "http.serversTransports", c.cfg.HTTP.ServersTransports)
	if dial := c.cfg.HTTP.Transport(l).ForwardingTimeouts.DialTimeout; dial > 0 && !c.written(at+".connect.timeout") {
		l.Connect.Timeout = dial
	}
}

// checkServers checks the URLs of a service's servers. It returns those that repeat
// the address of another: a server has one health state and one connection count.
func (l *HTTPLoadBalancer) checkServers(c *checker, at string) (repeated []int) {
	if len(l.Servers) == 0 && len(l.Discovery) == 0 && !c.cfg.likeTraefik() && !c.brokenWithin(at) {
		c.fail(at+".servers", "the service has no servers", `add one, such as { url: "http://10.0.0.9:8080" }, or write discovery`)
	}
	first := map[string]int{}
	for i := range l.Servers {
		s, here := &l.Servers[i], fmt.Sprintf("%s.servers[%d].url", at, i)
		if s.URL == "" {
			continue // reported as missing
		}
		u, wrong := parseServerURL(s.URL)
		if wrong != nil {
			c.fail(here, wrong.message, wrong.hint)
			continue
		}
		if u.unsent != nil {
			c.warn(here, u.unsent.message, u.unsent.hint)
			s.URL = withoutUnsent(s.URL)
		}
		if u.path != "" && !s.PreservePath {
			c.warn(here, fmt.Sprintf("the path %q is not used", abbreviated(u.path)),
				"write preservePath: true to put it before the path of every request, or remove it")
		}
		if j, twice := first[u.where()]; twice {
			c.warnf(here, "write weight for a larger share", "has no effect: %s duplicates servers[%d]", abbreviated(u.where()), j)
			repeated = append(repeated, i)
			continue
		}
		first[u.where()] = i
		checkHealthPort(c, fmt.Sprintf("%s.servers[%d].checkPort", at, i), s.CheckPort, u.socket != "", l.HealthCheck != nil)
	}
	return repeated
}

// checkScheme checks that all servers of a service use the same protocol, and makes it
// the protocol of discovered servers.
func (l *HTTPLoadBalancer) checkScheme(c *checker, at string) {
	for i := range l.Servers {
		u, wrong := parseServerURL(l.Servers[i].URL)
		if wrong != nil {
			continue // reported there
		}
		if u.scheme == "unix" {
			if u.scheme = "http"; l.Scheme == "h2c" {
				u.scheme = "h2c"
			}
		}
		const hint = "make two services and combine them with weighted"
		l.Scheme = orDefault(l.Scheme, u.scheme)
		switch {
		case l.Scheme == u.scheme:
		case c.written(at + ".scheme"):
			c.fail(at+".scheme", fmt.Sprintf("servers[%d] uses %s", i, u.scheme), hint)
			return
		default:
			c.fail(fmt.Sprintf("%s.servers[%d].url", at, i), fmt.Sprintf("%s and %s servers in one service are not supported by weir", min(l.Scheme, u.scheme), max(l.Scheme, u.scheme)), hint)
		}
	}
	l.Scheme = orDefault(l.Scheme, "http")
}

// checkProxyProtocol rejects PROXY protocol over h2c: a connection carries requests of many clients, and the header
// names one.
func (l *HTTPLoadBalancer) checkProxyProtocol(c *checker, at string) {
	if l.Scheme == "h2c" && c.cfg.HTTP.Transport(l).ProxyProtocol != nil {
		c.fail(at+".serversTransport", "proxyProtocol needs one client per connection, but clients share h2c connections",
			"remove proxyProtocol: servers read X-Forwarded-For; or write http instead of h2c")
	}
}

// check checks that the cookie can be written into a Set-Cookie header
// (RFC 6265 section 4.1.1).
func (s *Sticky) check(c *checker, at string) {
	if s == nil || s.Cookie == nil {
		return
	}
	at += ".cookie"
	if name := s.Cookie.Name; name != "" && !isToken(name) {
		c.failf(at+".name", "%q is not the name of a cookie", abbreviated(name))
	}
	if path := s.Cookie.Path; !strings.HasPrefix(path, "/") || strings.ContainsFunc(path, notInCookie) {
		c.fail(at+".path", fmt.Sprintf("%q is not the path of a cookie", abbreviated(path)), "it starts with /")
	}
	if strings.ContainsFunc(s.Cookie.Domain, notInCookie) {
		c.failf(at+".domain", "%q is not a domain", abbreviated(s.Cookie.Domain))
	}
	if s.Cookie.SameSite == "none" && !s.Cookie.Secure {
		c.fail(at+".sameSite", "none requires secure: browsers reject the cookie otherwise", "add secure: true, or write lax")
	}
}

// notInCookie reports whether r is not allowed in a cookie attribute.
func notInCookie(r rune) bool { return notVisible(r) || r > '~' || r == ';' || r == ',' }
