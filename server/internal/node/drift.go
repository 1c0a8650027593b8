package node

import (
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/clustertag"
	"github.com/weirlb/weir/server/internal/plan"
)

const (
	// driftInterval is how often the configurations of the nodes are compared.
	driftInterval = time.Second
	// driftGrace is how long they may differ, as during a rollout, before that is logged.
	driftGrace = 10 * time.Second
)

// drift is the state of a difference between the nodes' configurations.
type drift struct {
	since  time.Time // zero if the configurations are equal
	logged bool
}

// defaultsKey is the key of the checksum of a node's written defaults. Earlier releases do not publish it.
const defaultsKey = cluster.Key(clustertag.DefaultsRecord)

// PublishDefaults publishes the checksum of the active configuration's written defaults.
func (m *Member) PublishDefaults(sum uint64) {
	_ = m.Set(defaultsKey, cluster.AppendSum(nil, sum)) // fails only if the node has stopped
}

// knownGroups groups the nodes that publish a checksum.
func knownGroups(store *cluster.Store, key cluster.Key, m cluster.Members) []cluster.Group {
	return slices.DeleteFunc(store.Groups(key, m), func(g cluster.Group) bool { return !g.Known })
}

// otherDefaults returns the nodes whose written defaults are known to differ from this node's.
func otherDefaults(store *cluster.Store, m cluster.Members, self string) (names []string) {
	for _, g := range knownGroups(store, defaultsKey, m) {
		if !slices.Contains(g.Members, self) {
			names = append(names, g.Members...)
		}
	}
	return names
}

// checkDrift logs once that the configurations differ, and once that they no longer do.
func (n *Node) checkDrift(now time.Time) {
	s := n.session
	var groups []cluster.Group
	if err := s.node.Read(func(table *cluster.Store, m cluster.Members, _ *cluster.OperatorOrders) {
		groups = knownGroups(table, cluster.ConfigKey(), m)
		if len(groups) < 2 {
			groups = knownGroups(table, defaultsKey, m)
		}
	}); err != nil {
		return // the node has stopped
	}
	switch {
	case len(groups) < 2:
		if s.drift.logged {
			n.log.Info("cluster: all nodes run the same configuration again")
			n.loop.Events.Info(admin.Event{Kind: "cluster", Text: "all nodes run the same configuration again"})
		}
		s.drift = drift{}
	case s.drift.since.IsZero():
		s.drift.since = now
	case !s.drift.logged && now.Sub(s.drift.since) >= driftGrace:
		s.drift.logged = true
		var nodes []string
		for _, g := range groups {
			nodes = append(nodes, strings.Join(g.Members, ", "))
		}
		list := strings.Join(nodes, " / ")
		n.log.Warn("cluster: configurations differ between nodes; see weir cluster nodes", "nodes", list)
		n.loop.Events.Warning(admin.Event{Kind: "cluster", Text: "configurations differ between nodes: " + list})
	}
}

// publishedTable is what the other nodes know of a pool's hash table.
type publishedTable struct {
	updates uint64 // Pool.Updates at the time
	sum     uint64
	ok      bool // the pool has a hash table
}

// publishTableSums sends the checksums of this node's hash tables to the other nodes.
func (n *Node) publishTableSums() {
	s := n.session
	logError := func(service plan.ServiceKey, err error) {
		if err != nil {
			n.log.Error("cluster: cannot publish hash table checksum", "service", service.Name, "error", err)
		}
	}
	for service, p := range n.topology.Pools() {
		old, known := s.tables[service]
		if p.Updates() == old.updates {
			continue
		}
		sum, ok := p.Live().TableSum()
		s.tables[service] = publishedTable{p.Updates(), sum, ok}
		switch {
		case known && old.ok == ok && old.sum == sum:
		case ok:
			logError(service, s.node.Set(cluster.TableKey(service.String()), cluster.AppendSum(nil, sum)))
		default:
			logError(service, s.node.Delete(cluster.TableKey(service.String())))
		}
	}
	for service, old := range s.tables {
		if n.topology.Pool(service) == nil {
			delete(s.tables, service)
			if old.ok {
				logError(service, s.node.Delete(cluster.TableKey(service.String())))
			}
		}
	}
}
