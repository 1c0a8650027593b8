// Package announce announces virtual IPs and BGP routes while the node can serve them.
package announce

import (
	"log/slog"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/network/bgp"
	"github.com/weirlb/weir/internal/network/sweep"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/topology"
)

// Announcer attracts clients to this node with virtual IPs and BGP routes while the node can serve them. Only the
// control goroutine may call its methods, unless a method says otherwise.
type Announcer struct {
	loop      *control.Loop
	log       *slog.Logger
	topology  *topology.Topology
	node      *node.Node
	stale     func() string
	replicate func(time.Time) bool
	sweeper   *sweep.Sweeper
	keeper    vip.Keeper
	flows     *flowLists

	virtual  virtualIPs
	manager  atomic.Pointer[vip.Manager] // nil unless the node is running and has virtual IPs or BGP routes
	provided providedAddresses
	coverage coverage
	routes   routes
	local    bgpAddresses
	rings    *rings
	speaker  atomic.Pointer[bgp.Speaker] // routes.speaker, for other goroutines
}

// New returns an announcer. stale returns why this node's configuration is too old to attract clients, or "". replicate
// reports whether the other nodes know the flows that they would take over, and servicesCurrent whether the Kubernetes
// Services are up to date. Both must be safe on any goroutine.
func New(loop *control.Loop, t *topology.Topology, n *node.Node, stale func() string,
	replicate func(time.Time) bool, sweeper *sweep.Sweeper, keeper vip.Keeper, servicesCurrent func() bool) *Announcer {
	a := &Announcer{
		loop: loop, log: loop.Log, topology: t, node: n, stale: stale, replicate: replicate, sweeper: sweeper,
		keeper: keeper,
	}
	a.virtual.attachments = attachments{loop: loop, topology: t}
	a.virtual.notifier.loop = loop
	a.local.loop = loop
	a.rings = newRings(loop, t, n)
	a.virtual.bursts = newBursts(loop)
	a.virtual.moves = newMover(loop)
	a.provided.loop, a.provided.sweeper = loop, sweeper
	a.provided.health = &nodeHealth{loop: loop, topology: t, node: n, current: servicesCurrent}
	a.flows = &flowLists{loop: loop, topology: t, node: n}
	n.Subscribe(node.Subscriber{Heartbeat: a.receiveHeartbeat, Update: a.flows.handleUpdate, Closing: a.stopManager})
	n.Subscribe(node.Subscriber{Heartbeat: a.flows.handleSignal})
	return a
}

// Reconcile implements control.Reconciler.
func (a *Announcer) Reconcile(now time.Time) (next time.Time) {
	a.provided.setPlan(&a.topology.Plan().Provided)
	a.local.setPlan(a.topology.Plan())
	a.measureCoverage(!now.Before(a.coverage.next), now)
	a.updateEligibility()
	a.updateManager()
	a.rings.update(a.routes.sent, a.provided.impaired)
	a.announceRoutes(now)
	if len(a.coverage.groups) == 0 {
		return next
	}
	return a.coverage.next
}

// Export implements control.Part.
func (a *Announcer) Export(p *control.Parcel) {
	switch p.Stage {
	case control.Offer:
		p.Put("addresses", a.addressHandover())
	case control.Transfer:
		a.exportSessions(p)
		p.Put("rings", a.rings.members())
	}
}

// Import implements control.Part.
func (a *Announcer) Import(p *control.Parcel) {
	switch p.Stage {
	case control.Offer:
		var h addressHandover
		p.Get("addresses", &h)
		a.virtual.inherit(h)
	case control.Transfer:
		a.importSessions(p)
		p.Get("rings", &a.rings.inherited)
		var probation time.Duration
		p.Get("probation", &probation) // from package upgrade
		a.virtual.probation = time.Now().Add(probation)
	}
}

// Report implements status.Reporter.
func (a *Announcer) Report(out *admin.State, _ *topology.View, _ admin.Part) {
	out.BGP = a.bgpSessions()
	if out.Cluster != nil {
		a.addAddresses(out.Cluster)
	}
}

// OwnsVirtualIP reports whether this node owns a virtual IP. It is safe on any goroutine.
func (a *Announcer) OwnsVirtualIP() bool {
	m := a.manager.Load()
	return m != nil && m.NeedsHandover()
}

// Owner is the node that has a virtual IP.
type Owner = vip.Assignment

// Owners returns the owners of all virtual IPs. It is safe on any goroutine.
func (a *Announcer) Owners() map[netip.Addr]Owner {
	owners := make(map[netip.Addr]Owner)
	if m := a.manager.Load(); m != nil {
		for _, o := range m.Assignments() {
			owners[o.IP] = o
		}
	}
	return owners
}
