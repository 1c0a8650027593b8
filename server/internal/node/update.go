package node

import (
	"maps"
	"slices"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
)

// handleUpdate passes an update to the subscribers, and handles its health reports and membership changes.
func (n *Node) handleUpdate(u cluster.Update) {
	for _, sub := range n.subscribers {
		if sub.Update != nil {
			sub.Update(u)
		}
	}
	s := n.session
	var named []cluster.Key
	for _, c := range u.Cells {
		if _, ok := s.backends[c.Key]; ok {
			named = append(named, c.Key)
		}
	}
	if u.Missed {
		named = slices.AppendSeq(named, maps.Keys(s.backends))
	}
	n.handlePrimaries(u)
	if len(named) > 0 || u.Members || u.Settled {
		n.evaluateHealth(named)
	}
	if u.Members {
		n.logMembers()
	}
}

// Reconcile implements control.Reconciler. It only computes when Tick is due.
func (n *Node) Reconcile(time.Time) (next time.Time) {
	if n.session != nil {
		next = n.evaluationDue()
	}
	return next
}

func (n *Node) evaluationDue() time.Time {
	return n.loop.Grid.Next(n.session.evaluatedAt, evaluationInterval)
}

// HasOtherNodes reports whether another node of the cluster is alive.
func (n *Node) HasOtherNodes() bool {
	if n.session != nil {
		for _, state := range n.session.members {
			if state == cluster.MemberAlive {
				return true
			}
		}
	}
	return n.suspended != nil
}

// Tick implements control.Ticker.
func (n *Node) Tick(now time.Time) {
	s := n.session
	if s == nil {
		return
	}
	if !now.Before(n.evaluationDue()) {
		n.evaluateHealth(nil)
	}
	if now.Sub(s.driftCheckedAt) >= driftInterval {
		s.driftCheckedAt = now
		n.shareTicketKeys(now)
		n.publishTableSums()
		n.checkDrift(now)
	}
}

// logMembers logs which nodes have joined, left or failed.
func (n *Node) logMembers() {
	s := n.session
	members, err := s.node.Members()
	if err != nil {
		return // the node has stopped
	}
	alive := 0
	for _, m := range members {
		if m.Self || m.State == cluster.MemberAlive {
			alive++
		}
	}
	for _, m := range members {
		before, known := s.members[m.Name]
		if m.Self || (known && before == m.State) {
			continue
		}
		s.members[m.Name] = m.State
		for _, sub := range n.subscribers {
			if sub.MemberGone != nil && m.State != cluster.MemberAlive {
				sub.MemberGone(m.Name)
			}
		}
		log := n.log.With("node", m.Name, "address", m.Addr.String(), "members", alive)
		switch m.State {
		case cluster.MemberAlive:
			log.Info("cluster node joined", "version", m.Version)
			n.loop.Events.Info(admin.Event{Kind: "cluster", Text: "node " + m.Name + " joined"})
		case cluster.MemberLeft:
			log.Info("cluster node left")
			n.loop.Events.Info(admin.Event{Kind: "cluster", Text: "node " + m.Name + " left"})
		default:
			log.Warn("cluster node failed")
			n.loop.Events.Warning(admin.Event{Kind: "cluster", Text: "node " + m.Name + " failed"})
		}
	}
}
