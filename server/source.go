package server

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/upstream"
)

// sourcePlan is a discovery source of a pool: srv, host, file, http or a provider.
type sourcePlan struct {
	srv      *discovery.SRVOptions
	host     *hostPlan
	file     string
	http     *httpSourcePlan
	provided *providedPlan

	resolver string // key in plan.resolvers; for srv and host
}

// hostPlan is a host name whose addresses are backends.
type hostPlan struct {
	options  discovery.HostOptions
	template upstream.Endpoint // the options of all its backends
	listed   bool              // it is in the list of servers, not below discovery
}

type httpSourcePlan struct {
	url               string
	interval, timeout time.Duration
	headers           http.Header
	tls               *clientTLSPlan
}

// name identifies the source in logs and in the admin API.
func (p sourcePlan) name() string {
	switch {
	case p.srv != nil:
		return "dnsSRV " + p.srv.Name
	case p.host != nil && p.host.listed:
		return fmt.Sprintf("server %s:%d", p.host.options.Name, p.host.options.Port)
	case p.host != nil:
		return fmt.Sprintf("dns %s:%d", p.host.options.Name, p.host.options.Port)
	case p.http != nil:
		u, err := url.Parse(p.http.url)
		if err != nil {
			return "http" // not reached: config has parsed it
		}
		return "http " + (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}).String() // the query may contain a secret
	case p.provided != nil:
		return p.provided.provider
	}
	return "file " + p.file
}

// sameQuery reports whether both plans send the same queries. Options of the backends may differ.
func (p sourcePlan) sameQuery(other sourcePlan) bool {
	if p.host != nil && other.host != nil {
		mine := *p.host
		mine.template = other.host.template
		p.host = &mine
	}
	return same(p, other)
}

// complete adds the options that the source's answers do not contain.
func (p sourcePlan) complete(endpoints []upstream.Endpoint) []upstream.Endpoint {
	if p.host == nil {
		return endpoints
	}
	shaped := make([]upstream.Endpoint, len(endpoints))
	for i, e := range endpoints {
		shaped[i] = p.host.template
		shaped[i].Addr, shaped[i].Name = e.Addr, e.Name
	}
	return shaped
}

// provider creates the discovery provider; not for those of updateProvidedServers. files watches the files of file sources; nil = each watches its own.
func (p sourcePlan) provider(r *discovery.Resolver, files *discovery.Watcher) (discovery.Provider, error) {
	switch {
	case p.srv != nil:
		return discovery.NewSRV(r, *p.srv)
	case p.host != nil:
		return discovery.NewHost(r, p.host.options)
	case p.http != nil:
		o := discovery.HTTPOptions{URL: p.http.url, Interval: p.http.interval, Timeout: p.http.timeout, Headers: p.http.headers}
		if p.http.tls != nil {
			o.TLS = newClientTLS(p.http.tls)
		}
		return discovery.NewHTTP(o), nil
	}
	return discovery.NewFile(discovery.FileOptions{Path: p.file, Watcher: files}), nil
}

// source is a running discovery source of a pool. Only Server.Run's goroutine uses it.
type source struct {
	plan      sourcePlan
	resolver  *discovery.Resolver // nil = not a DNS source
	found     []upstream.Endpoint // backends in the last answer
	former    []upstream.Endpoint // backends in use before answers without one that works; none = the last answer has one
	kept      []upstream.Endpoint // those of them that stay in use
	inherited bool                // found comes from sources that this one has replaced
	exact     bool                // servers that an answer lacks have ended: none is kept
	status    discovery.Status    // of the last update
	refresh   func()              // looks up now instead of at the next interval; nil = not supported
	cancel    context.CancelFunc  // nil = not running; that of a provider runs elsewhere
	done      chan struct{}
}

// answered reports whether the source has ever had an answer.
func (s *source) answered() bool { return !s.status.Answered.IsZero() }

// awaitsFirstLookup reports whether the source runs and has not finished a lookup, successful or not.
func (s *source) awaitsFirstLookup() bool {
	return s.cancel != nil && s.status.Outcome == discovery.NotAttempted
}

// run starts the source. emit is called on another goroutine and must return when its context ends.
func (s *source) run(p discovery.Provider, emit func(context.Context, *source, discovery.Update)) {
	ctx, cancel := context.WithCancel(context.Background())
	s.cancel, s.done = cancel, make(chan struct{})
	if r, ok := p.(discovery.Refresher); ok {
		s.refresh = r.Refresh
	}
	go func() {
		defer close(s.done)
		p.Run(ctx, func(u discovery.Update) { emit(ctx, s, u) })
	}()
}

// stop stops the source and keeps found.
func (s *source) stop() {
	if s.cancel != nil {
		s.cancel()
		<-s.done
		s.cancel = nil
	}
}
