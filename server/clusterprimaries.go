package server

import (
	"bytes"
	"context"
	"slices"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/health"
)

// Every node publishes its merged record of each service. So a record survives as long as one node or disk does, and nodes of earlier
// releases relay it without knowing it.

// publishPrimaries sends the records that have changed to the other nodes.
func (s *Server) publishPrimaries(entries map[string]primaryEntry) {
	t := s.cluster
	if t == nil {
		return
	}
	for service, e := range entries {
		value := e.Record.Encode()
		if bytes.Equal(value, t.primaries[service]) {
			continue
		}
		t.primaries[service] = value
		if err := t.node.Set(cluster.PrimaryKey(service), value); err != nil {
			name, _ := cutKey(service)
			s.log.Error("cluster: cannot publish the primary", "service", name, "error", err)
		}
	}
	for service := range t.primaries {
		if _, ok := entries[service]; !ok {
			delete(t.primaries, service)
			_ = t.node.Delete(cluster.PrimaryKey(service)) // fails only when the node has stopped
		}
	}
}

// handlePrimaries applies the records in an update of the cluster, and starts the elections once the other nodes have been heard.
func (s *Server) handlePrimaries(n cluster.Update) {
	records := n.Cells
	if n.Missed || n.Settled {
		records = nil
		_ = s.cluster.node.Read(func(t *cluster.Store, m cluster.Members, _ *cluster.OperatorOrders) { // fails only when the node has stopped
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
			s.log.Warn("cluster: cannot read the primary that another node has published", "node", r.Observer, "error", err)
			continue
		}
		s.adoptPrimary(service, record)
	}
	if n.Settled && s.primaries.unsettled {
		s.primaries.unsettled = false
		for service, p := range s.pools {
			s.updateRoles(service, p, s.plan.pool(service))
		}
	}
}

// awaitPrimary waits up to ackWait until all members have published a record that is at least as recent.
func (t *clusterNode) awaitPrimary(ctx context.Context, service string, want health.PrimaryRecord) (admin.Ordered, error) {
	ctx, cancel := context.WithTimeout(ctx, ackWait)
	defer cancel()
	for {
		var acks cluster.Acks
		err := t.node.Read(func(store *cluster.Store, m cluster.Members, _ *cluster.OperatorOrders) {
			for _, name := range m.Names() {
				r, _ := store.Get(name, cluster.PrimaryKey(service))
				if got, err := health.DecodePrimaryRecord(r.Value); err == nil && got.Term >= want.Term {
					acks.Holders = append(acks.Holders, name)
				} else {
					acks.Missing = append(acks.Missing, name)
				}
			}
		})
		if err != nil {
			return admin.Ordered{}, err
		}
		if len(acks.Missing) == 0 || pause(ctx, ackPoll) != nil {
			members, err := t.node.Members()
			return orderedState(acks, members, 1), err
		}
	}
}
