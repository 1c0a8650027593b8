package topology

import (
	"context"
	"slices"
	"time"

	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// source is a discovery source or a provider of a pool. Only the control goroutine uses it.
type source struct {
	plan      plan.Source
	resolver  *discovery.Resolver // nil unless the source uses DNS
	result    []upstream.Endpoint // backends in the last result
	previous  []upstream.Endpoint // backends before the results without a healthy server; otherwise empty
	kept      []upstream.Endpoint // the previous backends that stay in use
	inherited bool                // result comes from a replaced source or from the predecessor
	exact     bool                // servers that a result omits have stopped, so none is kept
	status    discovery.Status    // from the last update
	refresh   func()              // starts a lookup at once; nil if not supported
	cancel    context.CancelFunc  // nil if the source is stopped or is a provider
	done      chan struct{}
}

// awaitsFirstLookup reports whether the source is running and has not finished a lookup, successful or not.
func (s *source) awaitsFirstLookup() bool {
	return s.cancel != nil && s.status.Outcome == discovery.NotAttempted
}

// startSource starts a source, whose results are applied on the control goroutine.
func (t *Topology) startSource(s *source) error {
	provider, err := s.plan.NewProvider(s.resolver, t.files)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	s.cancel, s.done = cancel, make(chan struct{})
	if r, ok := provider.(discovery.Refresher); ok {
		s.refresh = r.Refresh
	}
	go func() {
		defer close(s.done)
		provider.Run(ctx, func(u discovery.Update) {
			t.loop.Send(ctx, func() {
				if change, ok := t.applySourceUpdate(s, u, time.Now()); ok {
					t.finishSourceChange(change)
					t.scheduleReview()
				}
			})
		})
	}()
	return nil
}

// stop stops the source and keeps its result.
func (s *source) stop() {
	if s.cancel != nil {
		s.cancel()
		<-s.done
		s.cancel = nil
	}
}

// ProvidedServers is what a provider last reported for one service.
type ProvidedServers struct {
	Endpoints []upstream.Endpoint
	Exact     bool      // a server that is missing has certainly stopped
	Asked     time.Time // when the provider was queried
}

// UpdateProvidedServers gives all pools the servers that providers have reported. lookup returns false to leave a pool unchanged. If a pool has changed, beforePublish is called before the new view is published.
func (t *Topology) UpdateProvidedServers(lookup func(plan.ProvidedService) (ProvidedServers, bool), now time.Time, beforePublish func()) {
	var changes []sourceChange
	for _, p := range t.pools {
		for _, s := range p.sources {
			if s.plan.Provided == nil {
				continue
			}
			servers, ok := lookup(*s.plan.Provided)
			if !ok {
				continue
			}
			if s.exact = servers.Exact; slices.Equal(servers.Endpoints, s.result) {
				continue
			}
			u := discovery.Update{Endpoints: servers.Endpoints, Status: discovery.Status{
				Source: s.plan.Provided.Provider, Outcome: discovery.OK, Asked: servers.Asked, Answered: now,
			}}
			if len(servers.Endpoints) == 0 {
				u.Status.Outcome = discovery.Empty
			}
			changes = append(changes, t.updateSource(p, s, u, now))
		}
	}
	if len(changes) == 0 {
		return
	}
	slices.SortFunc(changes, func(a, b sourceChange) int { return a.key.Compare(b.key) })
	for _, c := range changes {
		t.logSourceChange(c)
	}
	beforePublish()
	t.Publish()
	t.scheduleReview()
}
