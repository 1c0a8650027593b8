package topology

import (
	"iter"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/primaries"
	"github.com/weirlb/weir/upstream"
)

// primariesFromHealth derives the records for a predecessor whose release has none. The records only matter if that
// process has rejected a server that claims to be the primary, which it shows only in the text of the error.
func primariesFromHealth(backends []backendState, now time.Time) primaries.Entries {
	entries := make(primaries.Entries)
	for _, b := range backends {
		if !strings.HasPrefix(b.Error, "says that it is the primary, but so does") {
			continue
		}
		fence := health.Fence{Addr: b.Key.Addr, Kind: health.Rival, Version: now.UnixMilli()}
		if strings.HasSuffix(b.Error, "promoted later") {
			fence.Kind = health.Replaced
		}
		key := plan.ParseServiceKey(b.Key.Service)
		entries[key] = entries[key].Merge(health.PrimaryRecord{Fences: []health.Fence{fence}})
	}
	for _, b := range backends {
		key := plan.ParseServiceKey(b.Key.Service)
		if e, ok := entries[key]; ok && b.Health == upstream.Up {
			entries[key] = e.Merge(health.PrimaryRecord{Addr: b.Key.Addr, Since: b.Since.UnixMilli()})
		}
	}
	return entries
}

// Primaries returns the records of which server is each service's primary.
func (t *Topology) Primaries() *primaries.Registry { return t.primaries }

// listedAs returns the entry in servers, or the only DNS name, that yields an address, or "".
func (p *Pool) listedAs(addr netip.AddrPort, want *plan.Pool) string {
	if plan.AddrSet(want.Endpoints)[addr] {
		return upstream.Show(addr)
	}
	for _, s := range p.sources {
		onlyName := s.resolver != nil && len(p.sources) == 1
		if (s.isListed() || onlyName) && s.lists(addr) && !s.adopted[addr] {
			return s.plan.Name()
		}
	}
	return ""
}

// primariesHost implements primaries.Host.
type primariesHost struct{ topology *Topology }

func (h primariesHost) Pool(service plan.ServiceKey) (primaries.Pool, bool) {
	p := h.topology.pools[service]
	if p == nil {
		return primaries.Pool{}, false
	}
	return h.describe(p), true
}

func (h primariesHost) Pools(yield func(plan.ServiceKey, primaries.Pool) bool) {
	for service, p := range h.topology.pools {
		if !yield(service, h.describe(p)) {
			return
		}
	}
}

func (h primariesHost) describe(p *Pool) primaries.Pool {
	want := h.topology.plan.Pool(p.service)
	return primaries.Pool{
		Peers: p.peers, Elects: want.ElectsPrimary(), Reads: want.ScreensReplicas(), Standby: p.standby != nil,
		Servers: p.addresses, Sources: p.sourceNames,
	}
}

func (p *Pool) addresses(yield func(netip.AddrPort) bool) {
	for _, b := range p.backends {
		if !yield(b.live.Addr()) {
			return
		}
	}
}

func (p *Pool) sourceNames(yield func(string) bool) {
	for _, s := range p.sources {
		if !yield(s.plan.Name()) {
			return
		}
	}
}

func (h primariesHost) ListedAs(service plan.ServiceKey, addr netip.AddrPort) string {
	return h.topology.pools[service].listedAs(addr, h.topology.plan.Pool(service))
}

func (h primariesHost) UpdateRoles() {
	t := h.topology
	for service, p := range t.pools {
		p.updateRoles(t.primaries, t.plan.Pool(service))
	}
}

