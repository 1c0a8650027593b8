package server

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
	"github.com/weirlb/weir/upstream"
)

// pool owns the backends of a service, their health checks and their discovery sources. Only Server.Run's goroutine writes it,
// except for the atomic flags, which event loops set. live is the snapshot that event loops select backends from.
type pool struct {
	live        *upstream.Pool
	options     upstream.Options
	backends    []*poolBackend
	sources     []*source   // discovery of further backends
	next        time.Time   // when update is due although nothing has changed; zero = never
	ejectionDue atomic.Bool // a backend has failed often enough to be ejected; set by event loops

	wake          func()
	inPanic       bool        // health is being ignored, and this has been logged
	panicEnded    bool        // panic mode has ended; connections to backends that are down may remain from it
	updates       uint64      // calls of update so far
	revision      uint64      // changes with the options, the backends and their checkers
	connectFailed atomic.Bool // a connection to a backend failed after others had succeeded; set by event loops

	roles   health.RoleCheck // what its role checks share, with those of other pools or among themselves
	holding holding          // clients that wait while no server takes them
	ordered operatorHold     // by an operator

	rebalancing rebalancing

	inGrace    []*poolBackend // down, but with their sessions still open; see healthgrace.go
	graceTimer *time.Timer    // of reviewGrace; nil = not needed

	outdated  atomic.Bool // the same, but cleared by each discovery result
	refreshed bool        // discovery has been asked to look up again because of it
}

// poolBackend is a backend of a pool with its health check.
type poolBackend struct {
	live    *upstream.Backend
	check   *checkPlan      // nil = not checked
	checker *health.Checker // nil = not checked
	cancel  context.CancelFunc
	done    chan struct{} // closed when the checker has returned
	status  health.Status // of the last checker
	host    string        // host name that the checker uses; empty = the address
	port    uint16        // Endpoint.CheckPort that the checker uses

	inheritedRole string    // checkPlan.role in the process that status comes from, until the first checker starts
	graceEnd      time.Time // when its sessions are closed at the latest, while it is in pool.inGrace

	balanced time.Time // Status.Since when it last got its share of the lasting connections

	assignment cluster.ProbeAssignment // last one given to the checker
	decision   cluster.Decision        // last one of the cluster's evaluator
	evaluated  bool                    // the cluster decides on health; the checker only reports

	connecting  atomic.Bool  // a server without a health check is being asked whether it is back
	connectedAt atomic.Int64 // when it last was: nanoseconds since the Unix epoch
}

// newPool returns a pool without backends. Event loops call wake when connections fail, so it must not block.
func newPool(service string, wake func()) *pool {
	p := &pool{wake: wake}
	p.live = upstream.NewPool(service, func(*upstream.Backend) {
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
func (p *pool) onFirstFailure(wake func(), clustered bool) {
	p.live.OnFirstFailure(func(*upstream.Backend) {
		p.connectFailed.Store(true)
		if first := !p.outdated.Swap(true); first || clustered {
			wake()
		}
	})
}

// upstreamOptions returns the options of the live pool.
func (p *poolPlan) upstreamOptions(service string) upstream.Options {
	o := p.options
	o.Probed = waitsForFirstCheck(service, p.check)
	if p.tls != nil {
		o.TLS = newClientTLS(p.tls)
		o.TLS.NextProtos = nil
		if o.MySQL {
			o.PasswordKey = passwordKey()
		}
	}
	return o
}

// passwordKey returns the key for passwords that clients of MySQL send without TLS.
var passwordKey = sync.OnceValue(func() *rsa.PrivateKey {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		panic(err) // not reached: the size is valid
	}
	return key
})

// waitsForFirstCheck reports whether a new backend gets no connections before its first check has finished. Datagrams cannot be
// queued that long.
func waitsForFirstCheck(service string, c *checkPlan) bool {
	_, protocol := cutKey(service)
	return c != nil && protocol != "udp"
}

// set replaces options and backends.
func (p *pool) set(o upstream.Options, backends []*poolBackend, now time.Time) {
	p.options, p.backends = o, backends
	p.revision++
	p.update(now)
}

// update makes changes of options, backends and their health visible to event loops.
func (p *pool) update(now time.Time) {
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

// find returns the backend with an address, nil if there is none.
func (p *pool) find(addr netip.AddrPort) *poolBackend {
	i := slices.IndexFunc(p.backends, func(m *poolBackend) bool { return m.live.Addr() == addr })
	if i < 0 {
		return nil
	}
	return p.backends[i]
}

// fill sets the options and backends of a pool, with the weights and drains that operators have ordered. Backends that the pool has
// already stay the same objects. It returns the draining backends that it took back, and the backends that the pool no longer has.
func (t *topology) fill(p *pool, name string, plan *poolPlan, endpoints []upstream.Endpoint, now time.Time) (
	reclaimed []*draining, removed []*poolBackend) {
	known := make(map[netip.AddrPort]*poolBackend, len(p.backends))
	for _, m := range p.backends {
		known[m.live.Addr()] = m
	}
	var members []*poolBackend
	renamed := false
	for _, e := range t.weighed(name, endpoints) {
		order := t.orders.Order(name, e.Addr)
		m := known[e.Addr]
		delete(known, e.Addr)
		if m == nil {
			k := upstream.Key{Service: name, Addr: e.Addr}
			if back := t.reclaim(k); back != nil {
				m = back.backend
				reclaimed = append(reclaimed, back)
			} else {
				m = t.newBackend(k, e, now)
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
	o := plan.upstreamOptions(name)
	o.HeldUntil = p.ordered.until
	p.set(o, members, now)
	if renamed {
		t.reconnectRenamed(name, now)
	}
	return reclaimed, removed
}

func endpointsOf(members []*poolBackend) []upstream.Endpoint {
	var endpoints []upstream.Endpoint
	for _, m := range members {
		endpoints = append(endpoints, m.live.Endpoint())
	}
	return endpoints
}
