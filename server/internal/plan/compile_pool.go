package plan

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/variable"
	"github.com/weirlb/weir/l4/peek"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/upstream"
)

// commonKeys are the keys that TCP, UDP and HTTP load balancers share. Its literals have no field names, so that none
// can omit a key.
type commonKeys struct {
	strategy, hashKey string
	slowStart         config.Duration
	panicThreshold    int
	passive           config.PassiveHealthCheck
	sourceAddress     string
	preferZone        *config.PreferZone
}

func (c *compiler) commonOptions(at string, k commonKeys) upstream.Options {
	return upstream.Options{
		Strategy: upstream.Strategy(k.strategy), HashKey: upstream.HashKey(k.hashKey),
		SlowStart: time.Duration(k.slowStart), PanicThreshold: k.panicThreshold, Passive: passiveOf(k.passive),
		Source: c.sourceAddress(at, k.sourceAddress), Zones: c.preferZone(k.preferZone),
	}
}

// connectionKeys are the further keys that TCP and HTTP load balancers share.
type connectionKeys struct {
	connect            config.Connect
	queue              config.Queue
	onUnhealthy        string
	holdFor, rebalance config.Duration
}

func (k connectionKeys) addTo(o *upstream.Options) {
	o.Connect = connectOf(k.connect)
	o.Queue = queueOf(k.queue)
	o.CloseOnDown = k.onUnhealthy == "close"
	o.HoldFor = time.Duration(k.holdFor)
	o.Rebalance = time.Duration(k.rebalance)
}

