package plan

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/upstream"
)

func (c *compiler) pool(at string, l *config.LoadBalancer) *Pool {
	version := 0
	if send := c.cfg.TCP.Transport(l).ProxyProtocol; send != nil {
		version = send.Version
	}
	p := &Pool{Options: poolOptions(l.Strategy, l.HashKey, l.PassiveHealthCheck, l.SlowStart, l.PanicThreshold, l.Connect, l.Queue)}
	p.Options.ProxyProtocol = version
	p.TLS = c.tcpTLS(at, c.cfg.TCP.Transport(l).TLS)
	p.Options.MySQL = l.SpeaksMySQL()
	p.Options.CloseOnDown = l.OnUnhealthy == "close"
	p.Options.KeepPort = l.KeepPort
	p.Options.HoldFor = time.Duration(l.HoldFor)
	p.Options.Rebalance = time.Duration(l.Rebalance)
	p.OnDemand = onDemand(l.OnDemand)
	p.Endpoints, p.Sources = c.listedServers(l.Servers)
	p.Sources = slices.Concat(p.Sources, c.sources(at+".discovery", l.Discovery), providedSource(at, ""))
	if l.HealthCheck != nil {
		p.Check = c.check(at+".healthCheck", l.HealthCheck, version)
		if p.Check.Params.Role.Want != "" && p.Check.Kind != "patroni" {
			p.Check.tls = p.TLS // the check logs in as clients do
		}
	}
	return p
}

func (c *compiler) udpPool(at string, l *config.UDPLoadBalancer) *Pool {
	version := 0
	if send := c.udp.Transport(l).ProxyProtocol; send != nil {
		version = send.Version
	}
	p := &Pool{Options: poolOptions(l.Strategy, l.HashKey, l.PassiveHealthCheck, l.SlowStart, l.PanicThreshold,
		config.Connect{Retries: l.Retries}, config.Queue{})}
	p.Options.ProxyProtocol, p.Options.Responses, p.Options.KeepPort = version, l.Responses, l.KeepPort
	p.Options.TFTP = l.Protocol == "tftp"
	p.Endpoints, p.Sources = c.listedServers(l.Servers)
	p.Sources = slices.Concat(p.Sources, c.sources(at+".discovery", l.Discovery), providedSource(at, ""))
	if l.HealthCheck != nil {
		p.Check = c.check(at+".healthCheck", l.HealthCheck, version)
	}
	return p
}

// httpPool plans the pool and the transport of an HTTP load balancer.
func (c *compiler) httpPool(at, name string, l *config.HTTPLoadBalancer, p *HTTPService) {
	t := c.cfg.HTTP.Transport(l)
	version := 0
	if t.ProxyProtocol != nil {
		version = t.ProxyProtocol.Version
	}
	p.Pool = &Pool{Options: poolOptions(l.Strategy, l.HashKey, l.PassiveHealthCheck, l.SlowStart, l.PanicThreshold, l.Connect, l.Queue)}
	b := &Balancer{RewriteHost: !l.PassHostHeader, CountErrors: c.cfg.Written(at + ".passiveHealthCheck"), Sticky: c.sticky(at, l.Sticky)}
	p.Pool.Options.CloseOnDown = l.OnUnhealthy == "close"
	p.Pool.Options.HoldFor = time.Duration(l.HoldFor)
	p.Pool.Options.Rebalance = time.Duration(l.Rebalance)
	p.Pool.OnDemand = onDemand(l.OnDemand)
	for i := range l.Servers {
		s := &l.Servers[i]
		_, addr := s.AddrPort()
		if path := s.Socket(); path != "" {
			addr = upstream.UnixAddr(path)
		}
		e := EndpointOf(addr, s.Weight, s.Priority, s.MaxConnections, s.CheckPort)
		e.Path = s.BasePath()
		if name, port := s.HostPort(); name != "" {
			e.Host = hostHeader(l.Scheme, name, port)
			p.Pool.Sources = append(p.Pool.Sources, c.namedServer(name, port, e))
			continue
		}
		p.Pool.Endpoints = append(p.Pool.Endpoints, e)
	}
	p.Pool.Sources = slices.Concat(p.Pool.Sources, c.sources(at+".discovery", l.Discovery), providedSource(at, l.Scheme))
	b.Transport = Transport{
		MaxIdle:         max(t.MaxIdleConnsPerHost, 0),
		IdleTimeout:     time.Duration(t.ForwardingTimeouts.IdleConnTimeout),
		ResponseTimeout: time.Duration(t.ForwardingTimeouts.ResponseHeaderTimeout),
		MaxRequests:     t.MaxRequestsPerConn,
		ProxyProtocol:   version,
		PingAfter:       time.Duration(t.ForwardingTimeouts.ReadIdleTimeout),
		PingTimeout:     time.Duration(t.ForwardingTimeouts.PingTimeout),
	}
	switch l.Scheme {
	case "h2c":
		b.Transport.HTTP2 = exchange.OnlyHTTP2
	case "https":
		b.Transport.TLS = c.clientTLS(at, t)
		if !t.DisableHTTP2 && version == 0 { // with a PROXY header, a connection belongs to one client and cannot be shared
			b.Transport.HTTP2 = exchange.OfferHTTP2
		}
	}
	p.Balancer = b
	if l.HealthCheck != nil {
		p.Pool.Check = c.httpCheck(at+".healthCheck", l.HealthCheck, b.Transport)
	}
}

