package mirror

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/network/offload"
	"github.com/weirlb/weir/internal/network/vip"
)

const (
	// adoptionTimeout is how long the adoption of flows may delay the announcement of their address.
	adoptionTimeout = time.Second
	// assignmentTimeout is how long a round waits for the kernel to add the addresses that this node has claimed.
	assignmentTimeout = 50 * time.Millisecond
	// moveWindow is how long one confirmation by the other nodes serves for planned moves.
	moveWindow = 2 * time.Second
)

// tenures passes the state of the election to Mirror.Run. Its lock is held only briefly, because the election must
// not wait.
type tenures struct {
	mu      sync.Mutex
	byAddr  map[netip.Addr]vip.Tenure
	wanted  time.Time     // a planned move waits for the flows from before this time
	expires time.Time     // when deferrals resume, so that a move needs a new confirmation
	applied chan struct{} // closed when the next snapshot is in effect
}

func (t *tenures) snapshot() (byAddr map[netip.Addr]vip.Tenure, wanted time.Time, applied chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(t.byAddr, func(_ netip.Addr, t vip.Tenure) bool { return now.After(t.Until) })
	applied, t.applied = t.applied, make(chan struct{})
	return maps.Clone(t.byAddr), t.wanted, applied
}

// SetAddresses sets the virtual IPs with which flows move.
func (m *Mirror) SetAddresses(addrs []vip.Address) {
	all := make(map[netip.Addr]*offload.VirtualIP)
	for _, a := range addrs {
		group := append([]netip.Addr{a.IP}, a.Secondary...)
		v := m.options.Engine.VirtualIP(a.IP)
		if v == nil || !slices.Equal(v.Addrs, group) || !slices.Equal(v.Subnets, a.Subnets) {
			v = &offload.VirtualIP{Addrs: group, Subnets: a.Subnets}
		}
		for _, ip := range group {
			all[ip] = v
		}
	}
	m.options.Engine.SetVirtualIPs(all)
}

// Keeps implements vip.Keeper.
func (m *Mirror) Keeps(ip netip.Addr) bool { return m.options.Engine.VirtualIP(ip) != nil }

// Observe implements vip.Keeper.
func (m *Mirror) Observe(ip netip.Addr, t vip.Tenure) {
	v := m.options.Engine.VirtualIP(ip)
	if v == nil {
		return
	}
	if t.Role == vip.Standby || t.Taking {
		v.Lease.Store(nil)
	} else {
		v.Lease.Store(&offload.Lease{Until: t.Until, Leaving: t.Role == vip.Leaving, Draining: t.Draining})
	}
	m.tenures.mu.Lock()
	defer m.tenures.mu.Unlock()
	if t.Role != vip.Standby {
		v.Term.Store(t.Term) // under the lock, so that no round publishes this term and then yields as a standby
	}
	if before := m.tenures.byAddr[ip]; before.Claims != t.Claims || before.Other != t.Other || before.Taking != t.Taking {
		m.hurry()
	}
	for _, each := range v.Addrs {
		m.tenures.byAddr[each] = t
	}
}

// Await implements vip.Keeper.
func (m *Mirror) Await() {
	m.tenures.mu.Lock()
	applied := m.tenures.applied
	m.tenures.mu.Unlock()
	m.hurry()
	select {
	case <-applied:
	case <-time.After(adoptionTimeout):
	}
}

// Replicate reports whether the other nodes have the flows for a planned move. It does not block.
func (m *Mirror) Replicate(now time.Time) bool {
	m.tenures.mu.Lock()
	defer m.tenures.mu.Unlock()
	if !now.Before(m.tenures.expires) {
		m.tenures.expires = now.Add(moveWindow)
		m.tenures.wanted = now
		if attempted := m.options.Engine.PauseDeferrals(m.tenures.expires); attempted.After(now) {
			m.tenures.wanted = attempted
		}
	}
	m.hurry()
	return !m.Stats().current.Before(m.tenures.wanted)
}

// resync handles the addresses that this node has claimed since the last round.
func (m *Mirror) resync(tenures map[netip.Addr]vip.Tenure) {
	claimed := make(map[netip.Addr]bool)
	for ip, t := range tenures {
		if t.Role == vip.Owner && t.Claims != m.claims[ip] {
			claimed[ip] = true
			m.claims[ip] = t.Claims
		}
	}
	if len(claimed) > 0 {
		m.options.Engine.Resync(func(ip netip.Addr) bool { return claimed[ip] })
	}
}

// reroute makes the clients and servers on this host follow the IPv6 addresses that this node has claimed.
func (m *Mirror) reroute(tenures map[netip.Addr]vip.Tenure) {
	if m.Stats().OnHost == 0 {
		return
	}
	deadline := time.Now().Add(assignmentTimeout)
	for ip, t := range tenures {
		if ip.Is4() || t.Role != vip.Owner || t.Taking || t.Claims == m.rerouted[ip] {
			continue
		}
		done := m.options.Engine.Reroute(ip)
		for !done && time.Now().Before(deadline) {
			time.Sleep(time.Millisecond)
			done = m.options.Engine.Reroute(ip)
		}
		if done {
			m.rerouted[ip] = t.Claims
		}
	}
}

// adopt continues the other nodes' flows to this node's addresses. The latest records come first, and win conflicts.
func (m *Mirror) adopt(tenures map[netip.Addr]vip.Tenure) (adopted []location) {
	var records []*offload.Record
	m.mu.Lock()
	for _, r := range slices.SortedFunc(maps.Values(m.replicas), func(a, b *replica) int { return b.heard.Compare(a.heard) }) {
		for slot, e := range r.entries {
			switch t, known := tenures[e.Called()]; {
			case !known:
			case t.Role == vip.Standby:
				e.adopted = false
				delete(r.receipts, slot)
			case t.Role == vip.Owner && !e.adopted:
				adopted = append(adopted, location{r, slot})
				records = append(records, e.Record)
			}
		}
	}
	m.mu.Unlock()
	if len(records) == 0 || !m.options.Adopt(records) {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, l := range adopted {
		l.entry().adopted = true
	}
	return adopted
}

// yield drops this node's flows that the owners of their addresses have.
func (m *Mirror) yield(tenures map[netip.Addr]vip.Tenure) {
	stranded := func(ip netip.Addr) bool { return tenures[ip].Other != "" }
	if m.Stats().Movable == 0 || !m.options.Engine.HasMovable(stranded) {
		return
	}
	m.options.Engine.Yield(m.takenFlows(tenures))
}

// takenFlows returns the flows that other nodes have had as the current owners. A record from an earlier term is no
// proof: its node may have yielded the flow to this node since.
func (m *Mirror) takenFlows(tenures map[netip.Addr]vip.Tenure) map[offload.ID]bool {
	taken := make(map[offload.ID]bool)
	for node, r := range m.replicas {
		if time.Since(r.heard) >= silenceTimeout {
			continue
		}
		add := func(record *offload.Record) {
			if t := tenures[record.Called()]; t.Other == node && t.Term == record.Term {
				taken[record.ID()] = true
			}
		}
		for _, e := range r.entries {
			add(e.Record)
		}
		for _, receipt := range m.receipts[node] {
			add(receipt)
		}
	}
	return taken
}
