package server

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/server/internal/upgrade/handover"
	"github.com/weirlb/weir/upstream"
)

// The role checks of a pool elect its primary (health.Peers). This file passes the resulting record to and from everything that outlives
// the pool: the state directory (primariesfile.go), the other nodes (clusterprimaries.go) and the other processes of an upgrade.

const (
	// maxPrimaries limits the records that are kept for services which this node does not have.
	maxPrimaries = 4096
	// primaryRetention is how long the record of a removed service is kept.
	primaryRetention = 30 * 24 * time.Hour
	// messagePrimaries passes the records to a replaced process, which may still relay sessions.
	messagePrimaries = "primaries"
)

// primaries has the records of all services. Only Run's goroutine uses it, except for the channels.
type primaries struct {
	entries   map[string]primaryEntry // by pool
	unsettled bool                    // the records of the other nodes have not arrived yet

	changed chan struct{}                // capacity 1: syncPrimaries is due
	unsaved chan map[string]primaryEntry // capacity 1: the next content of the file
	synced  map[string]primaryEntry      // as last saved and passed on
}

// primaryEntry is the record of a service, with what only applies to this node.
type primaryEntry struct {
	Record health.PrimaryRecord `json:"record"`
	Listed string               `json:"listed,omitempty"` // the item of servers that the primary comes from; empty = none
	Unused time.Time            `json:"unused,omitzero"`  // since when the service has not had a check for the primary

	foreign bool // only other nodes have had the service
}

func newPrimaries() *primaries {
	return &primaries{
		entries: make(map[string]primaryEntry), changed: make(chan struct{}, 1), unsaved: make(chan map[string]primaryEntry, 1),
	}
}

// signal requests a call of syncPrimaries. It does not block, and is safe from any goroutine.
func (r *primaries) signal() {
	select {
	case r.changed <- struct{}{}:
	default:
	}
}

// merge adds a record to the entry of a service.
func (r *primaries) merge(service string, record health.PrimaryRecord) {
	e, known := r.entries[service]
	if !known && len(r.entries) >= maxPrimaries {
		return
	}
	e.foreign = e.foreign || !known
	r.entries[service] = e.merge(record)
}

func (e primaryEntry) merge(record health.PrimaryRecord) primaryEntry {
	if record = e.Record.Merge(record); record.Addr != e.Record.Addr {
		e.Listed = ""
	}
	e.Record = record
	return e
}

// restore adds the entries of the file or of the process that this one replaces.
func (r *primaries) restore(entries map[string]primaryEntry) {
	for service, e := range entries {
		r.entries[service] = e.merge(r.entries[service].Record)
	}
}

// own returns the entries of the services that this node has or has had.
func (r *primaries) own() map[string]primaryEntry {
	own := make(map[string]primaryEntry)
	for service, e := range r.entries {
		if !e.foreign && !e.Record.Equal(health.PrimaryRecord{}) {
			own[service] = e
		}
	}
	return own
}

// electsPrimary reports whether weir decides which server of the pool is the primary, and not Patroni or Sentinel.
func (p *poolPlan) electsPrimary() bool {
	if p == nil || p.check == nil {
		return false
	}
	role := p.check.params.Role
	return role.Want == health.Primary && p.check.kind != "patroni" && len(role.Sentinel.Servers) == 0
}

// updateRoles tells the role checks of a pool about its servers, and gives them the record. Call it when servers or sources have changed.
func (t *topology) updateRoles(service string, p *pool, plan *poolPlan) {
	if plan == nil || plan.check == nil || plan.check.params.Role.Want == "" {
		return
	}
	listed := addrs(plan.endpoints)
	m := health.Members{Listed: []netip.AddrPort{}}
	for _, s := range p.sources {
		for _, e := range s.found {
			listed[e.Addr] = true
		}
		m.Incomplete = m.Incomplete || s.awaitsFirstLookup()
	}
	for _, b := range p.backends {
		if listed[b.live.Addr()] {
			m.Listed = append(m.Listed, b.live.Addr())
		}
	}
	if plan.electsPrimary() {
		e := t.primaries.entries[service]
		if e.Listed != "" && !plan.lists(e.Listed) {
			m.Removed = e.Record.Addr
		}
		m.Incomplete = m.Incomplete || t.primaries.unsettled
		p.roles.Peers.Adopt(e.Record)
		t.primaries.signal()
	}
	p.roles.Peers.SetMembers(m)
}

// lists reports whether servers has an item: an address, or the name of the source for a host name.
func (p *poolPlan) lists(item string) bool {
	return slices.ContainsFunc(p.endpoints, func(e upstream.Endpoint) bool { return upstream.Show(e.Addr) == item }) ||
		slices.ContainsFunc(p.sources, func(s sourcePlan) bool { return s.name() == item })
}

// listedAs returns the item of servers that an address comes from; empty = none.
func (p *pool) listedAs(addr netip.AddrPort, plan *poolPlan) string {
	if addrs(plan.endpoints)[addr] {
		return upstream.Show(addr)
	}
	for _, s := range p.sources {
		if s.plan.host != nil && s.plan.host.listed && addrs(s.found)[addr] {
			return s.plan.name()
		}
	}
	return ""
}

