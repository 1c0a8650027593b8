package topology

import (
	"context"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// Pool owns the backends of a service, their health checks and their discovery sources. Only the control goroutine
// changes it, except for the atomic flags, which event loops set.
type Pool struct {
	service     plan.ServiceKey
	live        *upstream.Pool
	backends    []*Backend
	sources     []*source   // discovery sources and providers
	next        time.Time   // when update is due although nothing has changed; zero means never
	ejectionDue atomic.Bool // a backend has failed often enough to be ejected
	overdue     atomic.Bool // see probeOverdue

	work     *poolWork                            // shared by all pools
	choosers map[plan.ServiceKey]upstream.Chooser // of all services

	wake       func()
	inPanic    bool   // panic mode has been logged
	panicEnded bool   // panic mode has ended; connections to backends that are down may remain from it
	updates    uint64 // number of calls of update

	peers    *health.Peers // shared by the pool's role checks; nil until the pool has a health check
	standby  *StandbyPool  // nil if the pool may use several servers at a time
	holding  holding
	lastHold *Hold // immutable; &noHold if no command has held the service

	recognition  recognition
	rebalancing  rebalancing
	staleReaders staleReaders
	agents       agents
	failovers    failoverLog
	wantsPrimary bool // the health check requires that role

	inGrace    []*Backend  // backends that are down but keep their sessions; see reviewGrace
	graceTimer *time.Timer // nil unless reviewGrace is scheduled

	outdated     atomic.Bool // a backend that worked has failed a connection since the last discovery result
	refreshed    bool        // a new lookup has been requested since the last result
	lookupWanted atomic.Bool // the election waits for the next lookup, even if it changes nothing
}

// Backend is a backend of a pool with its health check.
type Backend struct {
	service plan.ServiceKey // changes only while it has no checker
	live    *upstream.Backend
	check   *plan.HealthCheck // nil without a health check
	checker *health.Checker   // nil without a health check
	cancel  context.CancelFunc
	done    chan struct{}  // closed when the checker has returned
	status  *health.Status // final status of the previous checker; nil if there is none
	target  probeTarget    // what the checker probes

	inheritedRole string // the predecessor's checkedRole, until the first checker starts
	grace         grace  // applies while it is in Pool.inGrace

	awaitsDNSProbe atomic.Bool // see probeOverdue
	stale          atomic.Bool // idle sessions leave it; see reviewStaleReaders
	failsQueries   bool        // see failingNameServers

	states   stateLog
	balanced time.Time // Status.Since when it last got its share of the long-lived connections

	assignment cluster.ProbeAssignment // as last given to the checker
	decision   *cluster.Decision       // the evaluator's last decision; nil if there is none
	evaluated  bool                    // the cluster decides on health; the checker only reports

	planned     *upstream.Options // of its pool, for connect probes
	connecting  atomic.Bool       // a connect probe is in flight
	connectedAt atomic.Int64      // start of the last successful connect probe, in Unix nanoseconds
}

// waitsForFirstCheck reports whether a new backend gets no connections until its first probe has finished. Datagrams
// cannot be queued that long.
func waitsForFirstCheck(service plan.ServiceKey, c *plan.HealthCheck) bool {
	return c != nil && service.Protocol != plan.UDP
}

func (p *Pool) set(o upstream.Options, backends []*Backend, now time.Time) {
	p.backends = backends
	p.markChanged()
	p.setOptions(o, now)
}

// update publishes the backends and their health to the event loops.
func (p *Pool) update(now time.Time) { p.setOptions(p.Options(), now) }

// setOptions is like update, and also replaces the options.
func (p *Pool) setOptions(o upstream.Options, now time.Time) {
	p.ejectionDue.Store(false)
	backends := make([]*upstream.Backend, len(p.backends))
	for i, b := range p.backends {
		backends[i] = b.live
		p.markAwaited(b)
	}
	rankReplicas(p.backends)
	p.watchReplicas(p.backends, now)
	p.standby.restrict(&o)
	wasPanic := p.live.Stats().Panic
	p.failovers.queued = p.live.Stats().Waiting
	p.next = p.live.Update(o, backends, now)
	p.panicEnded = p.panicEnded || (wasPanic && !p.live.Stats().Panic)
	p.updates++
	for _, b := range p.backends {
		b.states.observe(stateOf(p, b), now)
	}
	p.failovers.observe(p, now)
	if o.Rebalance > 0 || p.rebalancing.moves != nil {
		p.rebalancing.due = now
	}
	p.schedule()
	if p.live.Stats().Panic != p.inPanic {
		p.wake() // to log it
	}
}

// find returns the backend with an address, or nil.
func (p *Pool) find(addr netip.AddrPort) *Backend {
	i := slices.IndexFunc(p.backends, func(b *Backend) bool { return b.live.Addr() == addr })
	if i < 0 {
		return nil
	}
	return p.backends[i]
}

func endpointsOf(backends []*Backend) (endpoints []upstream.Endpoint) {
	for _, b := range backends {
		endpoints = append(endpoints, b.live.Endpoint())
	}
	return endpoints
}

// Service returns the key of the pool's service.
func (p *Pool) Service() plan.ServiceKey { return p.service }

// Live returns the pool that event loops select backends from.
func (p *Pool) Live() *upstream.Pool { return p.live }

// Options returns the options of the live pool.
func (p *Pool) Options() upstream.Options { return p.live.Options() }

// Backends returns the backends. The caller must not modify the slice.
func (p *Pool) Backends() []*Backend { return p.backends }

// Updates returns a number that changes whenever the live pool is updated, for example with a backend's health.
func (p *Pool) Updates() uint64 { return p.updates }

// Live returns the backend that event loops use.
func (b *Backend) Live() *upstream.Backend { return b.live }

// Check returns the settings of the health check, or nil if the backend has none.
func (b *Backend) Check() *plan.HealthCheck { return b.check }

// Checker returns the running health check, or nil.
func (b *Backend) Checker() *health.Checker { return b.checker }

// Decision returns the cluster's last decision about the backend's health.
func (b *Backend) Decision() cluster.Decision { return valueOf(b.decision) }

// valueOf returns *p, or the zero value if p is nil.
func valueOf[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

// ProbedHere reports whether this node probes the backend regularly, instead of leaving that to other nodes.
func (b *Backend) ProbedHere() bool { return b.assignment.On || !b.evaluated }

// LastConnect returns when a probe last connected to a backend without a health check.
func (b *Backend) LastConnect() time.Time { return time.Unix(0, b.connectedAt.Load()) }

// FindByName returns the backend whose address is text, as users write it, or nil.
func (p *Pool) FindByName(text string) *Backend {
	for _, b := range p.backends {
		if upstream.Show(b.live.Addr()) == text {
			return b
		}
	}
	if addr, err := netip.ParseAddrPort(text); err == nil {
		return p.find(netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port()))
	}
	return nil
}
