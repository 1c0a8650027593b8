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
	t := n.session
	for service, e := range entries {
		value := e.Record.Encode()
		if bytes.Equal(value, t.primaries[service]) {
			continue
		}
		t.primaries[service] = value
		if err := t.node.Set(cluster.PrimaryKey(service.String()), value); err != nil {
			n.log.Error("cluster: cannot publish the primary", "service", service.Name, "error", err)
		}
	}
	for service := range t.primaries {
		if _, ok := entries[service]; !ok {
			delete(t.primaries, service)
			_ = t.node.Delete(cluster.PrimaryKey(service.String())) // fails only when the node has stopped
		}
	}
}

// handlePrimaries applies the records in an update, and starts the elections once the other nodes' state has arrived.
func (n *Node) handlePrimaries(u cluster.Update) {
	records := u.Cells
	if u.Missed || u.Settled {
		records = nil
		_ = n.session.node.Read(func(t *cluster.Store, m cluster.Members, _ *cluster.OperatorOrders) { // fails only when the node has stopped
			for _, name := range m.Names() {
				records = slices.AppendSeq(records, t.All(name))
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
