package topology

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// Pool owns the backends of a service, their health checks and their discovery sources. Only the control goroutine changes it, except for the atomic flags, which event loops set.
type Pool struct {
	service     plan.ServiceKey
	live        *upstream.Pool
	options     upstream.Options
	backends    []*Backend
	sources     []*source   // discovery sources and providers
	next        time.Time   // when update is due although nothing has changed; zero means never
	ejectionDue atomic.Bool // a backend has failed often enough to be ejected

	wake          func()
	inPanic       bool        // panic mode has been logged
	panicEnded    bool        // panic mode has ended; connections to backends that are down may remain from it
	updates       uint64      // number of calls of update
	revision      uint64      // changes with the options, the backends and their checkers
	connectFailed atomic.Bool // a connection failed to a backend that worked before

	roles    health.RoleCheck // shared by the pool's role checks
	holding  holding
	lastHold Hold

	rebalancing rebalancing

	inGrace    []*Backend  // backends that are down but keep their sessions; see reviewGrace
	graceTimer *time.Timer // nil unless reviewGrace is scheduled

	outdated  atomic.Bool // like connectFailed, but cleared by each discovery result
	refreshed bool        // a new lookup has been requested since the last result
}

// Backend is a backend of a pool with its health check.
type Backend struct {
	service plan.ServiceKey // never changes, so checkers may read it
	live    *upstream.Backend
	check   *plan.HealthCheck // nil without a health check
	checker *health.Checker   // nil without a health check
	cancel  context.CancelFunc
	done    chan struct{} // closed when the checker has returned
	status  health.Status // final status of the previous checker
	host    string        // host name that the checker uses; empty means the address
	port    uint16        // Endpoint.CheckPort that the checker uses

	inheritedRole string    // the predecessor's checkedRole, until the first checker starts
	graceEnd      time.Time // deadline for its sessions while it is in Pool.inGrace

	balanced time.Time // Status.Since when it last got its share of the long-lived connections

	assignment cluster.ProbeAssignment // as last given to the checker
	decision   cluster.Decision        // the evaluator's last decision
	evaluated  bool                    // the cluster decides on health; the checker only reports

	connecting  atomic.Bool  // a connect probe is in flight
	connectedAt atomic.Int64 // start of the last successful connect probe, in Unix nanoseconds
}

// newPool returns a pool without backends. Event loops call wake when connections fail, so it must not block.
func newPool(service plan.ServiceKey, wake func()) *Pool {
	p := &Pool{service: service, wake: wake}
	p.live = upstream.NewPool(service.String(), func(*upstream.Backend) {
		p.ejectionDue.Store(true)
		wake()
	})
	p.live.OnHold(func() {
		if !p.holding.begun.Swap(true) {
			wake()
		}
	})
	return p
}

// onFirstFailure has wake also called when a connection fails after others to the same backend have succeeded: each time in a
// cluster, otherwise once after each discovery result. Call it before the pool is used.
func (p *Pool) onFirstFailure(wake func(), clustered bool) {
	p.live.OnFirstFailure(func(*upstream.Backend) {
		p.connectFailed.Store(true)
		if first := !p.outdated.Swap(true); first || clustered {
			wake()
		}
	})
}

// upstreamOptions returns the options of the live pool.
func upstreamOptions(p *plan.Pool, service plan.ServiceKey) upstream.Options {
	o := p.Options
	o.Probed = waitsForFirstCheck(service, p.Check)
	if p.TLS != nil {
		o.TLS = plan.NewClientTLS(p.TLS)
		o.TLS.NextProtos = nil
		if o.MySQL {
			o.PasswordKey = passwordKey()
		}
	}
	return o
}

// passwordKey returns the key with which MySQL clients encrypt passwords if they do not use TLS.
var passwordKey = sync.OnceValue(func() *rsa.PrivateKey {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		panic(err) // not reached: the size is valid
	}
	return key
})

// waitsForFirstCheck reports whether a new backend gets no connections until its first probe has finished. Datagrams cannot be queued that long.
func waitsForFirstCheck(service plan.ServiceKey, c *plan.HealthCheck) bool {
	return c != nil && service.Protocol != plan.UDP
}

func (p *Pool) set(o upstream.Options, backends []*Backend, now time.Time) {
	p.options, p.backends = o, backends
	p.revision++
	p.update(now)
}

