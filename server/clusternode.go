package server

import (
	"fmt"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/discovery"
)

// clusterNode is this process as a node of a cluster. Only Run's goroutine uses it, except for node, the channels and pending.
type clusterNode struct {
	plan      *clusterPlan
	node      *cluster.Node
	evaluator *cluster.HealthEvaluator
	backends  map[cluster.Key]evaluatedBackend // whose health the evaluator decides
	pools     map[string]evaluatedPool         // that the evaluator has
	primaries map[string][]byte                // as last published, by pool

	updates chan cluster.Update
	closed  chan struct{}    // closed when updates is no longer read
	pending *pendingBackends // backends whose last probe failed or differs from the one before it

	evaluatedAt         time.Time
	failuresEvaluatedAt time.Time                      // when evaluateFailures last ran
	failuresPending     bool                           // evaluateFailures has to run again
	driftCheckedAt      time.Time                      // when checkDrift last ran
	tables              map[string]publishedTable      // as last published, by pool
	members             map[string]cluster.MemberState // as last logged
	drift               drift
}

// joinCluster starts this node, unless p is nil.
func (s *Server) joinCluster(p *clusterPlan) error {
	if p == nil {
		return nil
	}
	resolver, err := discovery.NewResolver(p.resolver)
	if err != nil {
		return fmt.Errorf("cluster.join: %w", err)
	}
	t := &clusterNode{
		plan: p, evaluator: cluster.NewHealthEvaluator(p.node), backends: make(map[cluster.Key]evaluatedBackend), pools: make(map[string]evaluatedPool),
		updates: make(chan cluster.Update), primaries: make(map[string][]byte),
		closed: make(chan struct{}), pending: newPendingBackends(), tables: make(map[string]publishedTable),
		members: make(map[string]cluster.MemberState),
	}
	t.node, err = cluster.New(cluster.NodeOptions{
		Name: p.name, Node: p.node, Bind: p.bind, Advertise: p.advertise, Version: s.options.Build.Version, Keys: p.keys, Join: p.join,
		Resolve: peers{resolver}.resolve, Profile: p.profile, StateFile: p.stateFile, Watch: t.sendUpdate, Receive: s.receiveStanding, Log: s.log,
	})
	if err != nil {
		return err
	}
	if err := t.node.Understand(rolloutFormat); err != nil {
		return err
	}
	s.cluster = t
	s.sharing.follow(t.node)
	s.acme.Join(&s.sharing)
	s.log.Info("cluster node started", "cluster", p.name, "node", p.node, "address", t.node.Addr().String(), "encrypted", len(p.keys) > 0,
		"state_file", p.stateFile)
	return nil
}

// leaveCluster tells the other nodes that this one stops.
func (s *Server) leaveCluster() {
	if s.cluster == nil {
		return
	}
	s.releaseAddresses()
	close(s.cluster.closed)
	if err := s.cluster.node.Leave(cluster.DefaultLeave); err != nil {
		s.log.Info("left the cluster; no other node confirmed", "error", err)
	}
}

// sendUpdate passes an update of the cluster to Run's goroutine.
func (t *clusterNode) sendUpdate(n cluster.Update) {
	select {
	case t.updates <- n:
	case <-t.closed:
	}
}

// channels are the channels by which Run's goroutine hears from the cluster. Without a cluster they are nil and block forever.
type channels struct {
	updates <-chan cluster.Update
	pending <-chan struct{}
	settled <-chan struct{}
}

func (t *clusterNode) channels() channels {
	if t == nil {
		return channels{}
	}
	return channels{updates: t.updates, pending: t.pending.ready, settled: t.node.Settled()}
}
