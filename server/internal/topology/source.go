package topology

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// source is a discovery source or a provider of a pool. Only the control goroutine uses it.
type source struct {
	plan      plan.Source
	resolver  *discovery.Resolver     // nil unless the source uses DNS
	result    []upstream.Endpoint     // backends in the last result
	lastFound []upstream.Endpoint     // the last result that was not empty; see followName
	previous  []upstream.Endpoint     // backends before the results without a healthy server; otherwise empty
	kept      []upstream.Endpoint     // the previous backends that stay in use
	inherited bool                    // result comes from a replaced source, the predecessor or dnsResults
	adopted   map[netip.AddrPort]bool // servers of the replaced configuration that this source has never listed
	restored  bool                    // an inherited result comes from dnsResults
	heldUntil time.Time               // until when the predecessor's result outlasts empty results and awaits sessions
	exact     bool                    // servers that a result omits have stopped, so none is kept
	status    discovery.Status        // from the last update
	ttl       recentTTL
	refresh   func()             // starts a lookup at once; nil if not supported
	cancel    context.CancelFunc // nil if the source is stopped or is a provider
	twins     twins              // in the last result
	done      chan struct{}
	shown     *SourceView // as last published; nil if it has to be built again
}

// recentTTL estimates the TTL of a DNS record. A caching name server reports only the time that remains.
type recentTTL struct {
	longest time.Duration // of the answers that may still be cached
	until   time.Time     // when the answer with that TTL expires
}

func (r *recentTTL) note(s discovery.Status) {
	if s.Outcome == discovery.OK && (s.TTL >= r.longest || s.Answered.After(r.until)) {
		*r = recentTTL{s.TTL, s.Answered.Add(s.TTL)}
	}
}

// awaitsFirstLookup reports whether the source is running and has not finished a lookup, successful or not.
func (s *source) awaitsFirstLookup() bool {
	return s.cancel != nil && s.status.Outcome == discovery.NotAttempted
}

// isListed reports whether the source is a host name under servers.
func (s *source) isListed() bool { return s.plan.Host != nil && s.plan.Host.Listed }

// stop stops the source and keeps its result.
func (s *source) stop() {
	if s.cancel != nil {
		s.cancel()
		<-s.done
		s.cancel = nil
	}
}

// endDiscovery stops making clients wait once all sources have finished their first lookup.
func (p *Pool) endDiscovery(now time.Time) {
	if o := p.Options(); o.Discovering && !slices.ContainsFunc(p.sources, (*source).awaitsFirstLookup) {
		o.Discovering = false
		p.setOptions(o, now)
	}
}

// awaitsDiscovery reports whether clients should wait for the pool's first lookups. Datagrams cannot be queued that
// long.
func (p *Pool) awaitsDiscovery(want *plan.Pool) bool {
	if len(p.sources) == 0 { // they have not started yet
		return p.service.Protocol != plan.UDP &&
			slices.ContainsFunc(want.Sources, func(s plan.Source) bool { return s.Provided == nil })
	}
	return p.service.Protocol != plan.UDP && slices.ContainsFunc(p.sources, (*source).awaitsFirstLookup)
}

// endpoints returns the listed and the discovered backends. For the same address, the listed backend takes precedence.
func (p *Pool) endpoints(listed []upstream.Endpoint) []upstream.Endpoint {
	if len(p.sources) == 0 {
		return listed
	}
	all := [][]upstream.Endpoint{listed}
	for _, s := range p.sources {
		all = append(all, s.result)
	}
	for _, s := range p.sources {
		all = append(all, s.kept) // last: another source may have newer options for them
	}
	return discovery.Union(all...)
}

// RefreshSources repeats the lookups now, because an unreachable backend may have a new address.
func (p *Pool) RefreshSources() {
	p.refreshed = true
	for _, s := range p.sources {
		if s.refresh != nil {
			s.refresh()
		}
	}
}

// stopSources stops all sources and keeps their backends. It drops providers' sources, whose servers are always known.
func (p *Pool) stopSources() {
	for _, s := range p.sources {
		s.stop()
	}
	p.sources = slices.DeleteFunc(p.sources, func(s *source) bool { return s.plan.Provided != nil })
}

// discovers reports whether the pool has a source other than a provider.
func (p *Pool) discovers() bool {
	return slices.ContainsFunc(p.sources, func(s *source) bool { return s.plan.Provided == nil })
}
