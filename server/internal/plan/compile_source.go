package plan

import (
	"cmp"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/upstream"
)

// addSources adds the discovery sources of the load balancer at a path to its pool. The provider that has defined the
// service, if any, is a source too.
func (c *compiler) addSources(pool *Pool, at string, d config.Discovery, scheme string) {
	for i, s := range d {
		here := fmt.Sprintf("%s.discovery[%d]", at, i)
		p := c.source(here, s)
		if _, err := p.NewProvider(c.newResolver(p.Resolver), nil); c.ok(here, err) {
			pool.Sources = append(pool.Sources, p)
		}
	}
	service := strings.TrimSuffix(at, ".loadBalancer")
	if provider := objectid.ProviderOf(service); provider != "" {
		pool.Sources = append(pool.Sources, Source{Provided: &ProvidedService{provider, service, scheme}})
	}
}

// nameDiscovered gives the servers from DNS discovery their host names, if the traffic verifies certificates or the check
// has TLS settings, and no server name is set. scheme is that of an HTTP service, or else tcp.
func (p *Pool) nameDiscovered(scheme string, traffic *ClientTLS, h *config.HealthCheck) {
	forTraffic := traffic != nil && traffic.serverName == "" && !traffic.insecure
	forCheck := h != nil && h.TLS != nil && p.Check.tls.serverName == ""
	if !forTraffic && !forCheck {
		return
	}
	for i, s := range p.Sources {
		if s.srv != nil || (s.Host != nil && !s.Host.Listed) {
			p.Sources[i].hostScheme = scheme
		}
	}
}

func (c *compiler) source(at string, s *config.Source) Source {
	switch {
	case s.DNSSRV != nil:
		r := c.cfg.Resolver(s.DNSSRV.Resolver)
		system := len(r.Nameservers) == 0
		searchSet := c.cfg.Written("resolvers." + cmp.Or(s.DNSSRV.Resolver, "default") + ".search")
		return Source{Resolver: c.resolver(s.DNSSRV.Resolver), srvZone: s.DNSSRV.Zone, srv: &discovery.SRVOptions{
			Name: s.DNSSRV.Name, Family: families[s.DNSSRV.Family], AllowLoopback: s.DNSSRV.AllowLoopback,
			HoldObsolete: time.Duration(r.HoldObsolete), MaxStale: time.Duration(r.MaxStale),
			UseHosts: system, TrySearch: system && !searchSet,
		}}
	case s.DNS != nil:
		d, r := s.DNS, c.cfg.Resolver(s.DNS.Resolver)
		return Source{Resolver: c.resolver(d.Resolver), Host: &HostSource{
			template: upstream.Endpoint{Weight: d.Weight, Priority: d.Priority, Zone: d.Zone},
			Options: discovery.HostOptions{
				Name: d.Name, Port: uint16(d.Port), Family: families[d.Family], AllowLoopback: d.AllowLoopback,
				HoldObsolete: time.Duration(r.HoldObsolete), MaxStale: time.Duration(r.MaxStale),
			},
		}}
	case s.HTTP != nil:
		h := s.HTTP
		p := &httpSource{h.URL, time.Duration(h.Interval), time.Duration(h.Timeout), headersOf(h.Headers), nil}
		if t := h.TLS; t != nil {
			roots := c.caFiles(at+".http.tls.rootCAs", t.RootCAs)
			p.tls = &ClientTLS{serverName: t.ServerName, insecure: t.InsecureSkipVerify, rootCAs: roots}
		}
		return Source{http: p}
	case s.EC2 != nil:
		c.refuseInSlim(at+".ec2", "the AWS SDK")
		return Source{ec2: &ec2Source{
			Region: s.EC2.Region, Tags: maps.Clone(s.EC2.Tags), Group: s.EC2.AutoScalingGroup,
			Address: s.EC2.Address, Port: uint16(s.EC2.Port), Interval: time.Duration(s.EC2.Interval),
		}}
	}
	return Source{File: s.File.Path}
}

var families = map[string]discovery.Family{"both": discovery.Both, "v4": discovery.IPv4Only, "v6": discovery.IPv6Only}

// namedServer compiles the source for a server that is listed by host name. template has the options of its backends.
func (c *compiler) namedServer(name string, port uint16, template upstream.Endpoint) Source {
	const key, at = "default" + ServerNamesSuffix, "resolvers.default"
	if _, done := c.plan.Resolvers[key]; !done {
		o := c.resolverOptions("")
		o.System = true
		if !c.cfg.Written(at + ".maxTTL") {
			o.MaxTTL = max(listedNameTTL, o.MinTTL)
		}
		c.plan.Resolvers[key] = o
	}
	r := c.cfg.Resolver("")
	o := discovery.HostOptions{
		Name: name, Port: port, HoldObsolete: time.Duration(r.HoldObsolete), MaxStale: time.Duration(r.MaxStale),
	}
	return Source{Resolver: key, Host: &HostSource{Options: o, template: template, Listed: true}}
}

// listedNameTTL limits how long a listed host name is cached, unless the default resolver has a maxTTL. Docker, for
// example, responds with a TTL of ten minutes, but reuses the address of a removed container immediately.
const listedNameTTL = 10 * time.Second

// ServerNamesSuffix marks the variant of the default resolver for listed host names. Configured names contain no @.
const ServerNamesSuffix = "@names"
