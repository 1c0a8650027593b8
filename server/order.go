package server

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/server/internal/upgrade/handover"
	"github.com/weirlb/weir/upstream"
)

const (
	// ackWait is how long an order waits for the acknowledgements of the other nodes.
	ackWait = 3 * time.Second
	ackPoll = 20 * time.Millisecond
)

// order applies an operator's order on this node and, in a cluster, on all nodes. The admin endpoint calls it.
func (s *Server) order(ctx context.Context, o admin.Order) (admin.Ordered, error) {
	if o.Steps != nil {
		return s.startCanary(ctx, o)
	}
	c, err := operatorOrderOf(o)
	if err != nil {
		return admin.Ordered{}, err
	}
	var affected int
	var failure error
	var t *clusterNode
	if !s.do(ctx, func() {
		if s.suspended != nil {
			failure = errSuspended
			return
		}
		t = s.cluster
		if affected, failure = s.resolveTarget(&c, o); failure != nil {
			return
		}
		if c.Share > 0 {
			c.Value = s.weightForShare(c)
		}
		if t == nil {
			failure = s.issueLocally(c)
		}
	}) {
		return admin.Ordered{}, errStopping
	}
	if failure != nil {
		return admin.Ordered{}, failure
	}
	if t == nil {
		return orderedState(cluster.Acks{Holders: []string{hostName()}}, nil, affected), nil
	}
	if c, err = t.node.Issue(c); err != nil {
		return admin.Ordered{}, orderError(err)
	}
	// The node also sends this update to Run's goroutine, but the order must be applied when this function returns.
	s.do(ctx, func() {
		if s.cluster == t {
			s.handleOrders(cluster.Update{Commands: []cluster.OperatorOrder{c}})
		}
	})
	acks, err := t.waitForAcks(ctx, c)
	if err != nil {
		return admin.Ordered{}, err
	}
	members, err := t.node.Members()
	return orderedState(acks, members, affected), err
}

// operatorOrderOf converts an order; its target is still missing.
func operatorOrderOf(o admin.Order) (cluster.OperatorOrder, error) {
	c := cluster.OperatorOrder{By: o.By}
	switch {
	case o.Drain != nil:
		c.Aspect, c.On, c.Within = cluster.Drain, *o.Drain, int(math.Ceil(o.Over.Seconds()))
		if o.Over < 0 || c.Within > cluster.MaxWithin || !c.On && c.Within > 0 {
			return c, fmt.Errorf("%w: connections cannot end over %v: it must be from 0 to %v, and only with a drain", admin.ErrInvalid, o.Over, cluster.MaxWithin*time.Second)
		}
	case o.Weight != nil:
		c.Aspect, c.On, c.Value = cluster.Weight, true, *o.Weight
		if c.Value < 0 || c.Value > cluster.MaxWeight {
			return c, fmt.Errorf("%w: weight %d, from 0 to %d", admin.ErrInvalid, c.Value, cluster.MaxWeight)
		}
	case o.Share > 0:
		c.Aspect, c.On, c.Share = cluster.Weight, true, shareOf(o.Share)
	default:
		c.Aspect = cluster.Weight
	}
	return c, nil
}

// resolveTarget sets the target of an order and returns how many backends it affects.
func (s *Server) resolveTarget(c *cluster.OperatorOrder, o admin.Order) (affected int, err error) {
	var keys []string
	for key := range s.pools {
		if name, protocol := cutKey(key); name == o.Service && (o.Protocol == "" || o.Protocol == protocol) {
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 {
		if affected, found, err := s.resolvePart(c, o); found {
			return affected, err
		}
	}
	switch {
	case len(keys) == 0:
		return 0, fmt.Errorf("%w: no %s with servers is named %s", admin.ErrNoSuch,
			strings.TrimSpace(o.Protocol+" service"), o.Service)
	case len(keys) > 1:
		return 0, fmt.Errorf("%w: several protocols have a service %s: set protocol", admin.ErrInvalid, o.Service)
	}
	c.Service = keys[0]
	p := s.pools[c.Service]
	if o.Backend == "" {
		return len(p.backends), nil
	}
	if m := p.findByName(o.Backend); m != nil {
		c.Backend = m.live.Addr()
		return 1, nil
	}
	addr, err := netip.ParseAddrPort(o.Backend)
	if err == nil && s.hasOrder(c.Service, addr) { // the backend has been removed, and its order can still be undone
		c.Backend = addr
		return 0, nil
	}
	return 0, fmt.Errorf("%w: service %s has no backend %s; it has %s", admin.ErrNoSuch, o.Service, o.Backend, p.backendNames())
}

// hasOrder reports whether an order for a backend is in force.
func (s *Server) hasOrder(service string, addr netip.AddrPort) bool {
	return slices.ContainsFunc(s.orders.All(), func(c cluster.OperatorOrder) bool {
		return c.On && c.Service == service && c.Backend == netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port())
	})
}

// findByName returns the backend with an address as users write it, nil if there is none.
func (p *pool) findByName(text string) *poolBackend {
	for _, m := range p.backends {
		if upstream.Show(m.live.Addr()) == text {
			return m
		}
	}
	if addr, err := netip.ParseAddrPort(text); err == nil {
		return p.find(netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port()))
	}
	return nil
}

