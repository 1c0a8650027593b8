// Package operator carries out the drain, weight, hold and canary commands.
package operator

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/kernel"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// The kinds of messages to replaced processes.
const (
	messageOrders = "orders"
	messageHold   = "hold"
)

// Operator carries out the admin commands that override the configuration: drain, weight, canary, hold and primary. The
// admin endpoint calls its methods on any goroutine.
type Operator struct {
	control.Stateless // the topology holds the overrides and passes them on
	loop              *control.Loop
	log               *slog.Logger
	topology          *topology.Topology
	node              *node.Node
	kernel            *kernel.Forwarder
}

// New returns an operator that also applies the commands of other nodes and of a successor.
func New(loop *control.Loop, t *topology.Topology, n *node.Node, k *kernel.Forwarder) *Operator {
	op := &Operator{loop: loop, log: loop.Log, topology: t, node: n, kernel: k}
	n.Subscribe(node.Subscriber{Joined: func() { op.handleOrders(cluster.Update{Missed: true}) }, Update: op.handleUpdate})
	loop.Relay.Handle(messageOrders, op.adoptOrders)
	loop.Relay.Handle(messageHold, op.followHold)
	return op
}

func (op *Operator) handleUpdate(u cluster.Update) {
	for _, c := range u.Commands {
		op.log.Info("operator order", "what", orderText(c), "by", c.By, "node", c.Stamp.Node)
		op.loop.Events.Info(orderEvent(c))
	}
	if len(u.Commands) > 0 || u.Missed {
		op.handleOrders(u)
	}
	op.handleHolds(u)
}

// SetPrimary makes a server the primary of its service on all nodes.
func (op *Operator) SetPrimary(ctx context.Context, want admin.SetPrimary) (admin.Ordered, error) {
	var self *node.Member
	var service plan.ServiceKey
	var record health.PrimaryRecord
	err := control.ErrStopping
	op.loop.Do(ctx, func() {
		self = op.node.Current()
		service, record, err = op.appointPrimary(want)
	})
	switch {
	case err != nil:
		return admin.Ordered{}, err
	case self == nil:
		return admin.Ordered{Acked: []string{control.HostName()}, Backends: 1}, nil
	}
	return awaitPrimary(self, ctx, service, record)
}

// appointPrimary applies an operator's choice of a primary on this node.
func (op *Operator) appointPrimary(want admin.SetPrimary) (service plan.ServiceKey, record health.PrimaryRecord, err error) {
	if op.loop.Phase().HandingOver() {
		return service, record, control.ErrSuspended
	}
	var target cluster.OperatorOrder
	service, _, err = op.resolveTarget(&target, admin.Order{Service: want.Service, Protocol: "tcp", Backend: want.Backend})
	if err != nil {
		return service, record, err
	}
	if !op.topology.Plan().Pool(service).ElectsPrimary() {
		return service, record, fmt.Errorf("%w: weir does not elect the primary of service %s: that takes a postgres, mysql or redis check "+
			"with role: primary and without sentinel", admin.ErrInvalid, want.Service)
	}
	if record, err = op.topology.Primaries().Appoint(service, target.Backend); err != nil {
		return service, record, fmt.Errorf("%w: cannot make %s the primary: %w", admin.ErrInvalid, want.Backend, err)
	}
	text := fmt.Sprintf("%s is the primary of service %s", upstream.Show(target.Backend), want.Service)
	op.log.Info("operator order", "what", text, "by", want.By)
	op.loop.Events.Info(admin.Event{Kind: "order", Service: want.Service, Protocol: "tcp", Backend: upstream.Show(target.Backend), Text: text, By: want.By})
	return service, record, nil
}

// awaitPrimary waits up to ackWait until all members have published a record that is at least as recent.
func awaitPrimary(t *node.Member, ctx context.Context, service plan.ServiceKey, want health.PrimaryRecord) (admin.Ordered, error) {
	ctx, cancel := context.WithTimeout(ctx, node.AckWait)
	defer cancel()
	for {
		var acks cluster.Acks
		err := t.Read(func(store *cluster.Store, m cluster.Members, _ *cluster.OperatorOrders) {
			for _, name := range m.Names() {
				r, _ := store.Get(name, cluster.PrimaryKey(service.String()))
				if got, err := health.DecodePrimaryRecord(r.Value); err == nil && got.Term >= want.Term {
					acks.Holders = append(acks.Holders, name)
				} else {
					acks.Missing = append(acks.Missing, name)
				}
			}
		})
		if err != nil {
			return admin.Ordered{}, err
		}
		if len(acks.Missing) == 0 || backoff.Sleep(ctx, node.AckPoll) != nil {
			members, err := t.Members()
			return orderedState(acks, members, 1), err
		}
	}
}
