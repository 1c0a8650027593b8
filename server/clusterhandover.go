package server

import (
	"errors"
	"fmt"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/upstream"
)

// Two processes cannot have one node's address, and other nodes know a node by its name. So in an upgrade the old process closes its
// node without leaving, and the new one starts it again under the same name before the others miss it. From then on the old
// process judges its backends by its own probes, so that its remaining sessions leave a server that fails or is replaced.

// clusterAddressTimeout is how long the new process waits until the address is free.
const clusterAddressTimeout = 10 * time.Second

// takeClusterAddress makes the predecessor close its node.
func (p *predecessor) takeClusterAddress() error {
	if p == nil || !p.offer.Clustered {
		return nil
	}
	if err := p.link.Send(messageCluster, nil); err != nil {
		return err
	}
	m, err := p.link.Receive(time.Now().Add(clusterAddressTimeout))
	if err != nil {
		return fmt.Errorf("take over the cluster's address: %w", err)
	}
	m.CloseFiles()
	if m.Kind != messageCluster {
		return fmt.Errorf("take over the cluster's address: message %q", m.Kind)
	}
	return nil
}

// suspendCluster closes this node without telling the others.
func (s *Server) suspendCluster() {
	t := s.cluster
	if t == nil {
		return
	}
	s.leaveAddresses()
	s.suspended, s.cluster, s.clusterEvents = t, nil, channels{}
	s.sharing.follow(nil)
	close(t.closed)
	if err := t.node.Close(); err != nil {
		s.log.Warn("cluster: cannot close this node properly", "error", err)
	}
	s.probeAlone()
	s.publish()
}

// probeAlone makes the checkers decide, which have shared their work with other nodes so far.
func (s *Server) probeAlone() {
	var changes []healthChange
	for _, p := range s.pools {
		for _, b := range p.backends {
			if b.checker == nil {
				continue
			}
			b.assignment = cluster.ProbeAssignment{On: true, Of: 1}
			b.checker.SetSchedule(health.ProbeSchedule{})
			// The checker reports only changes, and the evaluator may not have applied the last one.
			if status := b.checker.Status(); status.Health == upstream.Down && status.Err != nil && b.live.Health() != upstream.Down {
				changes = append(changes, healthChange{p, b, upstream.Down, status.Err.Error()})
			}
		}
	}
	s.applyHealth(changes, time.Now())
}

// resumeCluster starts this node again after an upgrade has failed.
func (s *Server) resumeCluster() {
	t := s.suspended
	if t == nil {
		return
	}
	s.suspended = nil
	if err := s.joinCluster(t.plan); err != nil {
		s.log.Error("cannot join the cluster again; this node works alone: restart weir", "error", err)
		return
	}
	s.cluster.pending = t.pending // health checks report there
	s.clusterEvents = s.cluster.channels()
	s.handleOrders(cluster.Update{Missed: true})
	s.syncPrimaries()
	s.publishConfigSum()
	s.publish()
}

// errSuspended is the error of orders while the node changes from one process to another.
var errSuspended = errors.New("an upgrade is under way: try again when it has ended")