// queuedBytes is the memory for each client in a queue unless queue.maxBytes is set: as much as the largest request head that entrypoints
// accept by default. So it is buffered bodies and raised limits that reach it.
const queuedBytes = 32 << 10

// poolOptions returns the options that load balancers of all protocols have.
func poolOptions(strategy, hashKey string, passive config.PassiveHealthCheck, slowStart config.Duration, panicThreshold int,
	connect config.Connect, queue config.Queue) upstream.Options {
	return upstream.Options{
		Strategy: upstream.Strategy(strategy),
		HashKey:  upstream.HashKey(hashKey),
		Passive: upstream.PassiveOptions{
			MaxFailedAttempts:  passive.MaxFailedAttempts,
			FailureWindow:      time.Duration(passive.FailureWindow),
			EjectionTime:       time.Duration(passive.EjectionTime),
			MaxEjectionPercent: passive.MaxEjectionPercent,
			EjectLast:          passive.EjectLast,
		},
		SlowStart:      time.Duration(slowStart),
		PanicThreshold: panicThreshold,
		Connect:        upstream.ConnectOptions{Timeout: time.Duration(connect.Timeout), Retries: connect.Retries},
		Queue:          upstream.QueueOptions{Limit: queue.Limit, MaxBytes: cmp.Or(queue.MaxBytes, queue.Limit*queuedBytes), Timeout: time.Duration(queue.Timeout)},
	}
}

// listedServers plans the servers of a list: an endpoint for each address, a discovery source for each host name.
func (c *compiler) listedServers(servers []config.Server) (endpoints []upstream.Endpoint, named []Source) {
	for i := range servers {
		s := &servers[i]
		addr := s.AddrPort()
		if path := s.Socket(); path != "" {
			addr = upstream.UnixAddr(path)
		}
		e := EndpointOf(addr, s.Weight, s.Priority, s.MaxConnections, s.CheckPort)
		if name, port := s.HostPort(); name != "" {
			e.Host = strings.TrimSuffix(name, ".")
			named = append(named, c.namedServer(name, port, e))
			continue
		}
		endpoints = append(endpoints, e)
	}
	return endpoints, named
}

func EndpointOf(addr netip.AddrPort, weight, priority, maxConnections, checkPort int) upstream.Endpoint {
	return upstream.Endpoint{
		Addr: netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port()), Weight: weight, Priority: priority, MaxConnections: maxConnections,
		CheckPort: uint16(checkPort),
	}
}

// hostHeader returns the Host header for a backend with a name, without the port if it is the scheme's default.
func hostHeader(scheme, name string, port uint16) string {
	name = strings.TrimSuffix(name, ".")
	if port == 443 && scheme == "https" || port == 80 && scheme != "https" {
		return name
	}
	return fmt.Sprintf("%s:%d", name, port)
}
