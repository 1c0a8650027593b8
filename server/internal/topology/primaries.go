package topology

import (
	"cmp"
	"maps"
	"net/netip"
	"time"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// The role checks of a pool elect its primary (health.Peers). This file exchanges the resulting record with everything
// that outlives the pool: the state directory, the other nodes, and the other processes of an upgrade.

const (
	// maxPrimaries limits the number of records, so that other nodes cannot add services without bound.
	maxPrimaries = 4096
	// primaryRetention is how long the record of a removed service is kept.
	primaryRetention = 30 * 24 * time.Hour
	// messagePrimaries passes the records to a replaced process, which may still relay sessions.
	messagePrimaries = "primaries"
)

// Primaries holds the records of all services' primaries. Only the control goroutine may call its methods.
type Primaries struct {
	entries   primaryEntries
	unsettled bool // the records of the other nodes have not arrived yet

	topology *Topology
	file     primariesFile
	signal   func()              // schedules Sync; safe on any goroutine
	unsaved  chan primaryEntries // capacity 1: the next content of the file
	synced   primaryEntries      // as last saved and sent
}

// primaryEntries holds an entry for each service.
type primaryEntries = map[plan.ServiceKey]PrimaryEntry

// PrimaryEntry is the record of a service, with the details that apply only to this node.
type PrimaryEntry struct {
	Record health.PrimaryRecord `json:"record"`
	Listed string               `json:"listed,omitempty"` // the entry in servers that yields the primary, if any
	Unused time.Time            `json:"unused,omitzero"`  // since when the service has had no check for the primary

	foreign bool // only other nodes have had the service
}

// Primaries returns the records of which server is each service's primary.
func (t *Topology) Primaries() *Primaries { return t.primaries }

// AwaitPeers suspends elections until PeersArrived is called.
func (r *Primaries) AwaitPeers() { r.unsettled = true }

// PeersArrived starts the elections, because the records of the other nodes are known.
func (r *Primaries) PeersArrived() {
	if t := r.topology; r.unsettled {
		r.unsettled = false
		for service, p := range t.pools {
			r.updateRoles(p, t.plan.Pool(service))
		}
	}
}

// Appoint makes a server the primary of a service that elects one, and returns the new record.
func (r *Primaries) Appoint(service plan.ServiceKey, server netip.AddrPort) (health.PrimaryRecord, error) {
	peers := r.topology.pools[service].peers
	if err := peers.Appoint(server); err != nil {
		return health.PrimaryRecord{}, err
	}
	r.Sync()
	return peers.Primary(), nil
}

// Record returns the record of a service.
func (r *Primaries) Record(service plan.ServiceKey) health.PrimaryRecord {
	return r.entries[service].Record
}

func (e PrimaryEntry) merge(record health.PrimaryRecord) PrimaryEntry {
	if record = e.Record.Merge(record); record.Addr != e.Record.Addr {
		e.Listed = ""
	}
	e.Record = record
	return e
}

// restore adds the entries from the file or from the predecessor.
func (r *Primaries) restore(entries primaryEntries) {
	for service, e := range entries {
		r.entries[service] = e.merge(r.entries[service].Record)
	}
}

// updateRoles gives a pool's role checks its servers and its record. Call it when servers or sources have changed.
func (r *Primaries) updateRoles(p *Pool, want *plan.Pool) {
	if want == nil || want.Check == nil {
		return
	}
	if p.peers == nil {
		p.peers = new(health.Peers)
		p.peers.OnChange(r.signal)
	}
	if want.Check.Params.Role.Want == "" {
		return
	}
	listed := plan.AddrSet(want.Endpoints)
	m := health.Members{Listed: []netip.AddrPort{}}
	for _, s := range p.sources {
		for _, e := range s.result {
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
		if e.Listed != "" && !want.HasServer(e.Listed) {
			m.Removed = e.Record.Addr
		}
		m.Incomplete = m.Incomplete || r.unsettled
		p.peers.Adopt(e.Record)
		r.signal()
	}
	p.peers.SetMembers(m)
}

// listedAs returns the entry in servers that yields an address, or "".
func (p *Pool) listedAs(addr netip.AddrPort, want *plan.Pool) string {
	if plan.AddrSet(want.Endpoints)[addr] {
		return upstream.Show(addr)
	}
	for _, s := range p.sources {
		if s.plan.Host != nil && s.plan.Host.Listed && plan.AddrSet(s.result)[addr] {
			return s.plan.Name()
		}
	}
	return ""
}

// Adopt applies a record from another node or process, or the choice of an active server.
func (r *Primaries) Adopt(service plan.ServiceKey, record health.PrimaryRecord) {
	p := r.topology.pools[service]
	if e, known := r.entries[service]; known || p != nil || len(r.entries) < maxPrimaries {
		e.foreign = e.foreign || !known
		r.entries[service] = e.merge(record)
	}
	if p != nil && r.topology.plan.Pool(service).ElectsPrimary() {
		p.peers.Adopt(record)
	}
	if p != nil && p.standby != nil {
		r.signal()
	}
}

// receive applies the records that the successor has sent.
func (r *Primaries) receive(decode func(any) error) {
	var entries primaryEntries
	if decode(&entries) != nil {
		return
	}
	for service, e := range entries {
		r.Adopt(service, e.Record)
	}
}

// Sync collects the records of the pools, and saves and sends them if they have changed.
func (r *Primaries) Sync() {
	t, entries := r.topology, r.collect(time.Now())
	if t.cluster != nil {
		t.cluster.PublishPrimaries(entries)
	}
	// A former primary that is no longer listed has no health check that would close its sessions.
	for _, item := range t.drains.draining {
		if b := item.backend; b != nil {
			want, primary := t.plan.Pool(b.service), entries[b.service].Record.Addr
			if want.ElectsPrimary() && want.Options.CloseOnDown && primary.IsValid() && primary != b.live.Addr() {
				t.closeBackend(b, accesslog.BackendDown)
			}
		}
	}
	if control.Equal(entries, r.synced) || len(entries)+len(r.synced) == 0 || t.loop.Phase().Replaced() {
		return
	}
	for service, e := range entries {
		if addr := e.Record.Addr; addr.IsValid() && addr != r.synced[service].Record.Addr {
			t.log.Info("primary recorded", "service", service.Name, "backend", upstream.Show(addr))
		}
	}
	r.synced = entries
	select {
	case <-r.unsaved:
	default:
	}
	r.unsaved <- entries
	t.loop.Relay.Send(messagePrimaries, entries)
}

// collect updates the entries from the pools, and returns the entries of the services that this node has or had.
func (r *Primaries) collect(now time.Time) primaryEntries {
	for service, e := range r.entries {
		switch {
		case e.Unused.IsZero():
			e.Unused = now
			r.entries[service] = e
		case now.Sub(e.Unused) > primaryRetention:
			delete(r.entries, service)
		}
	}
	for service, p := range r.topology.pools {
		if want := r.topology.plan.Pool(service); want.ElectsPrimary() {
			e := r.entries[service].merge(p.peers.Primary())
			e.Listed, e.Unused, e.foreign = cmp.Or(p.listedAs(e.Record.Addr, want), e.Listed), time.Time{}, false
			r.entries[service] = e
		} else if p.standby != nil {
			r.entries[service] = PrimaryEntry{Record: r.Record(service)}
		}
	}
	own := maps.Clone(r.entries)
	maps.DeleteFunc(own, func(_ plan.ServiceKey, e PrimaryEntry) bool {
		return e.foreign || e.Record.Equal(health.PrimaryRecord{})
	})
	return own
}