// backendNames lists the backends for an error message.
func (p *pool) backendNames() string {
	var names []string
	for _, m := range p.backends {
		names = append(names, upstream.Show(m.live.Addr()))
	}
	switch n := len(names); {
	case n == 0:
		return "none"
	case n > maxListedBackends:
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxListedBackends], ", "), n-maxListedBackends)
	}
	return strings.Join(names, ", ")
}

// maxListedBackends is the maximum number of backends in an error message.
const maxListedBackends = 10

// issueLocally applies an order without a cluster. It is in force until the process ends.
func (s *Server) issueLocally(c cluster.OperatorOrder) error {
	c, err := s.orders.Issue(c, time.Now())
	if err != nil {
		return orderError(err)
	}
	s.log.Info("operator order", "what", orderText(c), "by", c.By)
	s.events.info(orderEvent(c))
	s.applyOrders(c.Service)
	s.passOrders()
	return nil
}

// waitForAcks waits up to ackWait for all members to acknowledge an order.
func (t *clusterNode) waitForAcks(ctx context.Context, c cluster.OperatorOrder) (cluster.Acks, error) {
	ctx, cancel := context.WithTimeout(ctx, ackWait)
	defer cancel()
	for {
		acks, err := t.node.Acks(c)
		if err != nil || len(acks.Missing) == 0 || pause(ctx, ackPoll) != nil {
			return acks, err
		}
	}
}

// pause waits for d or until ctx ends.
func pause(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// orderError marks errors that the operator can correct as admin.ErrInvalid.
func orderError(err error) error {
	if errors.Is(err, cluster.ErrOrder) || errors.Is(err, cluster.ErrTooMany) || errors.Is(err, cluster.ErrKeyRing) || errors.Is(err, cluster.ErrPlain) {
		return fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	return err
}

// hostName identifies this process in replies if it is not in a cluster.
func hostName() string {
	name, err := os.Hostname()
	if err != nil {
		return "this weir"
	}
	return name
}

// orders returns the orders that this node knows.
func (t *clusterNode) orders() *cluster.OperatorOrders {
	var all []cluster.OperatorOrder
	// An error means that the node has stopped, as the server will.
	_ = t.node.Read(func(_ *cluster.Store, _ cluster.Members, c *cluster.OperatorOrders) { all = c.All() })
	return cluster.NewOperatorOrders(t.plan.node, all)
}

// handleOrders applies new orders, whichever node received them.
func (s *Server) handleOrders(n cluster.Update) {
	s.orders = s.cluster.orders()
	if n.Missed {
		s.applyAllOrders()
	}
	changed := make(map[string]bool)
	for _, c := range n.Commands {
		if !n.Missed && !changed[c.Service] {
			changed[c.Service] = true
			s.applyOrders(c.Service)
		}
	}
	s.passOrders()
}

// passOrders tells the orders to the processes that this one has replaced: they may have connections to a drained backend.
func (s *Server) passOrders() {
	for _, r := range s.replacedProcesses {
		_ = r.link.Send(messageOrders, s.orders.All()) // fails only if it is ending
	}
}

// adoptOrders applies the orders of the process that has replaced this one.
func (s *Server) adoptOrders(m *handover.Message) {
	var all []cluster.OperatorOrder
	if m.Decode(&all) != nil {
		return
	}
	s.orders = cluster.NewOperatorOrders("", all)
	s.applyAllOrders()
}

// applyAllOrders applies the orders in force to all services.
func (t *topology) applyAllOrders() {
	for name := range t.pools {
		t.applyOrders(name)
	}
	t.reweigh(t.plan.weightedKeys(), time.Now())
}

// applyOrders applies the orders in force for a service, if it exists: to the backends of its pool, or to its share in a weighted one.
func (t *topology) applyOrders(name string) {
	now := time.Now()
	if weighted, _, ok := cluster.CutPart(name); ok {
		if t.plan.weightedChildren(weighted) != nil {
			t.reweigh([]string{weighted}, now)
		}
		return
	}
	p, plan := t.pools[name], t.plan.pool(name)
	if p == nil {
		return
	}
	t.fill(p, name, plan, p.endpoints(plan.endpoints), now) // backends are neither added nor removed
	t.startTimedDrains(name, now)
}
