package plan

import (
	"crypto/tls"
	"fmt"
	"reflect"
	"strings"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/upstream"
)

// describe formats a plan, sorted, one object per line.
func describe(p *Plan) string {
	var b strings.Builder
	say := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	say("log %s %s", p.Log.Level, p.Log.Format)
	if p.AccessLog.Format != accesslog.Off {
		say("access log %d to %s", p.AccessLog.Format, p.AccessLog.Path)
	}
	say("start admin=%s loops=%d maxConnections=%d", p.Start.Admin, p.Start.Loops, p.Start.MaxConnections)
	for _, name := range control.SortedKeys(p.Entrypoints) {
		e := p.Entrypoints[name]
		var addrs []string
		for _, a := range e.Addrs {
			if !a.Addr().IsValid() {
				addrs = append(addrs, fmt.Sprintf("*:%d", a.Port()))
				continue
			}
			addrs = append(addrs, a.String())
		}
		say("entrypoint %s %s grace %v+%v", name, strings.Join(addrs, " "), e.AcceptGrace, e.Grace)
		say("  %+v", e.Options)
		say("  routers %s", strings.Join(e.Routers, " "))
		describeHTTPEntrypoint(say, e.HTTP)
		if e.UDP != nil {
			say("  udp %+v to router %q", e.UDP.Options, strings.Join(e.UDP.Routers, " "))
		}
	}
	for _, name := range control.SortedKeys(p.Routers) {
		r := p.Routers[name]
		say("router %s priority %d: %s", name, r.Priority, r.Rule)
		say("  %s %q via %v to %s", tlsNames[r.TLS], r.TLSKey, r.Middlewares, r.Service)
	}
	for _, name := range control.SortedKeys(p.UDPRouters) {
		r := p.UDPRouters[name]
		var middlewares []MiddlewareKey
		for _, m := range r.Middlewares {
			middlewares = append(middlewares, UDP.Key(m))
		}
		say("udp router %s via %v to %s, shared %+v", name, middlewares, r.Service, r.Shared)
	}
	for _, name := range SortedKeys(p.Middlewares) {
		m := p.Middlewares[name]
		say("middleware %s allow=%v inFlight=%d rate=%+v", name, m.allow, m.inFlight, m.rate)
	}
	for _, name := range SortedKeys(p.Services) {
		describeService(say, name, p.Services[name])
	}
	describeHTTP(say, p.HTTP)
	for _, key := range control.SortedKeys(p.TLS) {
		t := p.TLS[key]
		say("tls %q %s to %s suites=%v curves=%v auth=%v cas=%d bytes strict=%v protocols=%v", key,
			tls.VersionName(t.min), tls.VersionName(t.max), t.suites, t.curves, t.auth, len(t.clientCAs), t.strict, t.protocols)
	}
	for _, name := range control.SortedKeys(p.Resolvers) {
		say("resolver %s %+v", name, p.Resolvers[name])
	}
	for _, c := range p.Certificates {
		say("certificate %s %s", c.CertFile, c.keyFile)
	}
	return b.String()
}

var tlsNames = map[l4.TLSMode]string{l4.NoTLS: "plain", l4.Passthrough: "passthrough", l4.Terminate: "terminate"}

func describeService(say func(string, ...any), key ServiceKey, s Service) {
	for _, c := range s.Weighted {
		say("service %s leads to %s by %d", key, key.Protocol.Key(c.Service), c.Weight)
	}
	if s.Failover != nil {
		say("service %s leads to %s, else %s", key, key.Protocol.Key(s.Failover.Service), key.Protocol.Key(s.Failover.Fallback))
	}
	if s.Pool != nil {
		describePool(say, "service "+key.String(), s.Pool)
	}
}

