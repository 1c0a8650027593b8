package plan

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/upstream"
)

// Source is a discovery source of a pool. Exactly one of its first six fields is set.
type Source struct {
	srv      *discovery.SRVOptions
	Host     *HostSource
	File     string
	http     *httpSource
	ec2      *ec2Source
	Provided *ProvidedService

	Resolver string // key in Plan.Resolvers; only for srv and Host

	hostScheme string // if set, the names from DNS become Endpoint.Host; see Pool.nameDiscovered
	srvZone    string // the zone of the servers from srv
	oneFamily  bool   // see Pool.useOneFamily
}

// HostSource is a host name whose addresses are backends.
type HostSource struct {
	Options  discovery.HostOptions
	template upstream.Endpoint // the options for all its backends
	Listed   bool              // the name is configured under servers, not under discovery
}

type httpSource struct {
	url               string
	interval, timeout time.Duration
	headers           http.Header
	tls               *ClientTLS
}

// Name identifies the source in logs and in the admin API.
func (p Source) Name() string {
	switch {
	case p.srv != nil:
		return "dnsSRV " + p.srv.Name
	case p.Host != nil && p.Host.Listed:
		return fmt.Sprintf("server %s:%d", p.Host.Options.Name, p.Host.Options.Port)
	case p.Host != nil:
		return fmt.Sprintf("dns %s:%d", p.Host.Options.Name, p.Host.Options.Port)
	case p.http != nil:
		u, err := url.Parse(p.http.url)
		if err != nil {
			return "http" // not reached: package config has validated the URL
		}
		public := url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path} // the query may contain a secret
		return "http " + public.String()
	case p.ec2 != nil:
		return p.ec2.Name()
	case p.Provided != nil:
		return p.Provided.Provider
	}
	return "file " + p.File
}

// SameQuery reports whether two sources send the same queries. The options of their backends may differ.
func (p Source) SameQuery(other Source) bool {
	if p.Host != nil && other.Host != nil {
		p.Host = &HostSource{p.Host.Options, other.Host.template, p.Host.Listed}
	}
	p.hostScheme, p.srvZone = other.hostScheme, other.srvZone
	return control.Equal(p, other)
}

// DNSQuery describes the settings that determine the result of a DNS source, apart from its name servers. It returns
// "" for other sources. The text is stored, so its format must not change.
func (p Source) DNSQuery() string {
	const format = "%s resolver=%s family=%d loopback=%t"
	switch {
	case p.srv != nil:
		return fmt.Sprintf(format, p.Name(), p.Resolver, p.srv.Family, p.srv.AllowLoopback)
	case p.Host != nil:
		return fmt.Sprintf(format, p.Name(), p.Resolver, p.Host.Options.Family, p.Host.Options.AllowLoopback)
	}
	return ""
}

// MaxStale returns how long a DNS source may use a result while its lookups fail. Zero means no limit.
func (p Source) MaxStale() time.Duration {
	if p.srv != nil {
		return p.srv.MaxStale
	}
	return p.Host.Options.MaxStale
}

// WithOptions returns discovered endpoints with the configured options that the lookup does not supply.
func (p Source) WithOptions(endpoints []upstream.Endpoint) []upstream.Endpoint {
	if p.Host == nil && p.srv == nil {
		return endpoints
	}
	if p.oneFamily {
		endpoints = preferIPv4(endpoints)
	}
	out := make([]upstream.Endpoint, len(endpoints))
	for i, e := range endpoints {
		out[i] = upstream.Endpoint{Weight: e.Weight, Priority: e.Priority, Zone: p.srvZone}
		if p.Host != nil {
			out[i] = p.Host.template
		}
		out[i].Addr, out[i].Name = e.Addr, cmp.Or(out[i].Name, e.Name)
		switch {
		case p.hostScheme == "" || !plainHostName.MatchString(e.Name):
		case p.hostScheme == "tcp":
			out[i].Host = e.Name
		default:
			out[i].Host = hostHeader(p.hostScheme, e.Name, e.Addr.Port())
		}
	}
	return out
}

// useOneFamily is for pools that elect a primary. The IPv4 and the IPv6 address of one database would otherwise count
// as two primaries.
func (p *Pool) useOneFamily() {
	for i, s := range p.Sources {
		p.Sources[i].oneFamily = s.srv != nil || s.Host != nil
	}
}

// preferIPv4 omits the IPv6 addresses of the names that also have an IPv4 address.
func preferIPv4(endpoints []upstream.Endpoint) []upstream.Endpoint {
	hasIPv4 := make(map[string]bool)
	for _, e := range endpoints {
		hasIPv4[e.Name] = hasIPv4[e.Name] || e.Addr.Addr().Is4()
	}
	redundant := func(e upstream.Endpoint) bool { return e.Addr.Addr().Is6() && hasIPv4[e.Name] }
	return slices.DeleteFunc(slices.Clone(endpoints), redundant)
}

// plainHostName matches the names that are safe in a Host header. The target of an SRV record can contain any byte.
var plainHostName = regexp.MustCompile(`^[\w.-]+$`)

// NewProvider creates the discovery provider. Provided must be nil. If files is nil, a file source has its own watcher.
func (p Source) NewProvider(r *discovery.Resolver, files *discovery.Watcher) (discovery.Provider, error) {
	switch {
	case p.srv != nil:
		return discovery.NewSRV(r, *p.srv)
	case p.Host != nil:
		return discovery.NewHost(r, p.Host.Options)
	case p.http != nil:
		h := p.http
		return discovery.NewHTTP(discovery.HTTPOptions{
			URL: h.url, Interval: h.interval, Timeout: h.timeout, Headers: h.headers, TLS: NewClientTLS(h.tls),
		}), nil
	case p.ec2 != nil:
		return p.ec2.NewProvider()
	}
	return discovery.NewFile(discovery.FileOptions{Path: p.File, Watcher: files}), nil
}

// ProvidedService is a service whose servers come from a provider. They change without a reload.
type ProvidedService struct {
	Provider string
	Service  string // path in the configuration, such as http.services.shop@docker
	Scheme   string // empty for TCP and UDP
}

// OnDemand says how to start the servers of a pool. The zero value does nothing.
type OnDemand struct {
	URL      string
	Command  []string
	Timeout  time.Duration
	Interval time.Duration // minimum time between two starts
}

func onDemandOf(o *config.OnDemand) OnDemand {
	if o == nil {
		return OnDemand{}
	}
	return OnDemand{o.URL, slices.Clone(o.Command), time.Duration(o.Timeout), time.Duration(o.Interval)}
}
