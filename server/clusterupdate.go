package server

import (
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
)

// handleClusterUpdate handles new orders, health reports and members.
func (s *Server) handleClusterUpdate(n cluster.Update) {
	t := s.cluster
	for _, d := range s.receiveCertificates(s.containers.notify(n)) {
		s.background.Go(func() { s.receiveRollout(d) })
	}
	var named []cluster.Key
	for _, c := range n.Cells {
		if _, ok := t.backends[c.Key]; ok {
			named = append(named, c.Key)
		}
	}
	if n.Missed {
		for key := range t.backends {
			named = append(named, key)
		}
	}
	for _, c := range n.Commands {
		s.log.Info("operator order", "what", orderText(c), "by", c.By, "node", c.Stamp.Node)
		s.events.info(orderEvent(c))
	}
	if len(n.Commands) > 0 || n.Missed {
		s.handleOrders(n)
	}
	s.handleHolds(n)
	s.handlePrimaries(n)
	if len(named) > 0 || n.Members || n.Settled {
		s.evaluateHealth(named)
	}
	if n.Members || n.Settled {
		s.acme.PeersChanged()
	}
	if n.Members {
		s.logMembers()
	}
}

// clusterTick does the periodic work that is due.
func (s *Server) clusterTick(now time.Time) {
	t := s.cluster
	if t.failuresPending {
		s.evaluateFailures(now)
	}
	if now.Sub(t.evaluatedAt) >= evaluationInterval {
		s.evaluateHealth(nil)
	}
	if now.Sub(t.driftCheckedAt) >= driftInterval {
		t.driftCheckedAt = now
		s.shareTicketKeys(now)
		s.publishTableSums()
		s.checkDrift(now)
	}
}

// logMembers logs which nodes have joined, left or failed.
func (s *Server) logMembers() {
	t := s.cluster
	members, err := t.node.Members()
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
		before, known := t.members[m.Name]
		if m.Self || known && before == m.State {
			continue
		}
		t.members[m.Name] = m.State
		if m.State != cluster.MemberAlive {
			s.rollouts.nodeGone(m.Name)
		}
		log := s.log.With("node", m.Name, "address", m.Addr.String(), "members", alive)
		switch m.State {
		case cluster.MemberAlive:
			log.Info("cluster node joined", "version", m.Version)
			s.events.info(admin.Event{Kind: "cluster", Text: "node " + m.Name + " joined"})
		case cluster.MemberLeft:
			log.Info("cluster node left")
			s.events.info(admin.Event{Kind: "cluster", Text: "node " + m.Name + " left"})
		default:
			log.Warn("cluster node failed")
			s.events.warning(admin.Event{Kind: "cluster", Text: "node " + m.Name + " failed"})
		}
	}
}