func (c *compiler) tcpPool(name string, l *config.LoadBalancer) *Pool {
	at := "tcp.services." + name + ".loadBalancer"
	t := c.cfg.TCP.Transport(l)
	o := c.commonOptions(at, commonKeys{
		l.Strategy, l.HashKey, l.SlowStart, l.PanicThreshold, l.PassiveHealthCheck, l.SourceAddress, l.PreferZone,
	})
	connectionKeys{l.Connect, l.Queue, l.OnUnhealthy, l.HoldFor, l.Rebalance}.addTo(&o)
	o.Connect.AwaitSilent = l.HoldFor == 0 && l.Queue.Limit > 0 && !c.cfg.Written(at+".holdFor")
	o.ProxyProtocol = proxyVersion(t.ProxyProtocol)
	o.ProxyTLVs = uint8(proxyTLVs(t.ProxyProtocol))
	o.Stateless = l.HealthCheck != nil && l.HealthCheck.Type == "dns"
	o.KeepPort = l.KeepPort
	p := &Pool{
		Options: &o, TLS: c.tcpTLS(at, t.TLS), OnDemand: onDemandOf(l.OnDemand),
		recognition: recognition{
			network: "tcp", hrw: c.cfg.DefaultsToHRW(name, false), hrwIfMySQL: c.cfg.DefaultsToHRW(name, true),
		},
	}
	c.fillPool(p, at, l.Servers, l.Discovery, l.HealthCheck)
	p.Check.inheritTLS(l.HealthCheck, p.TLS)
	if p.Check != nil {
		p.Check.pgpass.addAliases(p.Sources)
		if !c.cfg.Written(at + ".healthCheck") {
			p.Check.variants = c.checkVariants(at+".healthCheck", *l.HealthCheck, &o)
		}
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
	o := c.commonOptions(at, commonKeys{
		l.Strategy, l.HashKey, l.SlowStart, l.PanicThreshold, l.PassiveHealthCheck, l.SourceAddress, l.PreferZone,
	})
	o.Connect.Retries = l.Retries
	o.ProxyProtocol = proxyVersion(c.udp.Transport(l).ProxyProtocol)
	o.KeepPort = l.KeepPort
	o.Responses = l.Responses
	o.ResponseTimeout = time.Duration(l.ResponseTimeout)
	o.TFTP = l.Protocol == "tftp"
	p := &Pool{Options: &o, recognition: recognition{
		network: "udp", defaultResponses: l.Affinity != "none" && !c.cfg.Written(at+".responses"),
	}}
	c.fillPool(p, at, l.Servers, l.Discovery, l.HealthCheck)
	p.setStandby(l.ActiveStandby, l.FailbackAfter)
	return p
}

// fillPool adds the servers, the discovery sources and the health check to a TCP or UDP pool.
func (c *compiler) fillPool(p *Pool, at string, servers []config.Server, d config.Discovery, h *config.HealthCheck) {
	for _, s := range servers {
		e := ServerEndpoint(s)
		name, port := s.HostPort()
		e.Host = strings.TrimSuffix(name, ".")
		c.addServer(p, e, s.Socket(), name, port)
	}
	c.addSources(p, at, d, "")
	if h != nil {
		p.recognition.check = h.Type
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
	if p.Options.Strategy.Traits().Ordered {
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
	o := c.commonOptions(at, commonKeys{
		l.Strategy, l.HashKey, l.SlowStart, l.PanicThreshold, l.PassiveHealthCheck, l.SourceAddress, l.PreferZone,
	})
	connectionKeys{l.Connect, l.Queue, l.OnUnhealthy, l.HoldFor, l.Rebalance}.addTo(&o)
	hasTimeout := c.cfg.Written(at+".connect.timeout") || c.cfg.HTTP.Transport(l).ForwardingTimeouts.DialTimeout > 0
	o.Connect.AwaitSilent = c.cfg.HasTraefikDefaults() && !hasTimeout
	p := &Pool{OnDemand: onDemandOf(l.OnDemand), Options: c.shareOptions(o)}
	b := Balancer{RewriteHost: !l.PassHostHeader, CountErrors: c.cfg.Written(at + ".passiveHealthCheck")}
	b.Sticky, p.StickTable = c.sticky(at, l.Sticky), l.StickTable
	for _, s := range l.Servers {
		e := HTTPServerEndpoint(s)
		name, port := s.HostPort()
		e.Host = hostHeader(l.Scheme, name, port)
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

// shareBalancer is like shareOptions. It compares without allocating: garbage between the pools, which are about as
// large, would keep the runtime from returning that memory to the system.
func (c *compiler) shareBalancer(b Balancer) *Balancer {
	c.nextBalancer = b
	if !control.Equal(c.lastBalancer, &c.nextBalancer) {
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
	return upstream.ConnectOptions{
		Timeout: time.Duration(c.Timeout), Retries: c.Retries, SameServer: min(c.SameServer, c.Retries), NoResend: c.NoResend,
	}
}

func queueOf(q config.Queue) upstream.QueueOptions {
	// By default, each queued client may use as much memory as the default limit for request headers. So only buffered
	// bodies and raised header limits can fill the queue early.
	maxBytes := cmp.Or(q.MaxBytes, q.Limit*(32<<10))
	return upstream.QueueOptions{Limit: q.Limit, MaxBytes: maxBytes, Timeout: time.Duration(q.Timeout)}
}

// ServerEndpoint converts a server of a file or a provider. The address is invalid unless the server has an IP address.
func ServerEndpoint(s config.Server) upstream.Endpoint { return endpointAt(s.AddrPort(), s) }

// HTTPServerEndpoint is ServerEndpoint for an HTTP server.
func HTTPServerEndpoint(s config.HTTPServer) upstream.Endpoint {
	_, addr := s.AddrPort()
	e := endpointAt(addr, config.Server{
		Weight: s.Weight, Priority: s.Priority, MaxConnections: s.MaxConnections, CheckPort: s.CheckPort,
		Name: s.Name, Zone: s.Zone,
	})
	e.Path = s.BasePath()
	return e
}

func endpointAt(addr netip.AddrPort, s config.Server) upstream.Endpoint {
	return upstream.Endpoint{
		Addr:   netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port()),
		Weight: s.Weight, Priority: s.Priority, MaxConnections: s.MaxConnections, CheckPort: uint16(s.CheckPort),
		Name: s.Name, Zone: s.Zone,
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
