package announce

import (
	"net/netip"
	"slices"
	"sync"

	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/internal/provider/loadbalancer"
)

// Announcements returns which nodes announce the addresses of Kubernetes Services. It returns nil unless this node is a
// ready member of a cluster. It is safe on any goroutine.
func (a *Announcer) Announcements() map[netip.Addr]loadbalancer.Announcement {
	self := a.node.Current()
	if phase := a.loop.Phase(); self == nil || !phase.Ready() || !phase.Serving() {
		return nil
	}
	all, m := make(map[netip.Addr]loadbalancer.Announcement), a.manager.Load()
	if m == nil {
		return all
	}
	virtual := m.Candidates()
	tier := sync.OnceValue(func() *redundancy { return newRedundancy(self.Name, self.Others(), readOffers(self), virtual) })
	for ip := range a.provided.all() {
		if owner := virtual[ip].Owner; owner != "" {
			all[ip] = loadbalancer.Announcement{Nodes: []string{owner}}
		} else {
			all[ip] = announcementOf(tier(), ip)
		}
	}
	return all
}

// announcementOf describes a BGP address, or a virtual IP without a known owner.
func announcementOf(r *redundancy, ip netip.Addr) loadbalancer.Announcement {
	out := loadbalancer.Announcement{Faults: make(map[string]string)}
	candidates, elected := r.virtual[ip]
	for _, name := range r.nodes {
		_, heard := candidates.Obstacles[name]
		switch o := r.offers[name][ip]; {
		case r.absences[name] != "":
			out.Faults[name] = "weir " + r.absences[name]
		case o == nil:
			out.Faults[name] = "weir has not reported on the address"
		case o.Fault != "":
			out.Faults[name] = o.Fault
		case !elected:
			out.Nodes = append(out.Nodes, name)
		case !heard:
			out.Faults[name] = "weir " + vip.Unheard
		default:
			out.Faults[name] = "weir has not been elected"
		}
	}
	slices.Sort(out.Nodes)
	return out
}

// addConflicts adds a fault for each address that another host uses. Only the elected node notices such a host, but any
// node may have to report it.
func (p *providedAddresses) addConflicts(faults map[netip.Addr]string, m *vip.Manager) {
	if len(p.all()) == 0 {
		return
	}
	virtual := m.Candidates()
	for ip := range p.all() {
		if c := virtual[ip]; c.InUse && c.Owner == "" && faults[ip] == "" {
			faults[ip] = "another host answers for the address: stop the previous load balancer, or request another address"
		}
	}
}
