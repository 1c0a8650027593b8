package topology

import (
	"slices"
	"time"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/verdict"
	"github.com/weirlb/weir/upstream"
)

// DNS decides where new clients go. A server that it omits is unlisted: it keeps its sessions while it works, and keeps
// its health check while it has sessions.

const omitted = "discovery no longer lists"

// drainOmitted is drain for a backend that a source no longer lists.
func (d *Drainer) drainOmitted(p *Pool, s *source, b *Backend, now time.Time) *draining {
	fromDNS := s.resolver != nil && !s.adopted[b.live.Addr()]
	allowed := d.allowsUnlisted(p) || (d.allowsAddress(p, b) && p.hasServerUp())
	if !fromDNS || d.keeps(b.service) || !allowed || d.inKernel(p) {
		item := d.drain(b, now)
		item.loss = omitted
		return item
	}
	b.live.SetUnlisted(true)
	b.live.SetDraining(true, now)
	p.watchReplicas([]*Backend{b}, now)
	if b.checker != nil { // the cluster no longer decides about it
		b.checker.SetSchedule(health.ProbeSchedule{})
	}
	item := &draining{backend: b, kept: true, source: s.plan.Name(), loss: omitted, inherited: now.Before(s.heldUntil)}
	return d.add(item, d.gracePeriod(), now)
}

// allowsUnlisted reports whether the unlisted servers of a pool, which may be nil, keep their sessions.
func (d *Drainer) allowsUnlisted(p *Pool) bool {
	switch {
	case p == nil || d.plan().CloseRemoved:
		return false
	case d.hasReplicas(p.service): // see reviewStaleReaders
		return !d.phase().Replaced()
	case p.Options().CloseOnDown || d.hasRoles(p.service):
		return false
	}
	// A database fails over by changing its name. A replaced process does not learn of later servers.
	return !p.Protocol().Database || (len(p.backends) == 0 && !d.phase().Replaced())
}

// allowsAddress reports whether an unlisted backend keeps its sessions because it is an address of the primary.
func (d *Drainer) allowsAddress(p *Pool, b *Backend) bool {
	return !d.plan().CloseRemoved && p.leadsToPrimary(b)
}

// hasReplicas reports whether a service may use any of its replicas.
func (d *Drainer) hasReplicas(service plan.ServiceKey) bool {
	pool := d.plan().Pool(service)
	return pool != nil && pool.Standby == nil && wantsReplica(pool.Check)
}

// inKernel reports whether the kernel forwards the datagrams of a pool, or the sessions of its replicas. It would not
// notice a dead server, or an idle session.
func (d *Drainer) inKernel(p *Pool) bool {
	if p.service.Protocol != plan.UDP && !d.hasReplicas(p.service) {
		return false
	}
	for _, e := range d.plan().Entrypoints {
		if e.Kernel != nil && e.Kernel.Service == p.service {
			return true
		}
	}
	return false
}

// reviewUnlisted applies the health check of an unlisted backend, and ends its sessions if it may no longer keep them.
func (d *Drainer) reviewUnlisted(item *draining, now time.Time) {
	b := item.backend
	if b == nil || !b.live.Status().Unlisted {
		return
	}
	if h := b.lastStatus().Health; b.checker != nil && h != b.live.Health() {
		b.live.SetSuspect(h == upstream.Down)
		b.live.SetHealth(h, now)
	}
	isSource := func(s *source) bool { return s.plan.Name() == item.source }
	switch p := d.pools[b.service]; {
	case !(d.allowsUnlisted(p) || d.allowsAddress(p, b)) || !slices.ContainsFunc(p.sources, isSource):
		item.endUnlisted()
		item.from = control.Later(now, d.trialEnd)
		item.until = item.from.Add(d.gracePeriod())
	case p.Verdict(b, now).Sessions == verdict.Close:
		item.loss = omitted + ", and which " + lossOf(b)
		item.endUnlisted()
		item.until = now
	}
}

// endUnlisted makes an unlisted backend an ordinary removed one. It does nothing for other objects.
func (item *draining) endUnlisted() {
	if b := item.backend; b != nil && b.live.Status().Unlisted {
		b.stopCheck()
		b.live.SetUnlisted(false)
		b.live.SetSuspect(false)
		item.kept = false
	}
}

// Unlisted returns the unlisted backends of a service.
func (d *Drainer) Unlisted(service plan.ServiceKey) (all []*Backend) {
	for _, item := range d.services[service] {
		if b := item.backend; b != nil && !item.reclaimed.Load() && b.live.Status().Unlisted {
			all = append(all, b)
		}
	}
	return all
}