func (h primariesHost) Collected(entries primaries.Entries) {
	t := h.topology
	if t.health.cluster != nil {
		t.health.cluster.PublishPrimaries(entries)
	}
	for service, e := range entries {
		if p := t.pools[service]; p != nil {
			p.failovers.record.Store(&e.Record)
			t.closeStranded(p)
		}
	}
	// A former primary that is no longer listed, or whose pool is removed, has no health check to close its sessions.
	for _, item := range t.drains.draining {
		if b := item.backend; b != nil {
			want, p := t.plan.Pool(b.service), t.pools[b.service]
			if want.ElectsPrimary() && want.Options.CloseOnDown && p.isOther(entries[b.service].Record, b) {
				t.closer.closeBackend(b, accesslog.BackendDown, item.cause()+otherPrimary)
			}
		} else if p := item.pool; p != nil && (p.Options().CloseOnDown || p.Options().ActiveStandby) {
			for _, b := range p.backends {
				if b.live.Active() > 0 && p.usesOneServer() && t.pools[p.service].isOther(entries[p.service].Record, b) {
					t.closer.closeBackend(b, accesslog.BackendDown, item.cause()+otherPrimary)
				}
			}
		}
	}
}

// closeStranded closes the sessions that have stayed on a replaced primary behind an address that remains up.
func (t *Topology) closeStranded(p *Pool) {
	if !p.elects() {
		return
	}
	for _, b := range p.backends {
		if p.peers.TakeStranded(b.live.Addr()) && p.Options().CloseOnDown {
			const cause = "now leads to a promoted server, but kept them on the former primary"
			t.closer.closeBackend(b, accesslog.BackendDown, cause)
		}
	}
}

// isOther reports whether a record names another primary or active server than b. The pool may be nil.
func (p *Pool) isOther(r health.PrimaryRecord, b *Backend) bool {
	if p == nil || !p.elects() || p.peers.Primary().Since != r.Since {
		return r.Addr.IsValid() && r.Addr != b.live.Addr()
	}
	return !p.peers.IsPrimary(b.live.Addr())
}

// elects reports whether the pool's role checks have recorded a single primary.
func (p *Pool) elects() bool {
	return p.wantsPrimary && p.peers.Primary().Addr.IsValid() && !p.peers.MultiWriter()
}

// usesOneServer reports whether the pool may use only the recorded server.
func (p *Pool) usesOneServer() bool { return p.elects() || p.Options().ActiveStandby }

// leadsToPrimary reports whether a backend is an address of the primary. The pool may be nil.
func (p *Pool) leadsToPrimary(b *Backend) bool {
	return p != nil && p.elects() && p.peers.IsPrimary(b.live.Addr())
}

// hasOtherAddressUp reports whether b leads to the primary, and the pool can use that server at another address.
func (p *Pool) hasOtherAddressUp(b *Backend) bool {
	return p.leadsToPrimary(b) && slices.ContainsFunc(p.backends, func(o *Backend) bool {
		return o != b && o.live.Health() == upstream.Up && p.peers.IsPrimary(o.live.Addr())
	})
}

// setStandby applies the plan's settings, which may be nil. They take effect with the pool's next update.
func setStandby(t *Topology, p *Pool, want *plan.Standby) {
	if want == nil {
		p.standby = nil
		return
	}
	if p.standby == nil {
		p.standby = &StandbyPool{Pool: p, closer: &t.closer, primaries: t.primaries}
		t.primaries.SyncSoon()
	}
	p.standby.settings = *want
	t.work.standby[p] = true
}

// StandbyPools yields the pools that use one server at a time.
func StandbyPools(t *Topology) iter.Seq[*StandbyPool] {
	return func(yield func(*StandbyPool) bool) {
		for p := range t.work.standby {
			if p.standby == nil || t.pools[p.service] != p {
				delete(t.work.standby, p)
				continue
			}
			if p.standby.enabled() != p.Options().ActiveStandby { // a probe has found out whether it is Galera
				p.standby.Use(netip.AddrPort{}, false)
			}
			if p.Options().ActiveStandby && !yield(p.standby) {
				return
			}
		}
	}
}

// InheritStandby continues with the active server of the previous process. It returns nil if the service no longer uses
// one server.
func InheritStandby(t *Topology, service plan.ServiceKey, active netip.AddrPort, open bool) *StandbyPool {
	p := t.pools[service]
	if p == nil || p.standby == nil {
		return nil
	}
	if p.standby.settings.IfMultiWriter {
		p.peers.AssumeMultiWriter()
	}
	p.standby.Use(active, open)
	return p.standby
}
