package topology

import (
	"cmp"
	"net/netip"
	"time"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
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
	entries   map[plan.ServiceKey]PrimaryEntry // by pool
	unsettled bool                             // the records of the other nodes have not arrived yet

	topology *Topology
	signal   func()                                // schedules sync; safe on any goroutine
	unsaved  chan map[plan.ServiceKey]PrimaryEntry // capacity 1: the next content of the file
	synced   map[plan.ServiceKey]PrimaryEntry      // as last saved and passed on
}

// PrimaryEntry is the record of a service, with what only applies to this node.
type PrimaryEntry struct {
	Record health.PrimaryRecord `json:"record"`
	Listed string               `json:"listed,omitempty"` // the item of servers that the primary comes from; empty = none
	Unused time.Time            `json:"unused,omitzero"`  // since when the service has not had a check for the primary

	foreign bool // only other nodes have had the service
}

func newPrimaries(t *Topology) *primaries {
	r := &primaries{topology: t, entries: make(map[plan.ServiceKey]PrimaryEntry), unsaved: make(chan map[plan.ServiceKey]PrimaryEntry, 1)}
	r.signal = t.loop.NewSignal(r.Sync)
	t.loop.Relay.Handle(messagePrimaries, r.adoptPrimaries)
	return r
}

// Primaries returns the records of which server is each service's primary.
func (t *Topology) Primaries() *primaries { return t.primaries }

// AwaitPeers suspends elections until PeersArrived is called.
func (r *primaries) AwaitPeers() { r.unsettled = true }

// PeersArrived starts the elections, because the records of the other nodes are known.
func (r *primaries) PeersArrived() {
	if t := r.topology; r.unsettled {
		r.unsettled = false
		for service, p := range t.pools {
			t.primaries.updateRoles(p, t.plan.Pool(service))
		}
	}
}

// Appoint makes a server the primary of a service that elects one, and returns the new record.
func (r *primaries) Appoint(service plan.ServiceKey, server netip.AddrPort) (health.PrimaryRecord, error) {
	peers := r.topology.pools[service].roles.Peers
	if err := peers.Appoint(server); err != nil {
		return health.PrimaryRecord{}, err
	}
	r.topology.primaries.Sync()
	return peers.Primary(), nil
}

// merge adds a record to the entry of a service.
func (r *primaries) merge(service plan.ServiceKey, record health.PrimaryRecord) {
	e, known := r.entries[service]
	if !known && len(r.entries) >= maxPrimaries {
		return
	}
	e.foreign = e.foreign || !known
	r.entries[service] = e.merge(record)
}

func (e PrimaryEntry) merge(record health.PrimaryRecord) PrimaryEntry {
	if record = e.Record.Merge(record); record.Addr != e.Record.Addr {
		e.Listed = ""
	}
	e.Record = record
	return e
}

// restore adds the entries of the file or of the process that this one replaces.
func (r *primaries) restore(entries map[plan.ServiceKey]PrimaryEntry) {
	for service, e := range entries {
		r.entries[service] = e.merge(r.entries[service].Record)
	}
}

// own returns the entries of the services that this node has or has had.
func (r *primaries) own() map[plan.ServiceKey]PrimaryEntry {
	own := make(map[plan.ServiceKey]PrimaryEntry)
	for service, e := range r.entries {
		if !e.foreign && !e.Record.Equal(health.PrimaryRecord{}) {
			own[service] = e
		}
	}
	return own
}

// updateRoles tells the role checks of a pool about its servers, and gives them the record. Call it when servers or sources have changed.
func (r *primaries) updateRoles(p *Pool, want *plan.Pool) {
	if want == nil || want.Check == nil || want.Check.Params.Role.Want == "" {
		return
	}
	listed := plan.AddrSet(want.Endpoints)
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
	if want.ElectsPrimary() {
		e := r.entries[p.service]
		if e.Listed != "" && !want.Lists(e.Listed) {
			m.Removed = e.Record.Addr
		}
		m.Incomplete = m.Incomplete || r.unsettled
		p.roles.Peers.Adopt(e.Record)
		r.signal()
	}
	p.roles.Peers.SetMembers(m)
}

