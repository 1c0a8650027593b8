package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// Override drains a target or sets its weight on all nodes, or starts a canary.
func (op *Operator) Override(ctx context.Context, req admin.Order) (admin.Ordered, error) {
	if req.Steps != nil {
		return op.startCanary(ctx, req)
	}
	o, err := newOverride(req)
	if err != nil {
		return admin.Ordered{}, err
	}
	var t target
	var self *node.Member
	var switchover bool
	var wait time.Duration
	err = op.do(ctx, func() (err error) {
		if op.node.IsSuspended() {
			return control.ErrSuspended
		}
		t, err = op.resolve(req)
		if errors.Is(err, admin.ErrNoSuch) && !o.On {
			t, err = op.resolveRemoved(req, err)
		}
		if err != nil {
			return err
		}
		o.Target = t.Target
		if p := op.topology.Pool(t.key); p != nil && o.Aspect == cluster.Drain && o.On && p.DrainSwitchesOver(t.Backend) {
			switchover, wait = true, p.SwitchoverWait(time.Duration(o.Within)*time.Second)
		}
		if o.Share > 0 {
			o.Value = op.topology.WeightForShare(t.key, o)
		}
		if self = op.node.Current(); self == nil {
			return op.issueLocally(o)
		}
		return nil
	})
	if err != nil {
		return admin.Ordered{}, err
	}
	if self != nil {
		if o, err = self.Issue(o); err != nil {
			return admin.Ordered{}, node.CommandError(err)
		}
		// The node also sends this update to the control goroutine, but the override must be active on return.
		op.loop.Do(ctx, func() {
			if op.node.Current() == self {
				op.syncOverrides(cluster.Update{Commands: []cluster.OperatorOrder{o}})
			}
		})
	}
	op.loop.Settle(ctx)
	result, err := awaitAcks(ctx, self, t.backends, func() (cluster.Acks, error) { return self.Acks(o) })
	result.Switchover, result.SwitchoverWaitSeconds = switchover, wait.Seconds()
	if err != nil || self == nil {
		return result, err
	}
	unapplied, err := op.account.Unapplied(ctx, self, o.Target, result.Acked)
	result.Acked = slices.DeleteFunc(result.Acked, func(name string) bool { return slices.Contains(unapplied, name) })
	result.Missing = append(result.Missing, unapplied...)
	return result, err
}

// newOverride converts a request, except for its target.
func newOverride(req admin.Order) (cluster.OperatorOrder, error) {
	o := cluster.OperatorOrder{By: req.By, Aspect: cluster.Weight}
	switch {
	case req.Drain != nil:
		o.Aspect, o.On, o.Within = cluster.Drain, *req.Drain, int(math.Ceil(req.Over.Seconds()))
		if req.Over < 0 || o.Within > cluster.MaxWithin || (!o.On && o.Within > 0) {
			return o, fmt.Errorf("%w: connections cannot end over %v: it must be from 0 to %v, and only with a drain",
				admin.ErrInvalid, req.Over, cluster.MaxWithin*time.Second)
		}
	case req.Weight != nil:
		o.On, o.Value = true, *req.Weight
		if o.Value < 0 || o.Value > cluster.MaxWeight {
			return o, fmt.Errorf("%w: weight %d is not from 0 to %d", admin.ErrInvalid, o.Value, cluster.MaxWeight)
		}
	case req.Share > 0:
		o.On, o.Share = true, basisPoints(req.Share)
	}
	return o, nil
}

// basisPoints converts a percentage to the unit of cluster.OperatorOrder.Share.
func basisPoints(percent float64) int { return max(int(math.Round(percent*100)), 1) }

// target is what a command applies to: a service, one of its backends, or one child of a weighted service.
type target struct {
	cluster.Target
	key      plan.ServiceKey // the service that the command names
	backends int             // how many backends the command affects
}

