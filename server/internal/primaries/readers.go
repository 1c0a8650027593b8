package primaries

import (
	"net/netip"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/plan"
)

// A service of replicas requires the same data as its writer: the service with role: primary that shares a server with
// it. Without a writer, it relies on its own record, which has only the identity of the data.

// PrepareReader is PrepareElection for a service of replicas.
func (r *Registry) PrepareReader(service plan.ServiceKey, peers *health.Peers, m *health.Members) {
	m.Incomplete = m.Incomplete || !r.readers[peers]
	peers.Adopt(onlyData(r.Record(service)))
	r.signal()
}

func onlyData(r health.PrimaryRecord) health.PrimaryRecord { return health.PrimaryRecord{Data: r.Data} }

// updateReaders gives each service of replicas the record of its writer.
func (r *Registry) updateReaders() {
	writers := r.writersByServer()
	before := r.readers
	r.readers = make(map[*health.Peers]bool)
	added := false
	for _, p := range r.host.Pools {
		if !p.Reads {
			continue
		}
		var record health.PrimaryRecord
		for addr := range p.Servers {
			if writer, ok := writers[addr]; ok {
				record = r.Record(writer)
				break
			}
		}
		p.Peers.FollowWriter(record)
		r.readers[p.Peers] = true
		added = added || !before[p.Peers]
	}
	if added {
		r.host.UpdateRoles()
	}
}

// writersByServer returns the first service by name that may elect each server.
func (r *Registry) writersByServer() map[netip.AddrPort]plan.ServiceKey {
	writers := make(map[netip.AddrPort]plan.ServiceKey)
	for service, p := range r.host.Pools {
		if !p.Elects {
			continue
		}
		for addr := range p.Servers {
			if other, ok := writers[addr]; !ok || service.Compare(other) < 0 {
				writers[addr] = service
			}
		}
	}
	return writers
}

// AcceptData calls health.Peers.AcceptData for a service, unless it elects a single primary.
func (r *Registry) AcceptData(service plan.ServiceKey, server netip.AddrPort) (changed bool, err error) {
	p, _ := r.host.Pool(service)
	if p.Reads || (p.Elects && p.Peers.MultiWriter()) {
		changed, err = p.Peers.AcceptData(server)
		r.Sync()
	}
	return changed, err
}
