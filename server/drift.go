package server

import (
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider/inventory"
)

const (
	// driftInterval is how often the configurations of the nodes are compared.
	driftInterval = time.Second
	// driftGrace is how long they may differ before that is logged, as during a rollout.
	driftGrace = 10 * time.Second
)

// drift is the state of a difference between the nodes' configurations.
type drift struct {
	since  time.Time // zero = no difference
	logged bool
}

// publishConfigSum tells the other nodes which configuration is in force.
func (s *Server) publishConfigSum() {
	if s.cluster == nil {
		return
	}
	if err := s.cluster.node.SetConfig(clusterConfigSum(s.reload.current), s.reload.generation); err != nil {
		s.log.Error("cluster: cannot publish configuration hash", "error", err)
	}
	s.publishRevision()
	if !s.sharesContainers() { // say so: otherwise, the others keep what an earlier process has told them
		_ = s.cluster.node.Set(cluster.Key(cluster.KindInventory), inventory.EncodeRecord(nil)) // fails as above
	}
}

// clusterConfigSum is the checksum of the settings that should be equal on all nodes. Addresses, logs and the sections cluster,
// admin and engine may differ, and so may the address of Docker, and the identity and peers of BGP.
func clusterConfigSum(cfg *config.Config) uint64 {
	shared := *cfg
	shared.Cluster, shared.Admin, shared.Engine = nil, config.Admin{}, config.Engine{}
	shared.Log, shared.AccessLog, shared.Metrics = config.Log{}, nil, nil
	if b := cfg.BGP; b != nil {
		shared.BGP = &config.BGP{Addresses: b.Addresses, Communities: b.Communities}
	}
	shared.EntryPoints = make(map[string]*config.EntryPoint, len(cfg.EntryPoints))
	for name, e := range cfg.EntryPoints {
		here := *e
		here.Address = ""
		shared.EntryPoints[name] = &here
	}
	if p := cfg.Providers; p != nil && p.Docker != nil { // each node reads its own one
		providers, docker := *p, *p.Docker
		docker.Endpoint, docker.Username, docker.Password, docker.TLS, docker.Share = "", "", "", nil, true
		providers.Docker, shared.Providers = &docker, &providers
	}
	sum := shared.Sum()
	return binary.BigEndian.Uint64(sum[:])
}

// checkDrift logs once that the configurations differ, and once that they no longer do.
func (s *Server) checkDrift(now time.Time) {
	t := s.cluster
	var groups []cluster.Group
	if err := t.node.Read(func(table *cluster.Store, m cluster.Members, _ *cluster.OperatorOrders) {
		groups = table.Groups(cluster.ConfigKey(), m)
	}); err != nil {
		return // the node has stopped
	}
	groups = slices.DeleteFunc(groups, func(g cluster.Group) bool { return !g.Known })
	switch {
	case len(groups) < 2:
		if t.drift.logged {
			s.log.Info("cluster: all nodes run the same configuration again")
			s.events.info(admin.Event{Kind: "cluster", Text: "all nodes run the same configuration again"})
		}
		t.drift = drift{}
	case t.drift.since.IsZero():
		t.drift.since = now
	case !t.drift.logged && now.Sub(t.drift.since) >= driftGrace:
		t.drift.logged = true
		var nodes []string
		for _, g := range groups {
			nodes = append(nodes, strings.Join(g.Members, ", "))
		}
		s.log.Warn("cluster: configurations differ between nodes; see weir members", "nodes", strings.Join(nodes, " / "))
		s.events.warning(admin.Event{Kind: "cluster", Text: "configurations differ between nodes: " + strings.Join(nodes, " / ")})
	}
}
