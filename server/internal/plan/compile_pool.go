package plan

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/variable"
	"github.com/weirlb/weir/l4/peek"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/upstream"
)

func (c *compiler) tcpPool(at string, l *config.LoadBalancer) *Pool {
	t := c.cfg.TCP.Transport(l)
	p := &Pool{TLS: c.tcpTLS(at, t.TLS), OnDemand: onDemandOf(l.OnDemand), Options: &upstream.Options{
		Strategy: upstream.Strategy(l.Strategy), HashKey: upstream.HashKey(l.HashKey),
		SlowStart: time.Duration(l.SlowStart), PanicThreshold: l.PanicThreshold,
		Passive: passiveOf(l.PassiveHealthCheck), Connect: connectOf(l.Connect), Queue: queueOf(l.Queue),
		CloseOnDown: l.OnUnhealthy == "close", HoldFor: time.Duration(l.HoldFor), Rebalance: time.Duration(l.Rebalance),
		ProxyProtocol: proxyVersion(t.ProxyProtocol), KeepPort: l.KeepPort, MySQL: l.SpeaksMySQL(),
		ProxyTLVs: uint8(proxyTLVs(t.ProxyProtocol)), Source: c.sourceAddress(at, l.SourceAddress),
		Zones: c.preferZone(l.PreferZone),
	}}
	c.fillPool(p, at, l.Servers, l.Discovery, l.HealthCheck)
	p.Check.inheritTLS(l.HealthCheck, p.TLS)
	if p.Check != nil {
		p.Options.Database = slices.Contains([]string{"postgres", "patroni", "mysql", "redis", "mongodb"}, p.Check.Kind)
		p.Check.pgpass.addAliases(p.Sources)
	}
	standby := p.ElectsPrimary() && p.Check.Kind == "mysql"
	if l.ActiveStandby != nil {
		standby = *l.ActiveStandby
	}
	p.setStandby(standby, l.FailbackAfter)
	return p
}

// setStandby sets Standby. Call it when the pool has its health check.
func (p *Pool) setStandby(on bool, failbackAfter config.Duration) {
	if on {
		p.Standby = &Standby{IfMultiWriter: p.ElectsPrimary(), FailbackAfter: time.Duration(failbackAfter)}
	}
}

func (c *compiler) udpPool(at string, l *config.UDPLoadBalancer) *Pool {
	p := &Pool{Options: &upstream.Options{
		Strategy: upstream.Strategy(l.Strategy), HashKey: upstream.HashKey(l.HashKey),
		SlowStart: time.Duration(l.SlowStart), PanicThreshold: l.PanicThreshold,
		Passive: passiveOf(l.PassiveHealthCheck), Connect: upstream.ConnectOptions{Retries: l.Retries},
		ProxyProtocol: proxyVersion(c.udp.Transport(l).ProxyProtocol), KeepPort: l.KeepPort,
		Responses: l.Responses, ResponseTimeout: time.Duration(l.ResponseTimeout), TFTP: l.Protocol == "tftp",
		Source: c.sourceAddress(at, l.SourceAddress),
		Zones:  c.preferZone(l.PreferZone),
	}}
	c.fillPool(p, at, l.Servers, l.Discovery, l.HealthCheck)
	p.setStandby(l.ActiveStandby, l.FailbackAfter)
	return p
}

// fillPool adds the servers, the discovery sources and the health check to a TCP or UDP pool.
func (c *compiler) fillPool(p *Pool, at string, servers []config.Server, d config.Discovery, h *config.HealthCheck) {
	for _, s := range servers {
		e := NewEndpoint(s.AddrPort(), s.Weight, s.Priority, s.MaxConnections, s.CheckPort)
		e.Name, e.Zone = s.Name, s.Zone
		name, port := s.HostPort()
		e.Host = strings.TrimSuffix(name, ".")
		c.addServer(p, e, s.Socket(), name, port)
	}
	c.addSources(p, at, d, "")
	if h != nil {
		p.Check = c.check(at+".healthCheck", h, p.Options.ProxyProtocol)
		p.Check.setSource(p.Options.Source)
	}
	p.nameDiscovered("tcp", p.TLS, h)
	if h != nil && h.Role != "" && h.Type != "patroni" {
		p.useOneFamily()
	}
}

