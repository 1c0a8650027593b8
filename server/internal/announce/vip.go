package announce

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/plan"
)

// addressMoveLimit is how long a shutdown or a move command waits for another node to take over a virtual IP.
const addressMoveLimit = 3 * time.Second

// virtualIPs is the state that outlives a vip.Manager. Only the control goroutine uses it, except for taken and eligibility.
type virtualIPs struct {
	plan        *plan.Plan      // the plan whose addresses the manager has
	left        bool            // an earlier process or manager may have left addresses in the kernel
	inherited   addressHandover // the state of that process or manager
	taken       atomic.Uint64   // how often this node has taken an address
	eligibility eligibility
}

// addressHandover is the state of the virtual IPs that a process passes to its successor.
type addressHandover struct {
	Reason      string             `json:"obstacle,omitempty"` // see ineligibleReason
	Taken       uint64             `json:"taken,omitempty"`
	States      []vip.AddressState `json:"memos,omitempty"`
	Assignments []vip.Assignment   `json:"places,omitempty"`
}

func (a *Announcer) addressHandover() addressHandover {
	h := addressHandover{Reason: a.ineligibleReason(), Taken: a.virtual.taken.Load()}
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

// updateManager gives the manager the virtual IPs of the active plan. With BGP alone, the manager has no addresses and only compares the services with the other nodes.
func (a *Announcer) updateManager() {
	v, node := &a.virtual, a.node.Current()
	if node == nil {
		return
	}
	m := a.manager.Load()
	if m == nil && len(a.coverage.groups) > 0 {
		m, v.plan = a.newManager(node), nil
		a.manager.Store(m)
	}
	if m != nil && v.plan != a.topology.Plan() {
		v.plan = a.topology.Plan()
		m.SetWitnesses(a.topology.Plan().Witnesses)
		m.Set(a.topology.Plan().Addresses, v.left, v.inherited.States)
	}
	v.left = false
}

func (a *Announcer) newManager(self *node.Member) *vip.Manager {
	fit := &a.virtual.eligibility
	fit.watchLoops(a.loop, a.topology.Engine().EventLoops())
	return vip.New(vip.Options{
		Self: self.Name, Addr: self.Addr().Addr(), Eligibility: fit.load, Event: a.logEvent, Log: a.log, Inherited: a.virtual.inherited.Assignments,
		LostNodes: func() (all []netip.Addr) {
			members, _ := self.Members()
			for _, m := range members {
				if m.State == cluster.MemberFailed {
					all = append(all, m.Addr.Addr().Unmap())
				}
			}
			return all
		},
		Send: func(message []byte) {
			if err := self.Signal(message); err != nil {
				a.log.Error("cannot tell the other nodes which virtual addresses this one has", "error", err)
			}
		},
	})
}

// receiveStanding handles what another node says about the virtual addresses.
func (a *Announcer) receiveStanding(from string, standing []byte) {
	if m := a.manager.Load(); m != nil {
		m.Receive(from, standing)
	}
}

// releaseAddresses removes the virtual addresses from this host.
func (a *Announcer) releaseAddresses() {
	if m := a.manager.Swap(nil); m != nil {
		m.Close()
	}
}

// leaveAddresses leaves them to the process that replaces this one, or to this one again if that fails.
func (a *Announcer) leaveAddresses() {
	a.virtual.inherit(a.addressHandover())
	if m := a.manager.Swap(nil); m != nil {
		m.Detach()
	}
}

// AwaitsMove reports whether a shutdown must still wait for another node to take over this node's virtual IPs.
func (a *Announcer) AwaitsMove(now time.Time) bool {
	return a.OwnsAddress() && now.Sub(a.loop.Phase().StopAt) < addressMoveLimit
}

// logEvent logs what has happened to a virtual address.
func (a *Announcer) logEvent(e vip.Event) {
	log, text := a.log.With("address", e.IP.String()), "virtual address "+e.IP.String()
	if e.Node != "" {
		log = log.With("node", e.Node)
	}
	if e.Reason != "" {
		log = log.With("reason", e.Reason)
	}
	switch e.Kind {
	case vip.Taken:
		a.virtual.taken.Add(1)
		log.Info("virtual address is on this node now")
		text += " is on this node now"
	case vip.Moving:
		log.Info("virtual address moves to another node")
		text += " moves to " + e.Node
	case vip.Released:
		log.Info("virtual address is no longer on this node")
		text += " is no longer on this node"
	case vip.Yielded:
		log.Warn("virtual address is no longer on this node")
		text += " is no longer on this node"
	case vip.Duplicate:
		log.Error("virtual address is in use by a host outside the cluster; remove it there")
		text += " is in use twice"
	case vip.InUse:
		log.Warn("virtual address is on no node")
		text += " is on no node"
	case vip.Blocked:
		log.Warn("connections through virtual address have ended: the network drops their packets when the node that has the address now sends them on; " +
			"allow its network port to use all source addresses")
		text += ": connections have ended with its move"
	}
	if e.Reason != "" {
		text += ": " + e.Reason
	}
	a.loop.Events.Info(admin.Event{Kind: "cluster", Text: text})
}

// addAddresses adds the virtual addresses to the state of the cluster.
func (a *Announcer) addAddresses(out *admin.Cluster) {
	m := a.manager.Load()
	if m == nil {
		return
	}
	out.VirtualAddressesTaken = a.virtual.taken.Load()
	for _, p := range m.Assignments() {
		out.VirtualAddresses = append(out.VirtualAddresses, admin.VirtualAddress{Address: p.IP.String(), Node: p.Node, Since: p.Since})
		for i := range out.Members {
			if out.Members[i].Name == p.Node {
				out.Members[i].Addresses = append(out.Members[i].Addresses, admin.VirtualAddress{Address: p.IP.String(), Since: p.Since})
			}
		}
	}
}

// MoveAddress moves a virtual IP to another node for an operator, and waits for the move. It is safe on any goroutine.
func (a *Announcer) MoveAddress(ctx context.Context, o admin.Move) error {
	m := a.manager.Load()
	ip, err := netip.ParseAddr(o.Address)
	switch {
	case err != nil:
		return fmt.Errorf("%w: %q is not an IP address", admin.ErrInvalid, o.Address)
	case m == nil || len(a.topology.View().Plan.Addresses) == 0:
		return fmt.Errorf("%w: this weir has no virtual addresses", admin.ErrNoSuch)
	}
	ip = ip.Unmap()
	isThere := func() bool {
		return slices.ContainsFunc(m.Assignments(), func(p vip.Assignment) bool { return p.IP == ip && p.Node == o.Node })
	}
	if isThere() {
		return nil
	}
	if err := m.Move(ip, o.Node); err != nil {
		return fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	a.log.Info("operator order", "what", "move virtual address "+ip.String()+" to "+o.Node, "by", o.By)
	ctx, cancel := context.WithTimeout(ctx, addressMoveLimit)
	defer cancel()
	look := time.NewTicker(20 * time.Millisecond)
	defer look.Stop()
	for !isThere() {
		select {
		case <-look.C:
		case <-ctx.Done():
			return fmt.Errorf("%s has not taken %s: see its log", o.Node, ip)
		}
	}
	return nil
}
