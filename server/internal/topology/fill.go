package topology

import (
	"crypto/rand"
	"crypto/rsa"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/appproto"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// newPool returns a pool without backends. Event loops run its callbacks, so they must not block.
func (t *Topology) newPool(service plan.ServiceKey) *Pool {
	p := &Pool{service: service, work: t.work, choosers: t.choosers, wake: t.wake, lastHold: t.inheritedHold(service)}
	p.peers = inheritedPeers(t, service)
	p.failovers.loop = t.loop
	p.failovers.unserved = func() unserved { return t.unservedOf(p) }
	p.live = upstream.NewPool(service.String(), func(*upstream.Backend) {
		p.ejectionDue.Store(true)
		p.wake()
	})
	p.live.OnOverdue(func(*upstream.Backend) {
		if !p.overdue.Swap(true) {
			p.wake()
		}
	})
	p.live.OnHold(func() {
		if !p.holding.begun.Swap(true) {
			p.wake()
		}
	})
	p.live.OnFirstFailure(func(*upstream.Backend) {
		if !p.outdated.Swap(true) { // discovery needs only the first failure after each result
			p.wake()
		}
	})
	return p
}

// fill sets the options and backends of a pool, with the operators' overrides. Existing backends are reused. It returns
// the draining backends that it reclaimed, and the backends that the pool no longer has.
func (t *Topology) fill(p *Pool, planned *plan.Plan, endpoints []upstream.Endpoint, now time.Time) (
	reclaimed []*draining, removed []*Backend) {
	want := planned.Pool(p.service)
	p.recognition.update(planned, p.service, endpoints, t.loop.Log)
	known := make(map[netip.AddrPort]*Backend, len(p.backends))
	for _, b := range p.backends {
		known[b.live.Addr()] = b
	}
	var backends []*Backend
	renamed := false
	endpoints = slices.Clone(endpoints)
	t.overrideWeights(endpoints, func(int) string { return p.live.Service() })
	p.agents.prepare(want.Check, endpoints)
	for _, e := range endpoints {
		b := known[e.Addr]
		delete(known, e.Addr)
		if b == nil {
			if item := t.drains.reclaim(p.service, func(item *draining) bool {
				return item.backend != nil && item.backend.service == p.service && item.backend.live.Addr() == e.Addr
			}); item != nil {
				b = item.backend
				reclaimed = append(reclaimed, item)
			} else {
				b = t.retained.newBackend(p.service, e, t.inherited.addrs != nil, now)
			}
		}
		b.planned = want.Options
		agent := p.agents.adjust(b, &e, t.overrides)
		if old := b.live.Endpoint(); old != e {
			b.live.SetEndpoint(e)
			renamed = renamed || old.Host != e.Host
		}
		drained := agent.Maintenance || t.overrides.Order(p.live.Service(), e.Addr).Drained
		if b.live.Draining() != drained {
			b.live.SetDraining(drained, now)
		}
		backends = append(backends, b)
	}
	for _, b := range p.backends {
		if known[b.live.Addr()] == b {
			removed = append(removed, b)
		}
	}
	o := upstreamOptions(want, p.service, p.Protocol())
	if table := t.sticks.Get(want.StickTable); table != nil {
		o.Stick = table
	}
	o.HeldUntil, o.Discovering = p.lastHold.Until, len(backends) == 0 && p.awaitsDiscovery(want)
	setStandby(t, p, want.Standby)
	p.set(o, backends, now)
	if renamed {
		t.reconnectRenamed(p.service, now)
	}
	return reclaimed, removed
}

// upstreamOptions returns the options of the live pool.
func upstreamOptions(p *plan.Pool, service plan.ServiceKey, protocol *appproto.Protocol) upstream.Options {
	o := p.OptionsFor(protocol)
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
		panic(err) // unreachable: the size is valid
	}
	return key
})

// refill gives a pool the current backends of its sources.
func (t *Topology) refill(p *Pool, s *source, now time.Time) sourceChange {
	c := sourceChange{key: p.service, source: s, before: s.status, changed: true}
	want := t.plan.Pool(p.service)
	before := plan.AddrSet(endpointsOf(p.backends))
	followName(t, p.service, s, now)
	_, removed := t.fill(p, t.plan, p.endpoints(want.Endpoints), now)
	for _, b := range p.backends {
		if !before[b.live.Addr()] {
			c.added = append(c.added, upstream.Show(b.live.Addr()))
		}
	}
	for _, b := range removed {
		c.removed = append(c.removed, upstream.Show(b.live.Addr()))
		t.drains.drainOmitted(p, s, b, now)
	}
	c.total = len(p.backends)
	if want.Check != nil {
		t.health.updateChecks(p, want, now)
	}
	return c
}
