package server

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/network/vip"
)

// addressMoveLimit is how long a stop waits until another node has taken over the virtual addresses of this one.
const addressMoveLimit = 3 * time.Second

// virtualAddresses is what the server keeps beside the manager of the virtual addresses. Only Run's goroutine uses it, except for taken and
// fitness.
type virtualAddresses struct {
	plan      *plan           // whose addresses the manager has
	left      bool            // a process or manager before this one may have left addresses in the kernel
	inherited addressHandover // of that one
	taken     atomic.Uint64   // how often this node has taken an address
	fitness   fitness
}

// addressHandover is what a process tells the one that replaces it about the virtual addresses.
type addressHandover struct {
	Obstacle string      `json:"obstacle,omitempty"` // of addressObstacle
	Taken    uint64      `json:"taken,omitempty"`
	Memos    []vip.Memo  `json:"memos,omitempty"`
	Places   []vip.Place `json:"places,omitempty"`
}

func (s *Server) addressHandover() addressHandover {
	h := addressHandover{Obstacle: s.addressObstacle(), Taken: s.virtual.taken.Load()}
	if m := s.addresses.Load(); m != nil {
		h.Memos, h.Places = m.Memos(), m.Places()
	}
	return h
}

// inherit makes the next manager continue with the addresses of an earlier one.
func (v *virtualAddresses) inherit(h addressHandover) {
	v.left, v.inherited = true, h
	v.taken.Store(h.Taken)
}

// addressPlans plans the virtual addresses of the cluster.
func addressPlans(c *config.Cluster) (all []vip.Address) {
	if c == nil {
		return nil
	}
	for _, a := range c.Addresses {
		plan := vip.Address{Interface: a.Interface, Prefer: slices.Clone(a.Prefer), Preempt: a.Preempt}
		ip, _ := netip.ParseAddr(a.Address) // config has parsed it
		plan.IP = ip.Unmap()
		for _, with := range a.With {
			ip, _ := netip.ParseAddr(with)
			plan.With = append(plan.With, ip.Unmap())
		}
		all = append(all, plan)
	}
	return all
}

// addresses plans them with what depends on the entrypoints.
func (c *compiler) addresses() []vip.Address {
	all := addressPlans(c.cfg.Cluster)
	for i := range all {
		for _, p := range c.plan.entrypoints {
			all[i].Continued = all[i].Continued || p.kernel != nil && p.listensAt(all[i].IP)
		}
	}
	return all
}

// listensAt reports whether clients can reach the entrypoint at an address of this host.
func (p entrypointPlan) listensAt(addr netip.Addr) bool {
	return slices.ContainsFunc(p.addrs, func(a netip.AddrPort) bool {
		ip := a.Addr().Unmap()
		return !ip.IsValid() || ip.IsUnspecified() && ip.Is4() == addr.Is4() || ip == addr
	})
}

func witnessesOf(c *config.Cluster) (all []netip.Addr) {
	if c == nil {
		return nil
	}
	for _, w := range c.Witness {
		ip, _ := netip.ParseAddr(w)
		all = append(all, ip.Unmap())
	}
	return all
}

// isVirtual reports whether an address is among the virtual ones of the cluster.
func isVirtual(c *config.Cluster, ip netip.Addr) bool {
	return slices.ContainsFunc(addressPlans(c), func(a vip.Address) bool { return a.Has(ip.Unmap()) })
}

// useAddresses makes the virtual addresses of the present plan the active ones. With BGP alone, the manager has no addresses and only
// compares the services with the other nodes.
func (s *Server) useAddresses() {
	s.measureCoverage(false)
	s.updateFitness()
	v := &s.virtual
	if s.cluster == nil {
		return
	}
	m := s.addresses.Load()
	if m == nil && len(s.coverage.fronts) > 0 {
		m, v.plan = s.newAddressManager(), nil
		s.addresses.Store(m)
	}
	if m != nil && v.plan != s.plan {
		v.plan = s.plan
		m.SetWitnesses(s.plan.witnesses)
		m.Set(s.plan.addresses, v.left, v.inherited.Memos)
	}
	v.left = false
}

