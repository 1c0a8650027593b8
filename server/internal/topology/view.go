package topology

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/telemetry/span"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/system"
	"github.com/weirlb/weir/upstream"
)

// View is what other goroutines see of the topology. It is immutable and is replaced after each change, but the
// counters of its objects keep counting.
type View struct {
	Plan              *plan.Plan
	RouterEntrypoints *plan.RouterEntrypoints // derived from Plan
	Expiries          []admin.CertificateExpiry
	ACMEExpiries      []admin.CertificateExpiry // of the ACME certificates
	Config            ConfigState
	Limits            system.Limits
	Engine            *l4.Server
	AccessLog         *accesslog.Writer
	Spans             *span.Queue
	Entrypoints       map[string]*Entrypoint
	Services          map[plan.ServiceKey]*l4.Service
	UDPServices       map[plan.ServiceKey]*l4.UDPService
	Pools             map[plan.ServiceKey]*PoolView
	Backends          []BackendView
	Sources           []*SourceView
	HTTP              HTTPView
	HTTP3             HTTP3View
}

// PoolView is a pool with its last hold command.
type PoolView struct {
	*upstream.Pool
	hold *Hold
}

// PoolStats holds the counters of a pool, and its hold.
type PoolStats struct {
	upstream.PoolStats
	Hold *Hold // nil unless an operator holds the service now
}

// Stats returns the current state of the pool.
func (p *PoolView) Stats() PoolStats {
	stats := PoolStats{PoolStats: p.Pool.Stats()}
	if p.Held() && !p.hold.Until.IsZero() {
		stats.Hold = p.hold
	}
	return stats
}

// BackendView is a backend with its health check.
type BackendView struct {
	Service plan.ServiceKey
	Backend *upstream.Backend
	Checker *health.Checker // nil without a health check
	Removed bool            // it is no longer in its pool, but still has connections
}

// ConfigState describes the active configuration. It is part of the view so that readers see it together with the
// objects that were built from it.
type ConfigState struct {
	Generation uint64
	Hash       string
	Reloads    admin.Reloads
	Hidden     admin.ConfigView // the configuration without secrets; nil during startup
}

// viewPublisher holds the current view and the input for the next one.
type viewPublisher struct {
	current     atomic.Pointer[View]
	config      ConfigState
	publishedAt time.Time
	http        HTTPView          // changes only when a plan is applied
	removed     []plan.ServiceKey // the pools that were removed since the last view
}

// View returns the current view. Its Engine is nil until the first configuration is active. It is safe on any
// goroutine.
func (t *Topology) View() *View { return t.views.current.Load() }

// SetConfigState sets what the following views say about the configuration.
func (t *Topology) SetConfigState(c ConfigState) { t.views.config = c }

// Publish replaces the view.
func (t *Topology) Publish() {
	v := &View{
		Plan: t.plan, Config: t.views.config, Limits: t.options.Limits,
		Engine: t.engine, AccessLog: t.accessLog, Spans: t.tracer.queue,
		Entrypoints: make(map[string]*Entrypoint),
		Services:    maps.Clone(t.services),
		UDPServices: maps.Clone(t.udpServices),
		Pools:       t.poolViews(),
		HTTP:        t.views.http,
		HTTP3:       t.http3.view(),

		ACMEExpiries: t.tls.acmeExpiries,
	}
	last := t.View()
	switch scope, patched := t.plan.PatchScope(last.Plan); {
	case last.Plan == t.plan:
		v.RouterEntrypoints, v.Expiries = last.RouterEntrypoints, last.Expiries
	case patched:
		v.RouterEntrypoints, v.Expiries = last.RouterEntrypoints.Replace(t.plan, scope.Routers), last.Expiries
	default:
		v.RouterEntrypoints, v.Expiries = plan.NewRouterEntrypoints(t.plan), plan.CertificateExpiries(t.plan)
	}
	for name, e := range t.entrypoints {
		v.Entrypoints[name] = new(*e)
	}
	const room = 16 // for what is new
	v.Backends = make([]BackendView, 0, max(len(last.Backends), len(t.sorted))+room)
	v.Sources = make([]*SourceView, 0, len(last.Sources)+room)
	for _, p := range t.sorted {
		for _, b := range p.backends {
			v.Backends = append(v.Backends, BackendView{p.service, b.live, b.checker, false})
		}
		for _, s := range p.sources {
			v.Sources = append(v.Sources, s.view(p.service))
		}
	}
	for _, item := range t.drains.draining {
		if b := item.backend; b != nil {
			v.Backends = append(v.Backends, BackendView{b.service, b.live, nil, true})
		}
	}
	t.views.current.Store(v)
	t.views.publishedAt = time.Now()
}

