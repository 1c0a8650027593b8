package operator

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// Overrides returns the orders in force. The admin endpoint calls it.
func (op *Operator) Overrides() []admin.StandingOrder {
	var all []cluster.OperatorOrder
	op.loop.Do(context.Background(), func() { all = op.topology.Overrides().All() })
	return standingOrders(all, time.Now())
}

// standingOrders converts the orders in force, sorted by service and backend; those for a whole service come first.
func standingOrders(commands []cluster.OperatorOrder, now time.Time) []admin.StandingOrder {
	commands = slices.DeleteFunc(slices.Clone(commands), func(c cluster.OperatorOrder) bool { return !c.On })
	slices.SortStableFunc(commands, func(a, b cluster.OperatorOrder) int {
		return cmp.Or(cmp.Compare(a.Service, b.Service), a.Backend.Compare(b.Backend), cmp.Compare(a.Aspect, b.Aspect))
	})
	var out []admin.StandingOrder
	for _, c := range commands {
		service, protocol, target := orderTarget(c)
		o := admin.StandingOrder{
			Service: service, Protocol: protocol, Backend: target, Drained: c.Aspect == cluster.Drain, Weight: c.Value, Share: float64(c.Share) / 100,
			By: c.By, Node: c.Stamp.Node, Since: c.Given(now),
		}
		out = append(out, o)
	}
	return out
}

// orderTarget returns what an order is about: a service, and one of its backends, or one of the services to which it distributes. target
// is empty if it is the whole service.
func orderTarget(c cluster.OperatorOrder) (service, protocol, target string) {
	text, target, _ := cluster.CutPart(c.Service)
	if c.Backend.IsValid() {
		target = upstream.Show(c.Backend)
	}
	key := plan.ParseServiceKey(text)
	return key.Name, string(key.Protocol), target
}

// orderedState converts the result of an order that affects a number of backends.
func orderedState(acks cluster.Acks, members []cluster.MemberView, backends int) admin.Ordered {
	state := admin.Ordered{Acked: acks.Holders, Missing: acks.Missing, Backends: backends}
	for _, m := range members {
		if m.State == cluster.MemberFailed {
			state.Failed = append(state.Failed, m.Name)
		}
	}
	return state
}

// orderText describes an order, for the log.
func orderText(c cluster.OperatorOrder) string {
	name, _, part := orderTarget(c)
	target := "service " + name
	if part != "" {
		target = part + " of " + target
	}
	switch {
	case c.Aspect == cluster.Drain && c.On:
		return "drain " + target
	case c.Aspect == cluster.Drain:
		return "undrain " + target
	case c.On && c.Share > 0:
		return fmt.Sprintf("%g%% of the traffic for %s", float64(c.Share)/100, target)
	case c.On:
		return fmt.Sprintf("weight %d for %s", c.Value, target)
	}
	return "configured weight for " + target
}

// orderEvent returns an event about an operator's order.
func orderEvent(c cluster.OperatorOrder) admin.Event {
	e := admin.Event{Kind: "order", Text: orderText(c), By: c.By}
	e.Service, e.Protocol, e.Backend = orderTarget(c)
	return e
}
