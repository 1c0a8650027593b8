package server

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/acme"
	"github.com/weirlb/weir/internal/http3"
	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/upstream"
)

// topology owns everything that runs because of the current plan: event loops, entrypoints, routing, services, pools and their
// backends. Only Server.Run's goroutine writes it; event loops read the immutable values that it gives them.
type topology struct {
	engine         *l4.Server
	accessLog      *accesslog.Writer
	tracer         tracer
	log            *slog.Logger
	probeCallbacks probeCallbacks
	sessions       *health.Sessions // of role checks
	primaries      *primaries       // that role checks have elected
	wake           func()           // called when a pool has failed connections to handle; must not block
	onSourceUpdate func(context.Context, *source, discovery.Update)
	setLog         func(logPlan)
	setAdminAccess func(*plan)
	provided       func(providedPlan) []upstream.Endpoint // the servers of a service that its provider has found last

	plan         *plan // from which the rest was made
	certificates atomic.Pointer[certificates]
	selfSigned   *tls.Certificate // created when first needed
	tlsConfigs   map[string]*tls.Config
	ticketKeys   []ticketKey // newest first, at least one
	middlewares  map[string]l4.Middleware
	limits       *limit.Cluster // of middlewares that count on all nodes
	pools        map[string]*pool
	services     map[string]*l4.Service
	udpServices  map[string]*l4.UDPService   // by udpKey
	choosers     map[string]upstream.Chooser // how each service selects a backend
	http         httpTopology
	entrypoints  map[string]*entrypoint
	http3        http3Listeners
	stoppedHTTP3 []*http3.Listener // which may still serve their last requests
	resetKey     [32]byte          // with which HTTP/3 clients learn that their connection is forgotten
	kernel       kernelForwarding
	draining     []*draining
	timedDrains  map[string]*timedDrain // by pool
	trialEnd     time.Time              // of the configuration in force; zero or past = it is not on trial

	configured      []*tls.Certificate // of the files; the first is the default
	ordered         *acme.Manager      // further ones, which weir gets itself
	orderedExpiries []admin.CertificateExpiry
	otherTicketKeys []ticketKey // of the other nodes of the cluster, newest first

	resolvers  map[string]*discovery.Resolver
	files      *discovery.Watcher // shared by all file sources; nil = each has its own
	retained   map[upstream.Key]retainedHealth
	orders     *cluster.OperatorOrders // drains and weights
	heldBefore []heldState             // services that the process held which this one replaces
	passed     passedAddrs             // of the process that this one replaces; nil = none
}

func newTopology(engine *l4.Server, web httpTopology, accessLog *accesslog.Writer, log *slog.Logger) *topology {
	t := &topology{
		engine: engine, http: web, accessLog: accessLog, log: log,
		probeCallbacks: probeCallbacks{onTransition: func(context.Context, health.Transition) {}},
		sessions:       new(health.Sessions),
		primaries:      newPrimaries(),
		wake:           func() {},
		onSourceUpdate: func(context.Context, *source, discovery.Update) {},
		setLog:         func(logPlan) {},
		setAdminAccess: func(*plan) {},
		provided:       func(providedPlan) []upstream.Endpoint { return nil },
		plan:           &plan{},
		ordered:        new(acme.Manager),
		tlsConfigs:     make(map[string]*tls.Config),
		middlewares:    make(map[string]l4.Middleware),
		limits:         limit.NewCluster(cluster.MaxDatagram),
		pools:          make(map[string]*pool),
		services:       make(map[string]*l4.Service),
		udpServices:    make(map[string]*l4.UDPService),
		choosers:       make(map[string]upstream.Chooser),
		entrypoints:    make(map[string]*entrypoint),
		http3:          make(http3Listeners),
		timedDrains:    make(map[string]*timedDrain),

		resolvers: make(map[string]*discovery.Resolver),
		retained:  make(map[upstream.Key]retainedHealth),
		orders:    cluster.NewOperatorOrders("", nil),
	}
	t.certificates.Store(newCertificates(nil))
	t.rotateTicketKeys(time.Now())
	_, _ = rand.Read(t.resetKey[:]) // it never returns an error
	return t
}

// apply changes the topology to what the plan asks for. On error the topology is unchanged.
func (t *topology) apply(to *plan, now time.Time) ([]step, error) {
	steps := diff(t.plan, to)
	if err := newApplier(t, to, steps, now).run(steps); err != nil {
		return nil, err
	}
	known, missing := t.plan.warnings, t.plan.missing
	to.keepKernelFlows(t.plan)
	t.plan = to
	t.updateHTTP3()
	t.updateQUICServers()
	for _, text := range to.warnings {
		if !slices.Contains(known, text) {
			t.log.Warn(text)
		}
	}
	for _, m := range to.missing {
		if m.Provider == "" && !slices.Contains(missing, m) {
			t.log.Error("the configuration has a problem; requests that need this part fail", "error", m.Problem)
		}
	}
	return steps, nil
}

// findBackend returns a backend in use and its pool, nil if it has been removed.
func (t *topology) findBackend(b *upstream.Backend) (*pool, *poolBackend) {
	p := t.pools[b.Key().Service]
	if p == nil {
		return nil, nil
	}
	if m := p.find(b.Addr()); m != nil && m.live == b {
		return p, m
	}
	return nil, nil
}

// closeBackend closes all connections and flows to a backend.
func (t *topology) closeBackend(b *upstream.Backend, reason accesslog.Reason) {
	t.endKernelFlows(b, reason)
	switch _, protocol := cutKey(b.Key().Service); protocol {
	case "http":
		t.http.server.CloseBackend(b, reason)
	case "udp":
		t.engine.CloseBackendFlows(b)
	default:
		t.engine.CloseBackend(b, reason)
	}
}

// close stops discovery, health checks and accepting. Open connections stay until the engine is closed.
func (t *topology) close() {
	for _, p := range t.pools {
		p.stopSources()
		p.stopChecks()
	}
	for _, e := range t.entrypoints {
		e.close()
	}
}