// poolViews returns the pools for the next view. It shares the map with the last view unless it has changed.
func (t *Topology) poolViews() map[plan.ServiceKey]*PoolView {
	all := t.View().Pools
	own := sync.OnceFunc(func() {
		if all = maps.Clone(all); all == nil {
			all = make(map[plan.ServiceKey]*PoolView, len(t.sorted))
		}
	})
	for _, key := range t.views.removed {
		own()
		delete(all, key)
	}
	t.views.removed = nil
	for _, p := range t.sorted {
		if p.view == nil || p.view.hold != p.lastHold {
			own()
			p.view = &PoolView{p.live, p.lastHold}
			all[p.service] = p.view
		}
	}
	return all
}

// view returns the source for the next view. An unchanged source keeps its SourceView.
func (s *source) view(pool plan.ServiceKey) *SourceView {
	found, last := s.endpoints(), s.shown
	same := last != nil && len(found) == len(last.Endpoints) && (len(found) == 0 || &found[0] == &last.Endpoints[0])
	if same && last.Status == s.status && last.Kept == len(s.kept) {
		return last
	}
	s.shown = &SourceView{
		Key: pool, Name: s.plan.Name(), Resolver: s.plan.Resolver, Status: s.status, Endpoints: found,
		Kept: len(s.kept), Provided: s.plan.Provided != nil,
	}
	if same {
		s.shown.Addrs = last.Addrs
	} else {
		s.shown.Addrs = sync.OnceValue(func() map[netip.AddrPort]bool { return plan.AddrSet(found) })
	}
	return s.shown
}

// SourceView is a discovery source in a view.
type SourceView struct {
	Key       plan.ServiceKey // identifies the pool
	Name      string
	Resolver  string
	Status    discovery.Status
	Endpoints []upstream.Endpoint            // must not be modified
	Kept      int                            // how many of Found the last result omits
	Provided  bool                           // the source is a provider
	Addrs     func() map[netip.AddrPort]bool // returns the addresses in Found
}

// ChildBackends returns the backends below a child of a service, or nil if the service no longer has that child.
func (v *View) ChildBackends(parent plan.ServiceKey, child string) (all []BackendView) {
	key := parent.Protocol.Key(child)
	if !slices.Contains(v.Plan.ChildKeys(parent), key) {
		return nil
	}
	below := v.Plan.Reachable(key)
	for _, b := range v.Backends {
		if v.Pools[b.Service] != nil && below[b.Service] {
			all = append(all, b)
		}
	}
	return all
}

// SyncCounters updates the byte counters of open connections.
func (v *View) SyncCounters() {
	v.Engine.Sync()
	for _, l := range v.HTTP3.Listeners {
		l.Sync()
	}
}

// HTTPView is the HTTP part of a view.
type HTTPView struct {
	Server      *exchange.Server
	Entrypoints map[string]*exchange.Entrypoint
	Routers     map[string]*exchange.Counters
	Services    map[string]*exchange.Service

	Compressions map[string]*exchange.Compression // by middleware
}

func (h *httpTopology) view() HTTPView {
	v := HTTPView{
		Server: h.server, Entrypoints: maps.Clone(h.entrypoints), Routers: maps.Clone(h.routers),
		Services: maps.Clone(h.services), Compressions: make(map[string]*exchange.Compression),
	}
	for name, m := range h.middlewares {
		if m.Compression != nil {
			v.Compressions[name] = m.Compression
		}
	}
	return v
}
