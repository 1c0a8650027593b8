package plan

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/upstream"
)

// Source is a discovery source of a pool: srv, host, file, http or a provider.
type Source struct {
	srv      *discovery.SRVOptions
	Host     *Host
	File     string
	http     *httpSourcePlan
	Provided *ProvidedService

	Resolver string // key in plan.resolvers; for srv and host
}

// Host is a host name whose addresses are backends.
type Host struct {
	Options  discovery.HostOptions
	template upstream.Endpoint // the options of all its backends
	Listed   bool              // it is in the list of servers, not below discovery
}

type httpSourcePlan struct {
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
			return "http" // not reached: config has parsed it
		}
		return "http " + (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}).String() // the query may contain a secret
	case p.Provided != nil:
		return p.Provided.Provider
	}
	return "file " + p.File
}

// SameQuery reports whether both plans send the same queries. Options of the backends may differ.
func (p Source) SameQuery(other Source) bool {
	if p.Host != nil && other.Host != nil {
		mine := *p.Host
		mine.template = other.Host.template
		p.Host = &mine
	}
	return control.Same(p, other)
}

// Complete adds the options that the source's answers do not contain.
func (p Source) Complete(endpoints []upstream.Endpoint) []upstream.Endpoint {
	if p.Host == nil {
		return endpoints
	}
	shaped := make([]upstream.Endpoint, len(endpoints))
	for i, e := range endpoints {
		shaped[i] = p.Host.template
		shaped[i].Addr, shaped[i].Name = e.Addr, e.Name
	}
	return shaped
}

// NewProvider creates the discovery provider; not for those of updateProvidedServers. files watches the files of file sources; nil = each watches its own.
func (p Source) NewProvider(r *discovery.Resolver, files *discovery.Watcher) (discovery.Provider, error) {
	switch {
	case p.srv != nil:
		return discovery.NewSRV(r, *p.srv)
	case p.Host != nil:
		return discovery.NewHost(r, p.Host.Options)
	case p.http != nil:
		o := discovery.HTTPOptions{URL: p.http.url, Interval: p.http.interval, Timeout: p.http.timeout, Headers: p.http.headers}
		if p.http.tls != nil {
			o.TLS = NewClientTLS(p.http.tls)
		}
		return discovery.NewHTTP(o), nil
	}
	return discovery.NewFile(discovery.FileOptions{Path: p.File, Watcher: files}), nil
}

// ProvidedService is a service whose servers a provider finds. They come and go without a reload.
type ProvidedService struct {
	Provider string
	Service  string // path in the configuration, such as http.services.shop@docker
	Scheme   string // of the service; empty for TCP and UDP
}

// providedSource returns the provider as source of a service's servers, none for a service of the files. at is the path of its load balancer.
func providedSource(at, scheme string) []Source {
	service := strings.TrimSuffix(at, ".loadBalancer")
	provider := ProviderOf(service)
	if provider == "" {
		return nil
	}
	return []Source{{Provided: &ProvidedService{provider, service, scheme}}}
}

// ProviderOf returns the provider of the object that a path is in, such as http.routers.shop@docker.rule; empty = the files.
func ProviderOf(path string) string {
	_, rest, _ := strings.Cut(path, "@")
	if end := strings.IndexAny(rest, ".["); end >= 0 {
		return rest[:end]
	}
	return rest
}

// OnDemand says how to start the servers of a pool. The zero value does nothing.
type OnDemand struct {
	URL      string
	Command  []string
	Timeout  time.Duration
	Interval time.Duration // from start to start
}

func onDemand(o *config.OnDemand) OnDemand {
	if o == nil {
		return OnDemand{}
	}
	return OnDemand{URL: o.URL, Command: slices.Clone(o.Command), Timeout: time.Duration(o.Timeout), Interval: time.Duration(o.Interval)}
}
