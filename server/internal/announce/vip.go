package announce

import (
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/plan"
)

// moveLimit returns how long a shutdown or a move command waits for another node to take over a virtual IP.
func moveLimit(p *plan.Plan) time.Duration {
	if slices.ContainsFunc(p.AddressConfigs, func(a config.ClusterAddress) bool { return a.Driver != nil }) {
		return 20 * time.Second
	}
	return time.Duration(3+len(p.VirtualIPs)/30) * time.Second // many addresses move in turns
}

// virtualIPs is the state that outlives a vip.Manager. Only the control goroutine uses it, except for taken,
// eligibility, notifier, bursts, losses and moves.
type virtualIPs struct {
	plan        *plan.Plan      // the plan whose addresses the manager has
	left        bool            // an earlier process or manager may have left addresses in the kernel
	inherited   addressHandover // the state of that process or manager
	taken       atomic.Uint64   // how often this node has taken an address
	watcher     *node.Member    // reports crashes to the manager
	probation   time.Time       // until when the previous process resumes if this process dies
	eligibility eligibility
	attachments attachments
	notifier    notifier
	bursts      *bursts
	losses      losses
	moves       *mover
}

// addressHandover is the state of the virtual IPs that a process passes to its successor.
type addressHandover struct {
	Reason      string             `json:"obstacle,omitempty"` // see ineligibleReason
	Taken       uint64             `json:"taken,omitempty"`
	States      []vip.AddressState `json:"memos,omitempty"`
	Assignments []vip.Assignment   `json:"places,omitempty"`
	Snapshot    []byte             `json:"snapshot,omitempty"` // only once the manager has stopped

	Notified map[netip.Addr]vip.State `json:"notified,omitempty"`
}

func (a *Announcer) addressHandover() addressHandover {
	h := addressHandover{Reason: a.ineligibleReason(), Taken: a.virtual.taken.Load()}
	h.Notified = a.virtual.notifier.states()
	if m := a.manager.Load(); m != nil {
		h.States, h.Assignments = m.ExportState(), m.Assignments()
	}
	return h
}

// inherit makes the next manager continue with the addresses of an earlier manager.
func (v *virtualIPs) inherit(h addressHandover) {
	v.left, v.inherited = true, h
	v.taken.Store(h.Taken)
}

// ExportSuspended implements control.SuspendedPart.
func (a *Announcer) ExportSuspended(p *control.Parcel) { p.Put("addresses", a.virtual.inherited) }

// ImportSuspended implements control.SuspendedPart.
func (a *Announcer) ImportSuspended(p *control.Parcel) {
	var h addressHandover
	p.Get("addresses", &h)
	if h.Snapshot != nil {
		a.virtual.inherit(h)
	}
}

// RemoveStale removes the virtual IPs that a crashed process has left. Call it before the entrypoints listen, so that
// they accept no client on an address that is about to move.
func (a *Announcer) RemoveStale(p *plan.Plan) {
	if a.virtual.left || len(p.VirtualIPs) == 0 {
		return
	}
	if err := vip.RemoveStale(p.VirtualIPs...); err != nil {
		a.log.Warn("cannot remove the virtual IPs of the previous process; they expire soon", "error", err)
	}
}

// updateManager gives the manager the virtual IPs of the active plan. With BGP alone, the manager has no addresses and
// only compares the services with the other nodes.
func (a *Announcer) updateManager() {
	v, self := &a.virtual, a.node.Current()
	if self == nil {
		return
	}
	m := a.manager.Load()
	if m == nil && len(a.coverage.groups) > 0 {
		m, v.plan = a.newManager(self), nil
		v.inherited.Snapshot = nil
		a.manager.Store(m)
	}
	if m != nil && v.plan != a.topology.Plan() && !a.provided.awaitsFilter() {
		v.plan = a.topology.Plan()
		v.notifier.configure(v.plan.AddressConfigs, self.Name, v.inherited.Notified)
		v.inherited.Notified = nil
		v.eligibility.stall.Store(int64(max(loopStall, v.plan.NodeTimeout)))
		m.SetNodeTimeout(v.plan.NodeTimeout)
		m.SetWitnesses(v.plan.Witnesses)
		m.Set(a.provided.attach(v.attachments.attach(v.plan, self.Name)), v.left, v.inherited.States)
	}
	if m != nil && v.watcher != self && len(v.plan.VirtualIPs) > 0 {
		v.watcher = self
		a.loop.Go(func() { self.WatchCrashes(m.Crashed) })
	}
	v.left = v.left && !a.loop.Phase().Ready() // a provider's addresses may still arrive
}

func (a *Announcer) newManager(self *node.Member) *vip.Manager {
	a.virtual.eligibility.stall.Store(int64(loopStall))
	a.virtual.eligibility.watchLoops(a.loop, a.topology.Engine().EventLoops())
	roster, _ := self.Roster() // fails only if the node has stopped
	return vip.New(vip.Options{
		Self: self.Name, Addr: self.Addr().Addr(), Eligibility: a.virtual.eligibility.load, Event: a.logEvent,
		Log: a.log, Inherited: a.virtual.inherited.Assignments, Sweeper: a.sweeper, Flows: a.flows.flowsOf,
		Snapshot: a.virtual.inherited.Snapshot,
		Grid:     a.loop.Grid,
		Joins:    len(a.topology.Plan().Start.Cluster.Join) > 0,
		HadPeers: slices.ContainsFunc(roster, func(k cluster.KnownNode) bool { return !k.Forgotten }),
		Instance: self.Name + " " + self.Addr().String(), Keeper: a.keeper,
		LocalFlows: a.flows.local, UnansweredFlows: a.flows.unanswered,
		HasClients: func() bool { return a.sweeper.HasClients() || a.flows.exist() },
		State:      a.virtual.notifier.observe,
		Replicate: func(now time.Time) bool {
			listed := a.flows.replicate(now) // even if the move stops waiting for the kernel's flows
			return a.replicate(now) && listed
		},
		LostNodes: func() map[string]netip.Addr {
			all := make(map[string]netip.Addr)
			members, _ := self.Members()
			for _, m := range members {
				if m.State == cluster.MemberFailed {
					all[m.Name] = m.Addr.Addr().Unmap()
				}
			}
			return all
		},
		Send: func(message []byte) {
			if err := self.Signal(message); err != nil {
				a.log.Error("cannot send the virtual IP heartbeat to the other nodes", "error", err)
			}
		},
	})
}

