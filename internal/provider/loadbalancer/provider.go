// Package loadbalancer implements Kubernetes Services of type LoadBalancer.
//
// A Service's status is the only record of its addresses. The process that holds a lease allocates addresses and writes
// the statuses (allocator.go, writer.go). Every process translates the statuses, and nothing else, into the addresses to
// announce (translate.go). For Services in proxy mode, it also emits entrypoints, routers and services (proxy.go).
// A condition and Events report which nodes announce the addresses (reporter.go).
package loadbalancer

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/kubernetes"
)

// Options are the settings of the provider.
type Options struct {
	Pools              []*Pool // in order of preference
	Class              string
	DefaultClass       bool   // also serve the Services without a class
	Node               string // the Node that this process runs on; empty outside the cluster
	Self               string // this node's name in weir's cluster
	IgnoreExcludeLabel bool
	NodePorts          bool // proxy to node ports instead of pods
	PasswordDirectory  string
	MaxLayer2, MaxBGP  int // limits on the number of addresses
	MaxAffinity        int // limit on the Services with session affinity in proxy mode

	// Usable returns why weir cannot listen on an address.
	Usable func(a netip.AddrPort, udp bool) error
	// Translated is called after the calls of Usable for one snapshot. repeat requests another snapshot.
	Translated func(repeat func())
	// Problems returns the current refusals, including the emitted objects that weir has rejected.
	Problems func() []provider.Refusal
	// Retired reports whether this process must leave the statuses to others, because it is ending.
	Retired func() bool
	// Observed receives each view before its objects are emitted, and nil when the provider ends.
	Observed func(*View)
	// Announcements returns the state of each active address, or nil if that is unknown.
	Announcements func() map[netip.Addr]Announcement
	// RetainNodes regularly receives the names of all Nodes, if this process runs on one of them.
	RetainNodes func(names map[string]bool)
}

// recheckInterval is how often Services with problems are evaluated again, because reservations expire.
const recheckInterval = 2 * time.Second

// Run emits the objects for the cluster's Services and maintains their statuses, until ctx ends.
func Run(ctx context.Context, client *kubernetes.Client, o *Options,
	emit func([]provider.Item, []provider.Refusal, error)) {
	w := newWriter(client, o)
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // ends the writer after a panic
	running.Go(panics.Guard(ctx, func() { w.run(ctx) }))
	r := &reporter{client: client, options: o, leads: &w.leads}
	running.Go(panics.Guard(ctx, func() { r.run(ctx) }))
	defer o.Observed(nil)

	var recheckAt time.Time
	client.Watch(ctx, []*kubernetes.Kind{serviceKind, sliceKind, nodeKind}, nil, func(s *kubernetes.Snapshot) {
		if !s.Complete {
			if s.Err != nil {
				emit(nil, nil, s.Err)
			}
			return
		}
		c, now := clusterOf(s), time.Now()
		assignments := allocate(o, c.services, c.nodes, w.reservations.current(now))
		w.reservations.observe(c.services, now)
		view := &View{options: o, cluster: c, assignments: assignments, current: s.Err == nil}
		r.view.Store(view)
		o.Observed(view)
		items, refused := translate(o, c, assignments)
		o.Translated(s.Repeat)
		if err := w.lastError(); err != nil && s.Err == nil {
			refused = append(refused, provider.Refusal{Path: "status", From: "the API server", Reason: err.Error()})
		}
		emit(items, refused, s.Err)
		outdated := len(statusUpdates(o, c.services, assignments, now)) > 0
		w.notify(c, outdated)
		if (outdated || len(refused) > 0) && !now.Before(recheckAt) {
			recheckAt = now.Add(recheckInterval)
			time.AfterFunc(recheckInterval, s.Repeat)
		}
	})
}