func describePool(say func(string, ...any), whose string, p *Pool) {
	say("%s pool %+v", whose, p.OptionsFor(p.Recognize(p.Endpoints)))
	for _, e := range p.Endpoints {
		say("  %s", endpointText(e))
	}
	for _, s := range p.Sources {
		say("  source srv=%+v file=%q resolver=%q", s.srv, s.File, s.Resolver)
		if s.Host != nil {
			say("    host %+v as %s, listed=%v", s.Host.Options, endpointText(s.Host.template), s.Host.Listed)
		}
		if h := s.http; h != nil {
			say("    %s every %v within %v, %v, tls %+v", h.url, h.interval, h.timeout, h.headers, h.tls)
		}
	}
	if c := p.Check; c != nil {
		o := c.Options
		say("  check %s every %v, %v, %v within %v rise %d fall %d jitter %d port %d proxy %d", c.Kind,
			o.Interval, o.FastInterval, o.UnhealthyInterval, o.Timeout, o.Rise, o.Fall, o.Jitter, c.Params.Port, c.Params.ProxyProtocol)
		say("    exchange %q %q http %+v login %+v tls %+v", c.Params.Exchange.Send, c.Params.Exchange.Expect, c.Params.HTTP, c.Params.Login, c.Params.TLS)
	}
}

func endpointText(e upstream.Endpoint) string {
	text := fmt.Sprintf("%s weight %d priority %d max %d", e.Addr, e.Weight, e.Priority, e.MaxConnections)
	if e.Host != "" {
		text += " host " + e.Host
	}
	if e.Path != "" {
		text += " path " + e.Path
	}
	return text
}

// describeHTTPEntrypoint writes the HTTP side of an entrypoint, nothing if it has none.
func describeHTTPEntrypoint(say func(string, ...any), f *HTTPEntrypoint) {
	if f == nil {
		return
	}
	say("  http %+v", f.Options)
	for _, r := range f.Routes {
		say("    router %s %q via %v", r.Router, r.TLSKey, r.Middlewares)
	}
	for _, h := range f.Hosts {
		say("    tls for %s by %q", h.Host.Name, h.TLSKey)
	}
}

// describeHTTP writes the HTTP part of a plan.
func describeHTTP(say func(string, ...any), w HTTPSection) {
	for _, name := range control.SortedKeys(w.Routers) {
		r := w.Routers[name]
		say("http router %s priority %d: %s to %q", name, r.Priority, r.Text, r.Service)
	}
	for _, name := range control.SortedKeys(w.Middlewares) {
		for field, options := range reflect.ValueOf(w.Middlewares[name].Config).Fields() {
			if !options.IsNil() {
				say("http middleware %s %s %+v", name, field.Tag.Get("yaml"), reflect.Indirect(options))
			}
		}
	}
	for _, name := range control.SortedKeys(w.Services) {
		describeHTTPService(say, name, w.Services[name])
	}
}

func describeHTTPService(say func(string, ...any), name string, s HTTPService) {
	say("http service %s is %s of %v", name, s.Kind(), s.Children())
	switch {
	case s.Weighted != nil:
		say("  by %v sticky %+v keepShares=%v", s.Weighted.Children, cookieOf(s.Weighted.Sticky), s.Weighted.KeepShares)
	case s.HighestRandomWeight != nil:
		say("  by %v", s.HighestRandomWeight)
	case s.Failover != nil:
		say("  on %v, bodies up to %d", s.Failover.Statuses, s.Failover.MaxBody)
	case s.Mirroring != nil:
		say("  to %v bodies=%v up to %d", s.Mirroring.Mirrors, s.Mirroring.Body, s.Mirroring.MaxBody)
	}
	if s.Pool == nil {
		return
	}
	describePool(say, "http service "+name, s.Pool)
	b, t := s.Balancer, s.Balancer.Transport
	say("  rewriteHost=%v countErrors=%v sticky %+v", b.RewriteHost, b.CountErrors, cookieOf(b.Sticky))
	say("  idle %d for %v, response %v, requests %d, proxy %d", t.MaxIdle, t.IdleTimeout, t.ResponseTimeout, t.MaxRequests, t.ProxyProtocol)
	if c := t.TLS; c != nil {
		say("  tls as %q insecure=%v cas=%d bytes own=%d %s to %s suites=%v", c.serverName, c.insecure, len(c.rootCAs), len(c.certificates),
			tls.VersionName(c.min), tls.VersionName(c.max), c.suites)
	}
}

// cookieOf returns a cookie without its key.
func cookieOf(p *Sticky) any {
	if p == nil {
		return nil
	}
	return p.Cookie
}