// update publishes the options, the backends and their health to the event loops.
func (p *Pool) update(now time.Time) {
	p.ejectionDue.Store(false)
	backends := make([]*upstream.Backend, len(p.backends))
	for i, m := range p.backends {
		backends[i] = m.live
	}
	ignored := p.live.Stats().Panic
	p.next = p.live.Update(p.options, backends, now)
	p.panicEnded = p.panicEnded || ignored && !p.live.Stats().Panic
	p.updates++
	if p.options.Rebalance > 0 || p.rebalancing.moves != nil {
		p.rebalancing.due = now
	}
	if p.live.Stats().Panic != p.inPanic {
		p.wake() // to log it
	}
}

// find returns the backend with an address, or nil.
func (p *Pool) find(addr netip.AddrPort) *Backend {
	i := slices.IndexFunc(p.backends, func(m *Backend) bool { return m.live.Addr() == addr })
	if i < 0 {
		return nil
	}
	return p.backends[i]
}

// fill sets the options and backends of a pool, with the operators' overrides. Existing backends are reused. It returns the draining backends that it reclaimed, and the backends that the pool no longer has.
func (t *Topology) fill(p *Pool, want *plan.Pool, endpoints []upstream.Endpoint, now time.Time) (
	reclaimed []*draining, removed []*Backend) {
	known := make(map[netip.AddrPort]*Backend, len(p.backends))
	for _, m := range p.backends {
		known[m.live.Addr()] = m
	}
	var members []*Backend
	renamed := false
	for _, e := range t.overriddenEndpoints(p, endpoints) {
		order := t.overrides.Order(p.live.Service(), e.Addr)
		m := known[e.Addr]
		delete(known, e.Addr)
		if m == nil {
			if back := t.drains.reclaim(p.service, e.Addr); back != nil {
				m = back.backend
				reclaimed = append(reclaimed, back)
			} else {
				m = t.newBackend(p.service, e, now)
			}
		}
		if old := m.live.Endpoint(); old != e {
			m.live.SetEndpoint(e)
			renamed = renamed || old.Host != e.Host
		}
		if m.live.Draining() != order.Drained {
			m.live.SetDraining(order.Drained, now)
		}
		members = append(members, m)
	}
	for _, m := range p.backends {
		if known[m.live.Addr()] == m {
			removed = append(removed, m)
		}
	}
	o := upstreamOptions(want, p.service)
	o.HeldUntil = p.lastHold.Until
	p.set(o, members, now)
	if renamed {
		t.reconnectRenamed(p.service, now)
	}
	return reclaimed, removed
}

func endpointsOf(members []*Backend) []upstream.Endpoint {
	var endpoints []upstream.Endpoint
	for _, m := range members {
		endpoints = append(endpoints, m.live.Endpoint())
	}
	return endpoints
}

// Service returns the key of the pool's service.
func (p *Pool) Service() plan.ServiceKey { return p.service }

// Live returns the pool that event loops select backends from.
func (p *Pool) Live() *upstream.Pool { return p.live }

// Options returns the options of the live pool.
func (p *Pool) Options() upstream.Options { return p.options }

// Backends returns the backends. The caller must not modify the slice.
func (p *Pool) Backends() []*Backend { return p.backends }

// Revision returns a number that changes with the options, the backends and their checkers.
func (p *Pool) Revision() uint64 { return p.revision }

// Updates returns a number that changes whenever the live pool is updated, for example with a backend's health.
func (p *Pool) Updates() uint64 { return p.updates }

// TakeConnectFailure reports whether, since the last call, a connection has failed to a backend that worked before.
func (p *Pool) TakeConnectFailure() bool { return p.connectFailed.Swap(false) }

// Live returns the backend that event loops use.
func (m *Backend) Live() *upstream.Backend { return m.live }

// Check returns the settings of the health check, or nil if the backend has none.
func (m *Backend) Check() *plan.HealthCheck { return m.check }

// Checker returns the running health check, or nil.
func (m *Backend) Checker() *health.Checker { return m.checker }

// Decision returns the cluster's last decision about the backend's health.
func (m *Backend) Decision() cluster.Decision { return m.decision }

// ProbedHere reports whether this node probes the backend regularly, instead of leaving that to other nodes.
func (m *Backend) ProbedHere() bool { return m.assignment.On || !m.evaluated }

// LastConnect returns when a probe last connected to a backend without a health check.
func (m *Backend) LastConnect() time.Time { return time.Unix(0, m.connectedAt.Load()) }

// FindByName returns the backend whose address is text, as users write it, or nil.
func (p *Pool) FindByName(text string) *Backend {
	for _, m := range p.backends {
		if upstream.Show(m.live.Addr()) == text {
			return m
		}
	}
	if addr, err := netip.ParseAddrPort(text); err == nil {
		return p.find(netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port()))
	}
	return nil
}
