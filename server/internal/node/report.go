package node

import (
	"fmt"
	"slices"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// Report implements status.Reporter. It adds the cluster, and the reasons for the health of backends.
func (n *Node) Report(out *admin.State, v *topology.View, parts admin.Part) {
	self := n.Current()
	out.ClusterSuspended = n.IP().IsValid() && n.loop.Phase().HandingOver()
	if self == nil || parts&(admin.Backends|admin.InCluster) == 0 {
		return
	}
	n.addExplanations(out, v, out.Now)
	members, err := self.Members()
	stats, err2 := self.Stats()
	if err != nil || err2 != nil {
		return // the node has stopped
	}
	tables := []admin.Table{}
	var differing []string
	var traffic map[string]*admin.Rates
	_ = self.Read(func(store *cluster.Store, live cluster.Members, _ *cluster.OperatorOrders) {
		differing = otherDefaults(store, live, self.Name)
		traffic = sharedTraffic(store, live)
		for _, key := range plan.SortedKeys(v.Pools) {
			if o := v.Pools[key].Options(); o.Strategy == upstream.Maglev && o.Zones == nil { // each zone has its own table
				tables = append(tables, tableState(key, store.Groups(cluster.TableKey(key.String()), live)))
			}
		}
	})
	out.Cluster = clusterState(self.clusterName, self.Name, members, stats, tables)
	for i, m := range out.Cluster.Members {
		out.Cluster.Members[i].Traffic = traffic[m.Name]
		out.Cluster.Members[i].SameConfig = m.SameConfig && !slices.Contains(differing, m.Name)
	}
}

func clusterState(
	name, node string, members []cluster.MemberView, s cluster.Stats, tables []admin.Table,
) *admin.Cluster {
	out := &admin.Cluster{
		Name: name, Node: node, Settled: s.Settled, Encrypted: s.Encrypted, Awareness: s.Awareness,
		Members: memberStates(members), Tables: tables, Cells: s.Cells, Orders: s.Commands,
		GossipQueue: s.GossipQueue, GossipAgeSeconds: s.GossipAge.Seconds(), InboxWaitSeconds: s.InboxWait.Seconds(),
		Sent: admin.ClusterSent(s.Sent), Received: admin.ClusterReceived(s.Received),
		Dropped: map[string]uint64{
			"inbox-full": s.Dropped.Inbox, "overflow": s.Dropped.Overflow, "slow-member": s.Dropped.Streams,
			"undelivered": s.Dropped.Undelivered, "unsent": s.Dropped.Unsent, "connections": s.Dropped.Connections,
			"too-large": s.Dropped.Large,
		},
		Refused: map[string]uint64{
			"wrong-key": s.Refused.WrongKey, "wrong-label": s.Refused.WrongLabel, "malformed": s.Refused.Malformed,
			"unknown": s.Refused.Unknown, "order": s.Refused.Orders, "node": s.Refused.Nodes,
		},
		Saves: s.Saves, SavesFailed: s.SavesFailed,
	}
	for _, c := range s.Conflicts {
		out.Conflicts = append(out.Conflicts, admin.NameConflict{
			Name: c.Name, Holder: c.Holder.String(), Claimant: c.Claimant.String(),
			First: c.First, Last: c.Last, Count: c.Count, Alarm: c.Alarm,
		})
	}
	return out
}

// memberStates converts the members and marks those that run the same configuration as this node.
func memberStates(views []cluster.MemberView) []admin.Member {
	var self cluster.MemberView
	if i := slices.IndexFunc(views, func(v cluster.MemberView) bool { return v.Self }); i >= 0 {
		self = views[i]
	}
	out := make([]admin.Member, 0, len(views))
	for _, v := range views {
		m := admin.Member{
			Name: v.Name, Address: v.Addr.String(), Self: v.Self, State: v.State.String(), Since: v.Since,
			Version: v.Version, Awareness: v.Awareness, RTTSeconds: v.RTT.Seconds(), DelaySeconds: v.Delay.Seconds(),
			SameConfig:      v.Configured && self.Configured && v.Config == self.Config,
			StateUnwritable: v.Unsaved, StateUnusable: v.Unusable,
		}
		if !v.Self {
			m.LastHeard = v.Heard
		}
		if v.Doubt != cluster.Sure {
			m.Doubt = v.Doubt.String()
		}
		if v.Configured {
			m.ConfigHash, m.Generation = fmt.Sprintf("%016x", v.Config)[:12], v.Generation
		}
		out = append(out, m)
	}
	return out
}

// tableState converts the hash table checksums of a pool. The nodes in one group have the same table.
func tableState(key plan.ServiceKey, groups []cluster.Group) admin.Table {
	out := admin.Table{Service: key.Name, Protocol: string(key.Protocol), Groups: []admin.TableGroup{}}
	for _, g := range groups {
		group := admin.TableGroup{Members: g.Members}
		if g.Known {
			group.Sum = fmt.Sprintf("%016x", g.Sum)
		}
		out.Groups = append(out.Groups, group)
	}
	return out
}