// receiveHeartbeat passes another node's heartbeat to the manager. It is safe on any goroutine.
func (a *Announcer) receiveHeartbeat(from string, data []byte) {
	if m := a.manager.Load(); m != nil {
		m.Receive(from, data)
	}
}

// Reannounce calls vip.Manager.Announce. It is safe on any goroutine.
func (a *Announcer) Reannounce(ip netip.Addr) {
	if m := a.manager.Load(); m != nil {
		m.Announce(ip)
	}
}

// stopManager stops the manager. If the node leaves the cluster, its virtual IPs are removed from this host. Otherwise
// they stay for the successor, or for this process if the upgrade fails.
func (a *Announcer) stopManager(leave bool) {
	if !leave {
		a.virtual.inherit(a.addressHandover())
	}
	switch m := a.manager.Swap(nil); {
	case m != nil && leave:
		m.Close()
		a.virtual.notifier.configure(nil, "", nil)
		a.sweeper.Flush()
	case m != nil:
		a.virtual.inherited.Snapshot = m.Detach()
		a.sweeper.SetAddresses(nil)
	}
	a.virtual.bursts.end()
	a.virtual.attachments.stop()
}

// AwaitsMove reports whether a shutdown must still wait for another node to take over this node's virtual IPs.
func (a *Announcer) AwaitsMove(now time.Time) bool {
	return a.OwnsVirtualIP() && now.Sub(a.loop.Phase().StopAt) < moveLimit(a.topology.Plan())
}

// addAddresses adds the virtual IPs to the state of the cluster.
func (a *Announcer) addAddresses(out *admin.Cluster) {
	m := a.manager.Load()
	if m == nil {
		return
	}
	out.VirtualAddressesTaken = a.virtual.taken.Load()
	moves := a.loop.Events.LastMoves()
	for _, p := range m.Assignments() {
		address := admin.VirtualAddress{Address: p.IP.String(), Since: p.Since}
		for i := range out.Members {
			if out.Members[i].Name == p.Node {
				out.Members[i].Addresses = append(out.Members[i].Addresses, address)
			}
		}
		address.Node = p.Node
		address.LastMove, address.LastMoveAt = lastMove(moves, address.Address, p.Node)
		out.VirtualAddresses = append(out.VirtualAddresses, address)
	}
}

const (
	loopCheckInterval = 250 * time.Millisecond
	// loopStall is how long an event loop may be unresponsive before this node gives up its virtual IPs.
	loopStall = time.Second
)

// ineligibleReason returns why this node should own no virtual IPs, or "". An ineligible node takes no addresses, and
// hands its own over to a node that is ready.
func (a *Announcer) ineligibleReason() string {
	switch {
	case a.loop.Phase().Stopping():
		return "stopping"
	case !a.loop.Phase().Serving(): // clients still reach the predecessor
		return a.virtual.inherited.Reason
	case !a.loop.Phase().Ready():
		return "this node is starting"
	}
	return a.stale()
}

// updateEligibility publishes whether this node may own addresses, and what it can serve.
func (a *Announcer) updateEligibility() {
	e := vip.Eligibility{Reason: a.ineligibleReason()}
	e.Ready = e.Reason == ""
	e.PausesMoves = a.loop.Phase().Role != control.Active
	e.Upgrading = e.PausesMoves || time.Now().Before(a.virtual.probation)
	if a.loop.Phase().Serving() {
		e.Services = a.coverage.measured
	}
	if last := a.virtual.eligibility.published.Load(); last == nil || *last != e {
		a.virtual.eligibility.published.Store(&e)
	}
}

// eligibility passes this node's eligibility from the control goroutine to the vip.Manager.
type eligibility struct {
	published atomic.Pointer[vip.Eligibility]
	pinged    []atomic.Int64 // by event loop: Unix nanoseconds of the unanswered ping, or 0
	stall     atomic.Int64   // loopStall, or a longer node timeout
}

// load returns the published eligibility, unless an event loop is stalled. It is safe on any goroutine.
func (e *eligibility) load() vip.Eligibility {
	current := *e.published.Load()
	for i := range e.pinged {
		if since := e.pinged[i].Load(); since != 0 && time.Now().UnixNano()-since > e.stall.Load() {
			current.Ready, current.Reason = false, "an event loop does not respond"
		}
	}
	return current
}

// watchLoops checks that each event loop responds, until the server ends. Only the first call has an effect.
func (e *eligibility) watchLoops(loop *control.Loop, loops []*eventloop.Loop) {
	if e.pinged != nil {
		return
	}
	e.pinged = make([]atomic.Int64, len(loops))
	loop.Every(loopCheckInterval, func(now time.Time) {
		for i, l := range loops {
			if l.Waiting() { // so it is not stalled
				continue
			}
			if e.pinged[i].CompareAndSwap(0, now.UnixNano()) && l.Post(func() { e.pinged[i].Store(0) }) != nil {
				e.pinged[i].Store(0) // the event loop has ended with the server
			}
		}
	})
}
