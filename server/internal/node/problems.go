package node

import (
	"strings"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/server/internal/problem"
)

// Diagnose implements problem.Source.
func (n *Node) Diagnose(l *problem.List) {
	var state admin.State
	n.Report(&state, n.topology.View(), admin.InCluster)
	self := n.Current()
	if self == nil || state.Cluster == nil {
		return
	}
	for _, m := range state.Cluster.Members {
		if m.State == cluster.MemberFailed.String() {
			l.Add(problem.NodeFailed, "node "+m.Name, "it does not respond at "+m.Address).Since = m.Since
		} else if m.StateUnwritable {
			l.Add(problem.NodeStateUnsaved, "node "+m.Name, "it cannot write its state file")
		}
	}
	members, _ := self.Members() // both calls fail only if the node has stopped
	known, _ := self.Roster()
	for _, m := range members {
		if m.NoUDP {
			l.Add(problem.NodeNoUDP, "node "+m.Name, "it responds at "+m.Addr.String()+" over TCP, but not over UDP")
		}
	}
	for node, cause := range self.Unjoined() {
		if !lastNodeAt(known, node).Forgotten {
			l.Add(problem.NodeNotJoined, "node "+node, "it has not joined the cluster: "+cause)
		}
	}
	summary := state.Cluster.Status()
	for _, name := range summary.Contested {
		l.Add(problem.NodeNameConflict, "node "+name, "several nodes have this name")
	}
	if len(summary.ConfigDrift) > 0 {
		f := l.Add(problem.NodesDiffer, "cluster", "the configuration differs on "+strings.Join(summary.ConfigDrift, ", "))
		f.Hint = `see "weir config diff ` + summary.ConfigDrift[0] + `"`
	} else if len(summary.TableDrift) > 0 {
		l.Add(problem.NodesDiffer, "cluster", "the hash tables differ for "+strings.Join(summary.TableDrift, ", "))
	}
}