// addServer adds a listed server to a pool: an address or Unix socket as an endpoint, and a host name as a source.
func (c *compiler) addServer(p *Pool, e upstream.Endpoint, socket, name string, port uint16) {
	if p.Options.Strategy == upstream.First {
		e.Position = uint32(len(p.Endpoints) + len(p.Sources) + 1)
	}
	if socket != "" {
		e.Addr = upstream.UnixAddr(socket)
	}
	if name != "" {
		p.Sources = append(p.Sources, c.namedServer(name, port, e))
	} else {
		p.Endpoints = append(p.Endpoints, e)
	}
}

func (c *compiler) httpPool(at string, l *config.HTTPLoadBalancer) (*Pool, *Balancer) {
	p := &Pool{OnDemand: onDemandOf(l.OnDemand), Options: c.shareOptions(upstream.Options{
		Strategy: upstream.Strategy(l.Strategy), HashKey: upstream.HashKey(l.HashKey),
		SlowStart: time.Duration(l.SlowStart), PanicThreshold: l.PanicThreshold,
		Passive: passiveOf(l.PassiveHealthCheck), Connect: connectOf(l.Connect), Queue: queueOf(l.Queue),
		CloseOnDown: l.OnUnhealthy == "close", HoldFor: time.Duration(l.HoldFor), Rebalance: time.Duration(l.Rebalance),
		Source: c.sourceAddress(at, l.SourceAddress),
		Zones:  c.preferZone(l.PreferZone),
	})}
	b := Balancer{RewriteHost: !l.PassHostHeader, CountErrors: c.cfg.Written(at + ".passiveHealthCheck")}
	b.Sticky, p.StickTable = c.sticky(at, l.Sticky), l.StickTable
	for _, s := range l.Servers {
		_, addr := s.AddrPort()
		name, port := s.HostPort()
		e := NewEndpoint(addr, s.Weight, s.Priority, s.MaxConnections, s.CheckPort)
		e.Name, e.Zone = s.Name, s.Zone
		e.Path, e.Host = s.BasePath(), hostHeader(l.Scheme, name, port)
		c.addServer(p, e, s.Socket(), name, port)
	}
	c.addSources(p, at, l.Discovery, l.Scheme)
	t := c.cfg.HTTP.Transport(l)
	b.HashBy, _ = variable.Parse(l.HashBy) // package config has checked it
	b.IdleTimeout = time.Duration(t.ForwardingTimeouts.StreamIdleTimeout)
	b.Transport = Transport{
		MaxIdle:         max(t.MaxIdleConnsPerHost, 0),
		IdleTimeout:     time.Duration(t.ForwardingTimeouts.IdleConnTimeout),
		ResponseTimeout: time.Duration(t.ForwardingTimeouts.ResponseHeaderTimeout),
		MaxRequests:     t.MaxRequestsPerConn,
		ProxyProtocol:   proxyVersion(t.ProxyProtocol),
		ProxyTLVs:       proxyTLVs(t.ProxyProtocol),
		Source:          p.Options.Source,
		PingAfter:       time.Duration(t.ForwardingTimeouts.ReadIdleTimeout),
		PingTimeout:     time.Duration(t.ForwardingTimeouts.PingTimeout),
		MaxWindow:       t.MaxStreamWindow,
		MaxHeaderBytes:  t.MaxResponseHeaderBytes,
		MaxHeaders:      t.MaxResponseHeaders,
		MaxInterim:      t.MaxInterimResponses,
		FrameRate:       t.MaxControlFrames,
	}
	switch l.Scheme {
	case "h2c":
		b.Transport.HTTP2 = exchange.OnlyHTTP2
	case "https":
		b.Transport.TLS = c.clientTLS(at, t)
		if !t.DisableHTTP2 && b.Transport.ProxyProtocol == 0 { // a PROXY header ties a connection to one client
			b.Transport.HTTP2 = exchange.OfferHTTP2
		}
	}
	if l.HealthCheck != nil {
		p.Check = c.httpCheck(at+".healthCheck", l.HealthCheck, b.Transport)
		p.Check.setSource(p.Options.Source)
	}
	p.nameDiscovered(l.Scheme, b.Transport.TLS, l.HealthCheck)
	p.setStandby(l.ActiveStandby, l.FailbackAfter)
	return p, c.shareBalancer(b)
}

