package server

import (
	"maps"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/telemetry/span"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/upstream"
)

// view is what other goroutines than Run's see of the server. It is immutable and replaced as a whole after each change. The
// counters of the objects in it go on.
type view struct {
	plan              *plan
	routerEntrypoints *routerEntrypoints // of plan
	expiries          []admin.CertificateExpiry
	orderedExpiries   []admin.CertificateExpiry // of certificates that weir gets itself
	notReady          []string
	generation        uint64
	hash              string
	reloads           admin.Reloads
	maxConnections    int
	maxUpstreamConns  int
	maxFlows          int
	engine            *l4.Server
	accessLog         *accesslog.Writer
	spans             *span.Queue
	entrypoints       map[string]entrypoint
	services          map[string]*l4.Service
	udpServices       map[string]*l4.UDPService
	pools             map[string]*upstream.Pool
	backends          []backendView
	sources           []sourceView
	http              httpView
	http3             http3View
	cluster           *clusterNode // other goroutines may only use plan and node; nil = no cluster
	config            func() ([]byte, error)
}

// backendView is a backend with its health check.
type backendView struct {
	backend *upstream.Backend
	checker *health.Checker // nil = not checked
}

// publish replaces the view.
func (s *Server) publish() {
	r := &s.reload
	v := &view{
		plan:             s.plan,
		generation:       r.generation,
		hash:             r.hash,
		reloads:          admin.Reloads{Succeeded: r.succeeded, Failed: r.failed, Last: r.last, IgnoredFiles: s.history.ignoredText()},
		maxConnections:   s.maxConnections,
		maxUpstreamConns: s.maxUpstreamConns,
		maxFlows:         s.maxFlows,
		engine:           s.engine,
		accessLog:        s.accessLog,
		spans:            s.tracer.queue,
		entrypoints:      make(map[string]entrypoint),
		services:         make(map[string]*l4.Service),
		udpServices:      make(map[string]*l4.UDPService),
		pools:            make(map[string]*upstream.Pool),
		http:             s.http.view(),
		http3:            s.http3View(),
		cluster:          s.cluster,
		config:           r.current.DumpHidden,
		orderedExpiries:  s.orderedExpiries,
	}
	if last := s.view.Load(); last.plan == s.plan {
		v.routerEntrypoints, v.expiries = last.routerEntrypoints, last.expiries
	} else {
		v.routerEntrypoints, v.expiries = routerEntrypointsOf(s.plan), expiriesOf(s.plan)
	}
	switch {
	case s.stop.begun:
		v.notReady = []string{notReadyStopping}
	case !s.isReady:
		v.notReady = s.notReadyReasons()
	}
	for name, e := range s.entrypoints {
		v.entrypoints[name] = *e
	}
	maps.Copy(v.services, s.services)
	maps.Copy(v.udpServices, s.udpServices)
	for _, name := range sortedKeys(s.pools) {
		p := s.pools[name]
		v.pools[name] = p.live
		for _, m := range p.backends {
			v.backends = append(v.backends, backendView{m.live, m.checker})
		}
	}
	v.sources = s.sourceViews()
	for _, l := range s.draining {
		if l.backend != nil {
			v.backends = append(v.backends, backendView{l.backend.live, nil})
		}
	}
	s.view.Store(v)
	s.publishedAt = time.Now()
	s.useAddresses()
}
