package node

import (
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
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

// checkDrift logs once that the configurations differ, and once that they no longer do.
func (n *Node) checkDrift(now time.Time) {
	t := n.session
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
			n.log.Info("cluster: all nodes run the same configuration again")
			n.loop.Events.Info(admin.Event{Kind: "cluster", Text: "all nodes run the same configuration again"})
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
		n.log.Warn("cluster: configurations differ between nodes; see weir members", "nodes", strings.Join(nodes, " / "))
		n.loop.Events.Warning(admin.Event{Kind: "cluster", Text: "configurations differ between nodes: " + strings.Join(nodes, " / ")})
	}
}

// publishedTable is what the other nodes know of a pool's hash table.
type publishedTable struct {
	updates uint64 // Pool.Updates at the time
	sum     uint64
	ok      bool // the pool has a hash table
}

// publishTableSums tells the other nodes the checksums of this node's hash tables.
func (n *Node) publishTableSums() {
	t := n.session
	for service, p := range n.topology.Pools() {
		if p.Updates() == t.tables[service].updates {
			continue
		}
		old, was := t.tables[service]
		sum, ok := p.Live().TableSum()
		t.tables[service] = publishedTable{p.Updates(), sum, ok}
		if was && old.ok == ok && old.sum == sum {
			continue
		}
		n.publishTableSum(service, sum, ok)
	}
	for service, old := range t.tables {
		if n.topology.Pool(service) == nil {
			delete(t.tables, service)
			if old.ok {
				n.publishTableSum(service, 0, false)
			}
		}
	}
}

func (n *Node) publishTableSum(service plan.ServiceKey, sum uint64, ok bool) {
	key := cluster.TableKey(service.String())
	var err error
	if ok {
		err = n.session.node.Set(key, cluster.AppendSum(nil, sum))
	} else {
		err = n.session.node.Delete(key)
	}
	if err != nil {
		n.log.Error("cluster: cannot publish hash table checksum", "service", service.String(), "error", err)
	}
}