func (s *Server) newAddressManager() *vip.Manager {
	node, fit := s.cluster.node, &s.virtual.fitness
	fit.watchLoops(s, s.engine.EventLoops())
	return vip.New(vip.Options{
		Self: s.cluster.plan.node, Addr: node.Addr().Addr(), Fit: fit.look, Event: s.addressEvent, Log: s.log, Known: s.virtual.inherited.Places,
		Lost: func() (all []netip.Addr) {
			members, _ := node.Members()
			for _, m := range members {
				if m.State == cluster.MemberFailed {
					all = append(all, m.Addr.Addr().Unmap())
				}
			}
			return all
		},
		Send: func(message []byte) {
			if err := node.Signal(message); err != nil {
				s.log.Error("cannot tell the other nodes which virtual addresses this one has", "error", err)
			}
		},
	})
}

// receiveStanding handles what another node says about the virtual addresses.
func (s *Server) receiveStanding(from string, standing []byte) {
	if m := s.addresses.Load(); m != nil {
		m.Receive(from, standing)
	}
}

// releaseAddresses removes the virtual addresses from this host.
func (s *Server) releaseAddresses() {
	if m := s.addresses.Swap(nil); m != nil {
		m.Close()
	}
}

// leaveAddresses leaves them to the process that replaces this one, or to this one again if that fails.
func (s *Server) leaveAddresses() {
	s.virtual.inherit(s.addressHandover())
	if m := s.addresses.Swap(nil); m != nil {
		m.Abandon()
	}
}

// awaitsSuccessor reports whether a stop still has to wait until another node has the virtual addresses of this one.
func (s *Server) awaitsSuccessor(now time.Time) bool {
	m := s.addresses.Load()
	return m != nil && m.Holds() && now.Sub(s.stop.at) < addressMoveLimit
}

// addressEvent logs what has happened to a virtual address.
func (s *Server) addressEvent(e vip.Event) {
	log, text := s.log.With("address", e.IP.String()), "virtual address "+e.IP.String()
	if e.Node != "" {
		log = log.With("node", e.Node)
	}
	if e.Why != "" {
		log = log.With("reason", e.Why)
	}
	switch e.Kind {
	case vip.Taken:
		s.virtual.taken.Add(1)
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
	if e.Why != "" {
		text += ": " + e.Why
	}
	s.events.info(admin.Event{Kind: "cluster", Text: text})
}

// addAddresses adds the virtual addresses to the state of the cluster.
func (s *Server) addAddresses(out *admin.Cluster) {
	m := s.addresses.Load()
	if m == nil {
		return
	}
	out.VirtualAddressesTaken = s.virtual.taken.Load()
	for _, p := range m.Places() {
		out.VirtualAddresses = append(out.VirtualAddresses, admin.VirtualAddress{Address: p.IP.String(), Node: p.Node, Since: p.Since})
		for i := range out.Members {
			if out.Members[i].Name == p.Node {
				out.Members[i].Addresses = append(out.Members[i].Addresses, admin.VirtualAddress{Address: p.IP.String(), Since: p.Since})
			}
		}
	}
}

// moveAddress moves a virtual address to another node, by order of an operator.
func (s *Server) moveAddress(ctx context.Context, o admin.Move) error {
	m := s.addresses.Load()
	ip, err := netip.ParseAddr(o.Address)
	switch {
	case err != nil:
		return fmt.Errorf("%w: %q is not an IP address", admin.ErrInvalid, o.Address)
	case m == nil || len(s.view.Load().plan.addresses) == 0:
		return fmt.Errorf("%w: this weir has no virtual addresses", admin.ErrNoSuch)
	}
	ip = ip.Unmap()
	isThere := func() bool {
		return slices.ContainsFunc(m.Places(), func(p vip.Place) bool { return p.IP == ip && p.Node == o.Node })
	}
	if isThere() {
		return nil
	}
	if err := m.Move(ip, o.Node); err != nil {
		return fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	s.log.Info("operator order", "what", "move virtual address "+ip.String()+" to "+o.Node, "by", o.By)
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