// shareOptions returns a read-only copy of o. Most services of a large configuration have equal settings, so it reuses
// the previous copy if it can.
func (c *compiler) shareOptions(o upstream.Options) *upstream.Options {
	if c.lastOptions == nil || *c.lastOptions != o {
		c.lastOptions = new(o)
	}
	return c.lastOptions
}

// shareBalancer is like shareOptions.
func (c *compiler) shareBalancer(b Balancer) *Balancer {
	if c.lastBalancer == nil || !control.Equal(*c.lastBalancer, b) {
		c.lastBalancer = new(b)
	}
	return c.lastBalancer
}

func proxyVersion(p *config.SendProxyProtocol) int {
	return cmp.Or(p, &config.SendProxyProtocol{}).Version
}

var tlvNames = map[string]peek.TLVs{
	"serverName": peek.TLVServerName, "alpn": peek.TLVALPN,
	"tls": peek.TLVTLS, "clientCommonName": peek.TLVClientCommonName,
}

func proxyTLVs(p *config.SendProxyProtocol) (set peek.TLVs) {
	if p == nil || p.TLVs == nil {
		return 0
	}
	for _, name := range *p.TLVs {
		set |= tlvNames[name]
	}
	return set
}

func passiveOf(p config.PassiveHealthCheck) upstream.PassiveOptions {
	return upstream.PassiveOptions{
		MaxFailedAttempts: p.MaxFailedAttempts, FailureWindow: time.Duration(p.FailureWindow),
		EjectionTime: time.Duration(p.EjectionTime), MaxEjectionPercent: p.MaxEjectionPercent, EjectLast: p.EjectLast,
	}
}

func connectOf(c config.Connect) upstream.ConnectOptions {
	return upstream.ConnectOptions{Timeout: time.Duration(c.Timeout), Retries: c.Retries}
}

func queueOf(q config.Queue) upstream.QueueOptions {
	// By default, each queued client may use as much memory as the default limit for request headers. So only buffered
	// bodies and raised header limits can fill the queue early.
	maxBytes := cmp.Or(q.MaxBytes, q.Limit*(32<<10))
	return upstream.QueueOptions{Limit: q.Limit, MaxBytes: maxBytes, Timeout: time.Duration(q.Timeout)}
}

// NewEndpoint returns the endpoint for a server. An IPv4-mapped address is converted to IPv4.
func NewEndpoint(addr netip.AddrPort, weight, priority, maxConnections, checkPort int) upstream.Endpoint {
	return upstream.Endpoint{
		Addr:   netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port()),
		Weight: weight, Priority: priority, MaxConnections: maxConnections, CheckPort: uint16(checkPort),
	}
}

// hostHeader returns the Host header for a server's host name, if it has one. It omits the scheme's default port.
func hostHeader(scheme, name string, port uint16) string {
	name = strings.TrimSuffix(name, ".")
	if name == "" || (port == 443 && scheme == "https") || (port == 80 && scheme != "https") {
		return name
	}
	return fmt.Sprintf("%s:%d", name, port)
}