// resolve finds the target of a request.
func (op *Operator) resolve(req admin.Order) (t target, err error) {
	var keys []plan.ServiceKey
	for key := range op.topology.Pools() {
		if key.Matches(req.Service, req.Protocol) {
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 {
		keys = slices.DeleteFunc(op.topology.Plan().WeightedKeys(), func(key plan.ServiceKey) bool {
			return !key.Matches(req.Service, req.Protocol)
		})
	}
	switch {
	case len(keys) == 0:
		if nested := op.nestedPools(req); len(nested) > 0 {
			return t, fmt.Errorf("%w: service %s has no servers, but distributes to others: name one of %s",
				admin.ErrNoSuch, req.Service, strings.Join(nested, ", "))
		}
		kind := strings.TrimSpace(req.Protocol + " service")
		return t, fmt.Errorf("%w: no %s with servers is named %s", admin.ErrNoSuch, kind, req.Service)
	case len(keys) > 1:
		return t, fmt.Errorf("%w: several protocols have a service %s: set protocol", admin.ErrInvalid, req.Service)
	}
	pool := op.topology.Pool(keys[0])
	if pool == nil {
		return op.resolveChild(keys[0], req)
	}
	t.key, t.Service = keys[0], keys[0].String()
	unlisted := op.topology.Drains().Unlisted(t.key)
	isNamed := func(b *topology.Backend) bool { return upstream.Show(b.Live().Addr()) == req.Backend }
	if req.Backend == "" {
		t.backends = len(pool.Backends())
	} else if b := pool.FindByName(req.Backend); b != nil {
		if req.Share > 0 && isIdleBackup(pool.Live(), b.Live()) {
			return t, fmt.Errorf("%w: %s is a backup, so it gets no traffic while a preferred server is usable; "+
				"give it the priority of the other servers first", admin.ErrInvalid, req.Backend)
		}
		t.Backend, t.backends = b.Live().Addr(), 1
	} else if i := slices.IndexFunc(unlisted, isNamed); i >= 0 {
		t.Backend, t.backends = unlisted[i].Live().Addr(), 1
	} else if addr, err := netip.ParseAddrPort(req.Backend); err == nil && op.topology.HasOverride(t.Service, addr) {
		t.Backend = addr // the backend was removed, but its override can still be undone
	} else {
		return t, fmt.Errorf("%w: service %s has no backend %s; it has %s",
			admin.ErrNoSuch, req.Service, req.Backend, backendNames(pool))
	}
	return t, nil
}

// resolveRemoved finds the target of an override that has outlasted its service, or returns notFound.
func (op *Operator) resolveRemoved(req admin.Order, notFound error) (target, error) {
	backend, err := netip.ParseAddrPort(req.Backend)
	if err != nil && req.Backend != "" {
		return target{}, notFound
	}
	for _, protocol := range []plan.Protocol{plan.TCP, plan.UDP, plan.HTTP} {
		key := protocol.Key(req.Service)
		if key.Matches(req.Service, req.Protocol) && op.topology.HasOverride(key.String(), backend) {
			return target{Target: cluster.Target{Service: key.String(), Backend: backend}, key: key}, nil
		}
	}
	return target{}, notFound
}

// nestedPools returns the names of the services with servers that are nested in the service of a request.
func (op *Operator) nestedPools(req admin.Order) (names []string) {
	for _, protocol := range []plan.Protocol{plan.TCP, plan.UDP, plan.HTTP} {
		parent := protocol.Key(req.Service)
		if !parent.Matches(req.Service, req.Protocol) {
			continue
		}
		for key := range op.topology.Plan().Reachable(parent) {
			if op.topology.Pool(key) != nil {
				names = append(names, key.Name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// isIdleBackup reports whether a pool uses servers that it prefers to b.
func isIdleBackup(p *upstream.Pool, b *upstream.Backend) bool {
	return p.IsBackup(b) && b.Endpoint().Priority > p.Stats().Tier
}

// resolveChild finds the child of a weighted service that req.Backend names.
func (op *Operator) resolveChild(key plan.ServiceKey, req admin.Order) (t target, err error) {
	var names []string
	for _, child := range op.topology.Plan().WeightedChildren(key) {
		names = append(names, child.Service)
	}
	if req.Backend == "" || req.Drain != nil {
		return t, fmt.Errorf("%w: service %s has no servers, but distributes to others: name one of %s",
			admin.ErrInvalid, req.Service, strings.Join(names, ", "))
	}
	t.key, t.Service = key, cluster.PartOf(key.String(), req.Backend)
	// The override of a removed child can still be undone.
	if !slices.Contains(names, req.Backend) && !op.topology.HasOverride(t.Service, netip.AddrPort{}) {
		return t, fmt.Errorf("%w: service %s does not distribute to %q, but to %s",
			admin.ErrNoSuch, req.Service, req.Backend, strings.Join(names, ", "))
	}
	t.backends = len(op.topology.View().ChildBackends(key, req.Backend))
	return t, nil
}

// backendNames lists the backends for an error message.
func backendNames(pool *topology.Pool) string {
	const maxListed = 10
	var names []string
	for _, b := range pool.Backends() {
		names = append(names, upstream.Show(b.Live().Addr()))
	}
	if len(names) > maxListed {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxListed], ", "), len(names)-maxListed)
	}
	return cmp.Or(strings.Join(names, ", "), "none")
}

// setting is what an override changes: the drain or the weight of a target.
type setting struct {
	target cluster.Target
	aspect cluster.OrderKind
}

func settingOf(o cluster.OperatorOrder) setting { return setting{o.Target, o.Aspect} }

// issueLocally applies an override without a cluster.
func (op *Operator) issueLocally(o cluster.OperatorOrder) error {
	previous := op.topology.Overrides().All()
	o, err := op.topology.Overrides().Issue(o, time.Now())
	if err != nil {
		return node.CommandError(err)
	}
	op.topology.ApplyOverrides(o.Service)
	ends := func(p cluster.OperatorOrder) bool { return p.On && settingOf(p) == settingOf(o) }
	if !slices.Contains(previous, o) && (o.On || slices.ContainsFunc(previous, ends)) {
		op.logCommand(overrideEvent(o))
	}
	op.relayOverrides()
	return nil
}

// syncOverrides copies the cluster's overrides to the topology, and applies those that an update affects.
func (op *Operator) syncOverrides(u cluster.Update) {
	for _, o := range op.topology.Overrides().All() {
		if o.On {
			op.begun[settingOf(o)] = true
		}
	}
	self := op.node.Current()
	var all []cluster.OperatorOrder
	// Read fails only if the node has stopped, in which case the server is stopping too.
	_ = self.Read(func(_ *cluster.Store, _ cluster.Members, o *cluster.OperatorOrders) { all = o.All() })
	op.topology.SetOverrides(cluster.NewOperatorOrders(self.Name, all))
	if u.Missed {
		op.topology.ApplyAllOverrides()
	}
	applied := make(map[string]bool)
	for _, o := range u.Commands {
		if !u.Missed && !applied[o.Service] {
			applied[o.Service] = true
			op.topology.ApplyOverrides(o.Service)
		}
	}
	op.relayOverrides()
}

// renameOverrides copies overrides to the services that were renamed at this process's start. The other nodes may know
// later commands than the state file did.
func (op *Operator) renameOverrides() {
	var renamed []cluster.OperatorOrder
	for _, o := range op.topology.Overrides().All() {
		if name := op.topology.CurrentName(o.Service); name != o.Service {
			o.Service = name
			renamed = append(renamed, o)
		}
	}
	if len(renamed) > 0 {
		op.node.PublishRenamed(renamed)
	}
}

// relayOverrides sends the overrides to the replaced processes, which may have connections to a drained backend.
func (op *Operator) relayOverrides() {
	op.loop.Relay.Send(messageOverrides, op.topology.Overrides().All())
}

// Overrides returns the active overrides.
func (op *Operator) Overrides() []admin.StandingOrder {
	var all []cluster.OperatorOrder
	op.loop.Call(func() { all = op.topology.Overrides().All() })
	return activeOverrides(all, time.Now())
}

// activeOverrides converts the active overrides, sorted by service and backend. Those of a whole service come first.
func activeOverrides(all []cluster.OperatorOrder, now time.Time) (out []admin.StandingOrder) {
	all = slices.DeleteFunc(slices.Clone(all), func(o cluster.OperatorOrder) bool { return !o.On })
	slices.SortStableFunc(all, func(a, b cluster.OperatorOrder) int {
		return cmp.Or(cmp.Compare(a.Service, b.Service), a.Backend.Compare(b.Backend), cmp.Compare(a.Aspect, b.Aspect))
	})
	for _, o := range all {
		service, protocol, backend := targetNames(o.Target)
		out = append(out, admin.StandingOrder{
			Service: service, Protocol: protocol, Backend: backend, Drained: o.Aspect == cluster.Drain, Weight: o.Value,
			Share: float64(o.Share) / 100, By: o.By, Node: o.Stamp.Node, Since: o.Given(now),
		})
	}
	return out
}

// targetNames returns a target as the admin API names it. backend is an address, the child of a weighted service, or
// empty for the whole service.
func targetNames(t cluster.Target) (service, protocol, backend string) {
	text, backend, _ := cluster.CutPart(t.Service)
	if t.Backend.IsValid() {
		backend = upstream.Show(t.Backend)
	}
	key := plan.ParseServiceKey(text)
	return key.Name, string(key.Protocol), backend
}

// overrideEvent describes an override for logCommand.
func overrideEvent(o cluster.OperatorOrder) (e admin.Event) {
	e.Service, e.Protocol, e.Backend = targetNames(o.Target)
	name := "service " + e.Service
	e.By = o.By
	if e.Backend != "" {
		name = e.Backend + " of " + name
	}
	switch {
	case o.Aspect == cluster.Drain && o.On:
		e.Text = "drain " + name
	case o.Aspect == cluster.Drain:
		e.Text = "undrain " + name
	case o.On && o.Share > 0:
		e.Text = fmt.Sprintf("%g%% of the traffic for %s", float64(o.Share)/100, name)
	case o.On:
		e.Text = fmt.Sprintf("weight %d for %s", o.Value, name)
	default:
		e.Text = "configured weight for " + name
	}
	return e
}
