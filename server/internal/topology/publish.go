package topology

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/provider/sorted"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/server/internal/plan"
)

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
		Expiries:    t.tls.Expiries(),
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
	for _, item := range t.drains.draining {
		if e := item.entrypoint; e != nil && e.udp != nil {
			v.DrainingUDP = append(v.DrainingUDP, e.addrs...)
		}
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
		case p != nil && (last == nil || *last != PoolView{p.live, p.lastHold, &p.failovers}):
			own()
			all[key] = &PoolView{p.live, p.lastHold, &p.failovers}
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
				added = append(added, BackendView{key, b.live, b.checker, false, p.live, &b.states, &b.stale})
			}
		}
	}
	if n := len(last); n > 0 && last[n-1].Removed {
		removed = append(removed, last[n-1])
	}
	for _, item := range t.drains.draining {
		if b := item.backend; b != nil {
			added = append(added, BackendView{b.service, b.live, b.checker, true, nil, &b.states, &b.stale})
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

// copyForViews copies what some steps have changed, so that views can share it until the next change.
func (t *Topology) copyForViews(steps []plan.Step) {
	ran := func(kinds ...plan.StepKind) bool {
		return slices.ContainsFunc(steps, func(s plan.Step) bool { return slices.Contains(kinds, s.Kind) })
	}
	v := &t.views
	v.http.Entrypoints = maps.Clone(t.http.entrypoints)
	if ran(plan.StoreCertificates, plan.SetAdminAccess) {
		t.tls.UpdateExpiries()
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