// adoptPrimary applies a record of another node or process.
func (t *topology) adoptPrimary(service string, record health.PrimaryRecord) {
	t.primaries.merge(service, record)
	if p := t.pools[service]; p != nil && t.plan.pool(service).electsPrimary() {
		p.roles.Peers.Adopt(record)
	}
}

// adoptPrimaries applies the records of the process that has replaced this one.
func (s *Server) adoptPrimaries(m *handover.Message) {
	var entries map[string]primaryEntry
	if m.Decode(&entries) != nil {
		return
	}
	for service, e := range entries {
		s.adoptPrimary(service, e.Record)
	}
}

// startPrimaries publishes the records that this process starts with, and then passes on and stores every change until ctx ends.
func (s *Server) startPrimaries(ctx context.Context, file primariesFile) {
	r := s.primaries
	s.syncPrimaries()
	s.background.Go(func() { file.keep(ctx, r.unsaved) })
	s.background.Go(func() {
		for {
			select {
			case <-r.changed:
				s.do(ctx, s.syncPrimaries)
			case <-ctx.Done():
				return
			}
		}
	})
}

// syncPrimaries collects the records of the pools, and passes on what has changed.
func (s *Server) syncPrimaries() {
	r := s.primaries
	entries := s.collectPrimaries(time.Now())
	s.publishPrimaries(entries)
	s.closeRemovedPrimaries(entries)
	if same(entries, r.synced) || len(entries)+len(r.synced) == 0 || s.replaced() {
		return
	}
	for service, e := range entries {
		if addr := e.Record.Addr; addr.IsValid() && addr != r.synced[service].Record.Addr {
			name, _ := cutKey(service)
			s.log.Info("primary recorded", "service", name, "backend", upstream.Show(addr))
		}
	}
	r.synced = entries
	select {
	case <-r.unsaved:
	default:
	}
	r.unsaved <- entries
	for _, old := range s.replacedProcesses {
		_ = old.link.Send(messagePrimaries, entries) // fails only if it is ending
	}
}

// closeRemovedPrimaries closes the sessions with former primaries that are no longer listed, and so have no check that would.
func (t *topology) closeRemovedPrimaries(entries map[string]primaryEntry) {
	for _, l := range t.draining {
		if l.backend == nil {
			continue
		}
		k := l.backend.live.Key()
		plan, primary := t.plan.pool(k.Service), entries[k.Service].Record.Addr
		if plan.electsPrimary() && plan.options.CloseOnDown && primary.IsValid() && primary != k.Addr {
			t.closeBackend(l.backend.live, accesslog.BackendDown)
		}
	}
}

// collectPrimaries updates the entries from the pools, and returns those of this node.
func (t *topology) collectPrimaries(now time.Time) map[string]primaryEntry {
	r := t.primaries
	for service, e := range r.entries {
		switch {
		case e.Unused.IsZero():
			e.Unused = now
			r.entries[service] = e
		case now.Sub(e.Unused) > primaryRetention:
			delete(r.entries, service)
		}
	}
	for service, p := range t.pools {
		plan := t.plan.pool(service)
		if !plan.electsPrimary() {
			continue
		}
		e := r.entries[service].merge(p.roles.Peers.Primary())
		e.Listed, e.Unused, e.foreign = cmp.Or(p.listedAs(e.Record.Addr, plan), e.Listed), time.Time{}, false
		r.entries[service] = e
	}
	return r.own()
}

// SetPrimary implements admin.PrimarySetter.
func (s *Server) SetPrimary(ctx context.Context, want admin.SetPrimary) (admin.Ordered, error) {
	var node *clusterNode
	var service string
	var record health.PrimaryRecord
	err := errStopping
	s.do(ctx, func() {
		node = s.cluster
		service, record, err = s.appointPrimary(want)
	})
	switch {
	case err != nil:
		return admin.Ordered{}, err
	case node == nil:
		return admin.Ordered{Acked: []string{hostName()}, Backends: 1}, nil
	}
	return node.awaitPrimary(ctx, service, record)
}

// appointPrimary applies an operator's choice of a primary on this node.
func (s *Server) appointPrimary(want admin.SetPrimary) (service string, record health.PrimaryRecord, err error) {
	if s.successor != nil {
		return "", record, errSuspended
	}
	var target cluster.OperatorOrder
	if _, err := s.resolveTarget(&target, admin.Order{Service: want.Service, Protocol: "tcp", Backend: want.Backend}); err != nil {
		return "", record, err
	}
	if !s.plan.pool(target.Service).electsPrimary() {
		return "", record, fmt.Errorf("%w: weir does not elect the primary of service %s: that takes a postgres, mysql or redis check "+
			"with role: primary and without sentinel", admin.ErrInvalid, want.Service)
	}
	peers := s.pools[target.Service].roles.Peers
	if err := peers.Appoint(target.Backend); err != nil {
		return "", record, fmt.Errorf("%w: cannot make %s the primary: %w", admin.ErrInvalid, want.Backend, err)
	}
	text := fmt.Sprintf("%s is the primary of service %s", upstream.Show(target.Backend), want.Service)
	s.log.Info("operator order", "what", text, "by", want.By)
	s.events.info(admin.Event{Kind: "order", Service: want.Service, Protocol: "tcp", Backend: upstream.Show(target.Backend), Text: text, By: want.By})
	s.syncPrimaries()
	return target.Service, peers.Primary(), nil
}
