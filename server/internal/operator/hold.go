package operator

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
)

// holdCountInterval is how often a node counts, and tells the others, what is under way in a service that is held.
const holdCountInterval = 100 * time.Millisecond

// Hold holds a service on all nodes, or releases it. The admin endpoint calls it.
func (op *Operator) Hold(ctx context.Context, o admin.Hold) (admin.Held, error) {
	if o.For > cluster.MaxHold {
		return admin.Held{}, fmt.Errorf("%w: a service is held for at most %v", admin.ErrInvalid, cluster.MaxHold)
	}
	var key plan.ServiceKey
	var failure error
	if !op.loop.Do(ctx, func() {
		if op.node.IsSuspended() {
			failure = control.ErrSuspended
			return
		}
		if key, _, failure = op.resolveTarget(new(cluster.OperatorOrder), admin.Order{Service: o.Service, Protocol: o.Protocol}); failure != nil {
			return
		}
		h := cluster.Hold{Service: key.String(), For: o.For, By: o.By}
		op.adoptHold(h.After(op.topology.Pool(key).Hold().Hold, op.node.Name(), time.Now()), time.Now())
	}) {
		return admin.Held{}, control.ErrStopping
	}
	if failure != nil {
		return admin.Held{}, failure
	}
	ctx, cancel := context.WithTimeout(ctx, node.AckWait)
	defer cancel()
	for {
		held := op.heldService(key)
		if len(held.Missing) == 0 || backoff.Sleep(ctx, node.AckPoll) != nil {
			return held, nil
		}
	}
}

// adoptHold follows an order, which this node has got from an operator or from another node.
func (op *Operator) adoptHold(h cluster.Hold, now time.Time) {
	key := plan.ParseServiceKey(h.Service)
	p := op.topology.Pool(key)
	if p == nil || !h.Supersedes(p.Hold().Hold) || h.Past(now) {
		return
	}
	h.Open = 0

	text := "release service " + key.Name
	if h.For > 0 {
		text = fmt.Sprintf("hold service %s for %v", key.Name, h.For)
	}
	op.log.Info("operator order", "what", text, "by", h.By, "node", h.Stamp.Node)
	op.loop.Events.Info(admin.Event{Kind: "order", Text: text, By: h.By, Service: key.Name, Protocol: string(key.Protocol)})
	p.SetHold(topology.Hold{Hold: h, Until: now.Add(h.For)}, now)
	op.kernel.Reconcile(now) // before the count, see countUnseen
	op.countOpen(p, now)
	op.loop.Relay.Send(messageHold, h) // clients may wait there
}

// followHold follows an order of the process that has replaced this one.
func (op *Operator) followHold(decode func(any) error) {
	var h cluster.Hold
	if decode(&h) == nil {
		op.adoptHold(h, time.Now())
	}
}

// Tick implements control.Ticker. It counts the open connections of held services.
func (op *Operator) Tick(now time.Time) {
	for _, p := range op.topology.Pools() {
		if !p.Hold().Until.IsZero() && now.Sub(p.Hold().CountedAt) >= holdCountInterval {
			op.countOpen(p, now)
		}
	}
}

// Reconcile implements control.Reconciler. It only computes when Tick is due.
func (op *Operator) Reconcile(time.Time) (next time.Time) {
	for _, p := range op.topology.Pools() {
		if !p.Hold().Until.IsZero() {
			next = control.Earlier(next, p.Hold().CountedAt.Add(holdCountInterval))
		}
	}
	return next
}

// countOpen counts what is under way in a service, and tells the other nodes. It ends with the hold; the order is kept for a while, so
// that an older one is not taken for news.
func (op *Operator) countOpen(p *topology.Pool, now time.Time) {
	h, open := p.Hold(), 0
	defer func() { p.SetHold(h, now) }()
	for _, m := range p.Backends() {
		open += int(m.Live().Active())
	}
	if over := !now.Before(h.Until); over && !h.Until.IsZero() {
		h.Until, h.For, h.Published = time.Time{}, 0, false // a node that joins now must not hold the service again
	}
	h.CountedAt = now
	if h.Published && h.Open == open || op.node.Current() == nil {
		h.Open = open
		return
	}
	h.Open, h.Published = open, true
	if err := op.node.Current().Set(h.Record()); err != nil {
		op.log.Warn("cannot tell the other nodes about a held service", "service", h.Service, "error", err)
	}
}

// handleHolds follows the orders in an update of the cluster.
func (op *Operator) handleHolds(n cluster.Update) {
	now := time.Now()
	records := n.Cells
	if n.Missed {
		_ = op.node.Current().Read(func(t *cluster.Store, m cluster.Members, _ *cluster.OperatorOrders) { // fails only when the node has stopped
			for pool := range op.topology.Pools() {
				for _, h := range t.Holds(pool.String(), m) {
					key, value := h.Record()
					records = append(records, cluster.Record{Key: key, Value: value})
				}
			}
		})
	}
	for _, r := range records {
		if r.Key.Kind() != cluster.KindHold || r.Gone {
			continue
		}
		if h, err := cluster.ParseHold(r.Key, r.Value); err != nil {
			op.log.Warn("cannot read another node's order to hold a service", "node", r.Observer, "error", err)
		} else {
			op.adoptHold(h, now)
		}
	}
}

// HeldServices returns the services that are held. The admin endpoint calls it.
func (op *Operator) HeldServices() []admin.Held {
	var pools []plan.ServiceKey
	op.loop.Do(context.Background(), func() {
		for key, p := range op.topology.Pools() {
			if time.Now().Before(p.Hold().Until) {
				pools = append(pools, key)
			}
		}
	})
	slices.SortFunc(pools, plan.ServiceKey.Compare)
	var out []admin.Held
	for _, pool := range pools {
		out = append(out, op.heldService(pool))
	}
	return out
}

// heldService returns what the nodes say about a service.
func (op *Operator) heldService(pool plan.ServiceKey) admin.Held {
	var held admin.Held
	op.loop.Do(context.Background(), func() {
		held = admin.Held{Service: pool.Name, Protocol: string(pool.Protocol), Nodes: []admin.HeldNode{}, Missing: []string{}}
		p := op.topology.Pool(pool)
		if p == nil {
			return // removed by a reload
		}
		op.countOpen(p, time.Now())
		h := p.Hold()
		held.Until, held.By, held.Waiting = h.Until, h.By, p.Live().Stats().Waiting
		if op.node.Current() == nil {
			held.Nodes = append(held.Nodes, admin.HeldNode{Name: h.Stamp.Node, Open: h.Open})
			return
		}
		_ = op.node.Current().Read(func(t *cluster.Store, m cluster.Members, _ *cluster.OperatorOrders) { // fails only when the node has stopped
			copies := t.Holds(pool.String(), m)
			for _, name := range m.Names() {
				if c, ok := copies[name]; ok && c.Stamp.Compare(h.Stamp) >= 0 {
					held.Nodes = append(held.Nodes, admin.HeldNode{Name: name, Open: c.Open})
				} else {
					held.Missing = append(held.Missing, name)
				}
			}
		})
	})
	return held
}
