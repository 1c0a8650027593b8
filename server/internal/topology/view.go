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
	"github.com/weirlb/weir/internal/provider/sorted"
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
	RouterEntrypoints *plan.RouterEntrypoints          // derived from Plan
	Expiries          func() []admin.CertificateExpiry // of all certificates; do not modify the result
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

	pool *upstream.Pool // nil if Removed
}

// IsStandby reports whether the backend's service uses one server at a time, and that is another server.
func (b BackendView) IsStandby() bool { return b.pool != nil && b.pool.IsStandby(b.Backend) }

// Check returns the status of the health check, which is zero without a check.
func (b BackendView) Check() health.Status {
	if b.Checker == nil {
		return health.Status{}
	}
	return b.Checker.Status()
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

	// These change only when a plan is applied.
	http        HTTPView
	services    map[plan.ServiceKey]*l4.Service
	udpServices map[plan.ServiceKey]*l4.UDPService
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
		Services:    t.views.services,
		UDPServices: t.views.udpServices,
		HTTP:        t.views.http,
		HTTP3:       t.http3.view(),
		Expiries:    t.tls.expiries,
	}
	last := t.View()
	switch scope, patched := t.plan.PatchScope(last.Plan); {
	case last.Plan == t.plan:
		v.RouterEntrypoints = last.RouterEntrypoints
	case patched:
		v.RouterEntrypoints = last.RouterEntrypoints.Replace(t.plan, scope)
	default:
		v.RouterEntrypoints = plan.NewRouterEntrypoints(t.plan)
	}
	for name, e := range t.entrypoints {
		v.Entrypoints[name] = new(*e)
	}
	changed := t.work.takeUnpublished()
	v.Pools, v.Sources = t.poolViews(last.Pools, changed), t.sourceViews(last.Sources, changed)
	v.Backends = t.backendViews(last.Backends, changed)
	t.views.current.Store(v)
	t.views.publishedAt = time.Now()
}

// poolViews updates the pools of the last view. It copies the map only if the map changes.
func (t *Topology) poolViews(all map[plan.ServiceKey]*PoolView,
	changed []plan.ServiceKey) map[plan.ServiceKey]*PoolView {
	own := sync.OnceFunc(func() {
		if all = maps.Clone(all); all == nil {
			all = make(map[plan.ServiceKey]*PoolView, len(changed))
		}
	})
	for _, key := range changed {
		switch p, last := t.pools[key], all[key]; {
		case p == nil && last != nil:
			own()
			delete(all, key)
		case p != nil && (last == nil || *last != PoolView{p.live, p.lastHold}):
			own()
			all[key] = &PoolView{p.live, p.lastHold}
		}
	}
	return all
}

// backendViews updates the backends of the last view. They are sorted by service, and the removed backends come last.
func (t *Topology) backendViews(last []BackendView, changed []plan.ServiceKey) []BackendView {
	var removed, added []BackendView
	for _, key := range changed {
		if len(last) > 0 {
			removed = append(removed, BackendView{Service: key})
		}
		if p := t.pools[key]; p != nil {
			for _, b := range p.backends {
				added = append(added, BackendView{key, b.live, b.checker, false, p.live})
			}
		}
	}
	if n := len(last); n > 0 && last[n-1].Removed {
		removed = append(removed, last[n-1])
	}
	for _, item := range t.drains.draining {
		if b := item.backend; b != nil {
			added = append(added, BackendView{b.service, b.live, nil, true, nil})
		}
	}
	return sorted.Patch(last, removed, added, func(a, b BackendView) int {
		switch {
		case a.Removed && b.Removed:
			return 0
		case a.Removed:
			return 1
		case b.Removed:
			return -1
		}
		return a.Service.Compare(b.Service)
	})
}

// sourceViews updates the sources of the last view, which are sorted by service.
func (t *Topology) sourceViews(last []*SourceView, changed []plan.ServiceKey) []*SourceView {
	var removed, added []*SourceView
	for _, key := range changed {
		if len(last) > 0 {
			removed = append(removed, &SourceView{Key: key})
		}
		if p := t.pools[key]; p != nil {
			for _, s := range p.sources {
				added = append(added, s.view(key))
			}
		}
	}
	return sorted.Patch(last, removed, added, func(a, b *SourceView) int { return a.Key.Compare(b.Key) })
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
		Kept: len(s.kept), Provided: s.plan.Provided != nil, dnsQuery: s.plan.DNSQuery(),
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
	dnsQuery  string                         // empty unless the source uses DNS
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

// copyForViews copies what some steps have changed, so that views can share it until the next change.
func (t *Topology) copyForViews(steps []plan.Step) {
	ran := func(kinds ...plan.StepKind) bool {
		return slices.ContainsFunc(steps, func(s plan.Step) bool { return slices.Contains(kinds, s.Kind) })
	}
	v := &t.views
	v.http.Entrypoints = maps.Clone(t.http.entrypoints)
	if ran(plan.StoreCertificates, plan.SetAdminAccess) {
		t.tls.updateExpiries()
	}
	if ran(plan.MakeService, plan.DropService) {
		v.services, v.udpServices = maps.Clone(t.services), maps.Clone(t.udpServices)
	}
	if ran(plan.MakeHTTPRouter, plan.DropHTTPRouter) {
		v.http.Routers = maps.Clone(t.http.routers)
	}
	if ran(plan.MakeHTTPService, plan.DropHTTPService) {
		v.http.Services = maps.Clone(t.http.services)
	}
	if ran(plan.MakeHTTPMiddleware, plan.DropHTTPMiddleware) {
		v.http.Compressions = make(map[string]*exchange.Compression)
		for name, m := range t.http.middlewares {
			if m.Compression != nil {
				v.http.Compressions[name] = m.Compression
			}
		}
	}
}