// listedAs returns the item of servers that an address comes from; empty = none.
func (p *Pool) listedAs(addr netip.AddrPort, want *plan.Pool) string {
	if plan.AddrSet(want.Endpoints)[addr] {
		return upstream.Show(addr)
	}
	for _, s := range p.sources {
		if s.plan.Host != nil && s.plan.Host.Listed && plan.AddrSet(s.found)[addr] {
			return s.plan.Name()
		}
	}
	return ""
}

// Adopt applies a record of another node or process.
func (r *primaries) Adopt(service plan.ServiceKey, record health.PrimaryRecord) {
	r.merge(service, record)
	if p := r.topology.pools[service]; p != nil && r.topology.plan.Pool(service).ElectsPrimary() {
		p.roles.Peers.Adopt(record)
	}
}

// adoptPrimaries applies the records of the process that has replaced this one.
func (r *primaries) adoptPrimaries(decode func(any) error) {
	var entries map[plan.ServiceKey]PrimaryEntry
	if decode(&entries) != nil {
		return
	}
	for service, e := range entries {
		r.Adopt(service, e.Record)
	}
}

// startPrimaries publishes the initial records, and from then on stores every change.
func (r *primaries) startPrimaries(file primariesFile) {
	r.Sync()
	r.topology.loop.Go(func() { file.keep(r.topology.loop.Context(), r.unsaved) })
}

// Sync collects the records of the pools, and passes on what has changed.
func (r *primaries) Sync() {
	p := r
	entries := r.collectPrimaries(time.Now())
	if r.topology.cluster != nil {
		r.topology.cluster.PublishPrimaries(entries)
	}
	r.closeRemovedPrimaries(entries)
	if control.Same(entries, p.synced) || len(entries)+len(p.synced) == 0 || r.topology.loop.Phase().Replaced() {
		return
	}
	for service, e := range entries {
		if addr := e.Record.Addr; addr.IsValid() && addr != p.synced[service].Record.Addr {
			r.topology.log.Info("primary recorded", "service", service.Name, "backend", upstream.Show(addr))
		}
	}
	p.synced = entries
	select {
	case <-p.unsaved:
	default:
	}
	p.unsaved <- entries
	r.topology.loop.Relay.Send(messagePrimaries, entries)
}

// closeRemovedPrimaries closes the sessions with former primaries that are no longer listed, and so have no check that would.
func (r *primaries) closeRemovedPrimaries(entries map[plan.ServiceKey]PrimaryEntry) {
	for _, l := range r.topology.drains.draining {
		if l.backend == nil {
			continue
		}
		b := l.backend
		plan, primary := r.topology.plan.Pool(b.service), entries[b.service].Record.Addr
		if plan.ElectsPrimary() && plan.Options.CloseOnDown && primary.IsValid() && primary != b.live.Addr() {
			r.topology.closeBackend(b, accesslog.BackendDown)
		}
	}
}

// collectPrimaries updates the entries from the pools, and returns those of this node.
func (r *primaries) collectPrimaries(now time.Time) map[plan.ServiceKey]PrimaryEntry {
	primaries := r
	for service, e := range primaries.entries {
		switch {
		case e.Unused.IsZero():
			e.Unused = now
			primaries.entries[service] = e
		case now.Sub(e.Unused) > primaryRetention:
			delete(primaries.entries, service)
		}
	}
	for service, p := range r.topology.pools {
		plan := r.topology.plan.Pool(service)
		if !plan.ElectsPrimary() {
			continue
		}
		e := primaries.entries[service].merge(p.roles.Peers.Primary())
		e.Listed, e.Unused, e.foreign = cmp.Or(p.listedAs(e.Record.Addr, plan), e.Listed), time.Time{}, false
		primaries.entries[service] = e
	}
	return primaries.own()
}
