package operator

import (
	"context"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// Override applies an operator's order on this node and, in a cluster, on all nodes. The admin endpoint calls it.
func (op *Operator) Override(ctx context.Context, o admin.Order) (admin.Ordered, error) {
	if o.Steps != nil {
		return op.startCanary(ctx, o)
	}
	c, err := operatorOrderOf(o)
	if err != nil {
		return admin.Ordered{}, err
	}
	var affected int
	var failure error
	var t *node.Member
	if !op.loop.Do(ctx, func() {
		if op.node.IsSuspended() {
			failure = control.ErrSuspended
			return
		}
		t = op.node.Current()
		var key plan.ServiceKey
		if key, affected, failure = op.resolveTarget(&c, o); failure != nil {
			return
		}
		if c.Share > 0 {
			c.Value = op.topology.WeightForShare(key, c)
		}
		if t == nil {
			failure = op.issueLocally(c)
		}
	}) {
		return admin.Ordered{}, control.ErrStopping
	}
	if failure != nil {
		return admin.Ordered{}, failure
	}
	if t == nil {
		return orderedState(cluster.Acks{Holders: []string{control.HostName()}}, nil, affected), nil
	}
	if c, err = t.Issue(c); err != nil {
		return admin.Ordered{}, node.CommandError(err)
	}
	// The node also sends this update to Run's goroutine, but the order must be applied when this function returns.
	op.loop.Do(ctx, func() {
		if op.node.Current() == t {
			op.handleOrders(cluster.Update{Commands: []cluster.OperatorOrder{c}})
		}
	})
	acks, err := waitForAcks(t, ctx, c)
	if err != nil {
		return admin.Ordered{}, err
	}
	members, err := t.Members()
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

// resolveTarget sets the target of an order. It returns the service that the order names, and how many backends
// the order affects.
func (op *Operator) resolveTarget(c *cluster.OperatorOrder, o admin.Order) (key plan.ServiceKey, affected int, err error) {
	var keys []plan.ServiceKey
	for key := range op.topology.Pools() {
		if key.Matches(o.Service, o.Protocol) {
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 {
		keys = slices.DeleteFunc(op.topology.Plan().WeightedKeys(), func(key plan.ServiceKey) bool {
			return !key.Matches(o.Service, o.Protocol)
		})
	}
	switch {
	case len(keys) == 0:
		return key, 0, fmt.Errorf("%w: no %s with servers is named %s", admin.ErrNoSuch,
			strings.TrimSpace(o.Protocol+" service"), o.Service)
	case len(keys) > 1:
		return key, 0, fmt.Errorf("%w: several protocols have a service %s: set protocol", admin.ErrInvalid, o.Service)
	}
	key = keys[0]
	p := op.topology.Pool(key)
	if p == nil { // a weighted service
		affected, err = op.resolvePart(key, c, o)
		return key, affected, err
	}
	c.Service = key.String()
	if o.Backend == "" {
		return key, len(p.Backends()), nil
	}
	if m := p.FindByName(o.Backend); m != nil {
		c.Backend = m.Live().Addr()
		return key, 1, nil
	}
	addr, err := netip.ParseAddrPort(o.Backend)
	if err == nil && op.topology.HasOverride(c.Service, addr) { // the backend has been removed, and its order can still be undone
		c.Backend = addr
		return key, 0, nil
	}
	return key, 0, fmt.Errorf("%w: service %s has no backend %s; it has %s", admin.ErrNoSuch, o.Service, o.Backend, backendNames(p))
}

// backendNames lists the backends for an error message.
func backendNames(p *topology.Pool) string {
	var names []string
	for _, m := range p.Backends() {
		names = append(names, upstream.Show(m.Live().Addr()))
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
func (op *Operator) issueLocally(c cluster.OperatorOrder) error {
	c, err := op.topology.Overrides().Issue(c, time.Now())
	if err != nil {
		return node.CommandError(err)
	}
	op.log.Info("operator order", "what", orderText(c), "by", c.By)
	op.loop.Events.Info(orderEvent(c))
	op.topology.ApplyOverrides(c.Service)
	op.passOrders()
	return nil
}

// waitForAcks waits up to ackWait for all members to acknowledge an order.
func waitForAcks(t *node.Member, ctx context.Context, c cluster.OperatorOrder) (cluster.Acks, error) {
	ctx, cancel := context.WithTimeout(ctx, node.AckWait)
	defer cancel()
	for {
		acks, err := t.Acks(c)
		if err != nil || len(acks.Missing) == 0 || backoff.Sleep(ctx, node.AckPoll) != nil {
			return acks, err
		}
	}
}

// clusterOverrides returns the orders that this node knows.
func clusterOverrides(t *node.Member) *cluster.OperatorOrders {
	var all []cluster.OperatorOrder
	// An error means that the node has stopped, as the server will.
	_ = t.Read(func(_ *cluster.Store, _ cluster.Members, c *cluster.OperatorOrders) { all = c.All() })
	return cluster.NewOperatorOrders(t.Name, all)
}

// handleOrders applies new orders, whichever node received them.
func (op *Operator) handleOrders(n cluster.Update) {
	op.topology.SetOverrides(clusterOverrides(op.node.Current()))
	if n.Missed {
		op.topology.ApplyAllOverrides()
	}
	changed := make(map[string]bool)
	for _, c := range n.Commands {
		if !n.Missed && !changed[c.Service] {
			changed[c.Service] = true
			op.topology.ApplyOverrides(c.Service)
		}
	}
	op.passOrders()
}

// passOrders tells the orders to the processes that this one has replaced: they may have connections to a drained backend.
func (op *Operator) passOrders() {
	op.loop.Relay.Send(messageOrders, op.topology.Overrides().All())
}

// adoptOrders applies the orders of the process that has replaced this one.
func (op *Operator) adoptOrders(decode func(any) error) {
	var all []cluster.OperatorOrder
	if decode(&all) != nil {
		return
	}
	op.topology.SetOverrides(cluster.NewOperatorOrders("", all))
	op.topology.ApplyAllOverrides()
}

// shareOf converts a percentage to the unit of orders.
func shareOf(percent float64) int { return max(int(math.Round(percent*100)), 1) }

// resolvePart sets the target of an order for one of the services of a weighted one, and returns how many backends it affects.
func (op *Operator) resolvePart(key plan.ServiceKey, c *cluster.OperatorOrder, o admin.Order) (affected int, err error) {
	var names []string
	for _, child := range op.topology.Plan().WeightedChildren(key) {
		names = append(names, child.Service)
	}
	if o.Backend == "" || o.Drain != nil {
		return 0, fmt.Errorf("%w: service %s has no servers, but distributes to others: name one of %s", admin.ErrInvalid, o.Service, strings.Join(names, ", "))
	}
	part := cluster.PartOf(key.String(), o.Backend)
	ordered := op.topology.HasOverride(part, netip.AddrPort{}) // the service may have been removed, and its order can still be undone
	if !slices.Contains(names, o.Backend) && !ordered {
		return 0, fmt.Errorf("%w: service %s does not distribute to %q, but to %s", admin.ErrNoSuch, o.Service, o.Backend, strings.Join(names, ", "))
	}
	c.Service = part
	return len(op.topology.View().ChildBackends(key, o.Backend)), nil
}
