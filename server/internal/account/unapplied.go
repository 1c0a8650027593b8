package account

import (
	"context"
	"net/netip"
	"slices"
	"sync"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
)

// Unapplied returns the nodes on which a saved override may have no effect, because they use its servers under another
// service name. It asks all given nodes, because providers can give other names to nodes with the same files. The result
// includes a node that does not respond.
func (a *Account) Unapplied(ctx context.Context, self *node.Member, t cluster.Target, nodes []string) ([]string, error) {
	members, err := self.Members()
	if err != nil {
		return nil, err
	}
	members = slices.DeleteFunc(members, func(m cluster.MemberView) bool {
		return m.Self || !slices.Contains(nodes, m.Name)
	})
	ctx, cancel := context.WithTimeout(ctx, node.AckWait)
	defer cancel()
	view := a.topology.View()
	q := query{Action: coverAction, Target: t.Service, Servers: targetServers(view, t)}
	if !q.isCovered(view) {
		return nil, nil // the command undoes the override of a removed child
	}
	inDoubt := make([]bool, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		asking.Go(func() { inDoubt[i] = a.peers.ask(ctx, self, m.Name, q).Uncovered || ctx.Err() != nil })
	}
	asking.Wait()
	var unapplied []string
	for i, m := range members {
		if inDoubt[i] {
			unapplied = append(unapplied, m.Name)
		}
	}
	return unapplied, nil
}

// targetServers returns up to maxServers servers that an override affects.
func targetServers(v *topology.View, t cluster.Target) (servers []netip.AddrPort) {
	if t.Backend.IsValid() {
		return []netip.AddrPort{t.Backend}
	}
	service, _, _ := cluster.CutPart(t.Service)
	affected := v.Plan.Reachable(plan.ParseServiceKey(service))
	for _, b := range v.Backends {
		if affected[b.Service] && len(servers) < maxServers {
			servers = append(servers, b.Backend.Addr())
		}
	}
	return servers
}

// isCovered reports whether this node has the query's target, or none of its servers.
func (q query) isCovered(v *topology.View) bool {
	service, child, isChild := cluster.CutPart(q.Target)
	key := plan.ParseServiceKey(service)
	if isChild && slices.Contains(v.Plan.ChildKeys(key), key.Protocol.Key(child)) {
		return true
	}
	if !isChild && v.Pools[key] != nil {
		return true
	}
	return !slices.ContainsFunc(v.Backends, func(b topology.BackendView) bool {
		return b.Service.Protocol == key.Protocol && slices.Contains(q.Servers, b.Backend.Addr())
	})
}
