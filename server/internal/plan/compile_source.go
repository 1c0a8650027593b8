package plan

import (
	"fmt"
	"net/http"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/upstream"
)

// sources plans the discovery sources of a load balancer. at is the path of their list.
func (c *compiler) sources(at string, d config.Discovery) (plans []Source) {
	for i, s := range d {
		here := fmt.Sprintf("%s[%d]", at, i)
		p := c.source(here, s)
		if _, err := p.NewProvider(c.resolverFor(p.Resolver), nil); err != nil {
			c.fail(here, err.Error(), "")
			continue
		}
		plans = append(plans, p)
	}
	return plans
}

func (c *compiler) source(at string, s *config.Source) Source {
	switch {
	case s.DNSSRV != nil:
		r := c.cfg.Resolver(s.DNSSRV.Resolver)
		return Source{Resolver: c.resolver(s.DNSSRV.Resolver), srv: &discovery.SRVOptions{
			Name: s.DNSSRV.Name, Family: families[s.DNSSRV.Family], AllowLoopback: s.DNSSRV.AllowLoopback,
			HoldObsolete: time.Duration(r.HoldObsolete), MaxStale: time.Duration(r.MaxStale),
		}}
	case s.DNS != nil:
		r := c.cfg.Resolver(s.DNS.Resolver)
		return Source{Resolver: c.resolver(s.DNS.Resolver), Host: &Host{
			template: upstream.Endpoint{Weight: s.DNS.Weight, Priority: s.DNS.Priority},
			Options: discovery.HostOptions{
				Name: s.DNS.Name, Port: uint16(s.DNS.Port), Family: families[s.DNS.Family], AllowLoopback: s.DNS.AllowLoopback,
				HoldObsolete: time.Duration(r.HoldObsolete), MaxStale: time.Duration(r.MaxStale),
			},
		}}
	case s.HTTP != nil:
		return Source{http: c.httpSource(at+".http", s.HTTP)}
	}
	return Source{File: s.File.Path}
}

var families = map[string]discovery.Family{"both": discovery.Both, "v4": discovery.IPv4Only, "v6": discovery.IPv6Only}

func (c *compiler) httpSource(at string, s *config.HTTPSource) *httpSourcePlan {
	p := &httpSourcePlan{url: s.URL, interval: time.Duration(s.Interval), timeout: time.Duration(s.Timeout)}
	if len(s.Headers) > 0 {
		p.headers = make(http.Header, len(s.Headers))
		for name, value := range s.Headers {
			p.headers.Set(name, value)
		}
	}
	if s.TLS != nil {
		p.tls = &ClientTLS{
			serverName: s.TLS.ServerName, insecure: s.TLS.InsecureSkipVerify, rootCAs: c.caFiles(at+".tls.rootCAs", s.TLS.RootCAs),
		}
	}
	return p
}

// namedServer plans the discovery of a server that is listed by host name. as holds the options of its backends.
func (c *compiler) namedServer(name string, port uint16, as upstream.Endpoint) Source {
	const key, at = "default" + ServerNamesSuffix, "resolvers.default"
	r := c.cfg.Resolver("")
	if _, done := c.plan.Resolvers[key]; !done {
		o := c.resolverOptions("")
		if o.System = true; !c.cfg.Written(at + ".maxTTL") {
			o.MaxTTL = max(namesTTL, o.MinTTL)
		}
		c.plan.Resolvers[key] = o
	}
	p := Host{Listed: true, template: as, Options: discovery.HostOptions{Name: name, Port: port, MaxStale: time.Duration(r.MaxStale)}}
	if c.cfg.Written(at + ".holdObsolete") {
		p.Options.HoldObsolete = time.Duration(r.HoldObsolete)
	}
	return Source{Resolver: key, Host: &p}
}

// namesTTL is the maximum time for which the address of a listed host name is cached, unless maxTTL of the default resolver is
// configured. Docker, for example, answers with a TTL of ten minutes, and reuses the address of a removed container at once.
const namesTTL = 10 * time.Second

// ServerNamesSuffix marks the resolver of listed host names, which has other options than the one it is derived from. Configured
// names end before an @.
const ServerNamesSuffix = "@names"
