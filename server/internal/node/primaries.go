package node

import (
	"bytes"
	"slices"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
)

// Every node publishes its merged record of each service's primary. So a record survives as long as one node or disk does, and nodes of earlier releases relay it without understanding it.

// PublishPrimaries implements topology.ClusterDelegate. It sends only the records that have changed.
func (n *Node) PublishPrimaries(entries map[plan.ServiceKey]topology.PrimaryEntry) {
	s := n.session
	for service, e := range entries {
		value := e.Record.Encode()
		if bytes.Equal(value, s.primaries[service]) {
			continue
		}
		s.primaries[service] = value
		if err := s.node.Set(cluster.PrimaryKey(service.String()), value); err != nil {
			n.log.Error("cluster: cannot publish the primary", "service", service.Name, "error", err)
		}
	}
	for service := range s.primaries {
		if _, ok := entries[service]; !ok {
			delete(s.primaries, service)
			_ = s.node.Delete(cluster.PrimaryKey(service.String())) // fails only when the node has stopped
		}
	}
}

// handlePrimaries applies the records in an update, and starts the elections once the other nodes' state has arrived.
func (n *Node) handlePrimaries(u cluster.Update) {
	records := u.Cells
	if u.Missed || u.Settled {
		records = nil
		// Read fails only if the node has stopped.
		_ = n.session.node.Read(func(store *cluster.Store, m cluster.Members, _ *cluster.OperatorOrders) {
			for _, name := range m.Names() {
				records = slices.AppendSeq(records, store.All(name))
			}
		})
	}
	for _, r := range records {
		service, ok := r.Key.PrimaryService()
		if !ok || r.Gone {
			continue
		}
		record, err := health.DecodePrimaryRecord(r.Value)
		if err != nil {
			n.log.Warn("cluster: cannot read the primary that another node has published", "node", r.Observer, "error", err)
			continue
		}
		n.topology.Primaries().Adopt(plan.ParseServiceKey(service), record)
	}
	if u.Settled {
		n.topology.Primaries().PeersArrived()
	}
}
