package node

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/primaries"
	"github.com/weirlb/weir/server/internal/tlsstore"
)

// shareLimits exchanges the counts of cluster-wide limits with the other nodes until ctx ends. It also passes the other
// broadcasts to the subscribers.
func (n *Node) shareLimits(ctx context.Context) {
	tick := time.NewTimer(n.loop.Grid.UntilNext(limit.TickInterval))
	defer tick.Stop()
	var node *Member
	var datagrams <-chan []byte
	for {
		select {
		case now := <-tick.C:
			tick.Reset(n.loop.Grid.UntilNext(limit.TickInterval))
			if current := n.Current(); current != node {
				node, datagrams = current, nil
				if node != nil {
					datagrams = node.Datagrams()
				}
			}
			for _, b := range n.topology.Limits().Tick(now) {
				if node != nil {
					_ = node.Broadcast(b) // Tick respects the size limit
				}
			}
		case b := <-datagrams:
			takes := func(s Subscriber) bool { return s.Datagram != nil && s.Datagram(b) }
			if slices.ContainsFunc(n.subscribers, takes) {
				continue
			}
			if err := n.topology.Limits().Receive(b, time.Now()); err != nil {
				n.log.Debug("cluster: invalid message about limits", "error", err)
			}
		case <-ctx.Done():
			return
		}
	}
}

// Start implements control.Starter.
func (n *Node) Start() {
	if n.session != nil {
		n.loop.Go(func() { n.shareLimits(n.loop.Context()) })
	}
}

// Every node publishes its merged record of each service's primary. So a record survives as long as one node or disk
// does, and nodes of earlier releases relay it without understanding it.

// PublishPrimaries implements topology.ClusterDelegate. It sends only the records that have changed.
func (n *Node) PublishPrimaries(entries primaries.Entries) {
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

// PublishOverride implements topology.ClusterDelegate.
func (n *Node) PublishOverride(o cluster.OperatorOrder) {
	if _, err := n.session.node.Issue(o); err != nil {
		n.log.Error("cluster: cannot move an override to the service's new name; repeat the command",
			"service", o.Service, "error", err)
	}
}

// PublishRenamed implements topology.ClusterDelegate.
func (n *Node) PublishRenamed(overrides []cluster.OperatorOrder) {
	_ = n.session.node.Adopt(overrides) // fails only when the node has stopped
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
			n.log.Warn("cluster: cannot read the primary that another node has published", "node", r.Observer,
				"error", err)
			continue
		}
		registry, key := n.topology.Primaries(), plan.ParseServiceKey(service)
		registry.Adopt(key, record)
		for _, part := range registry.Parts(key, record) {
			if n.lacksPrimary(r.Observer, part) {
				registry.Adopt(part, record)
			}
		}
	}
	if u.Settled {
		n.topology.Primaries().PeersArrived()
	}
}

// lacksPrimary reports whether another node publishes no record for a service.
func (n *Node) lacksPrimary(node string, service plan.ServiceKey) (lacks bool) {
	// Read fails only if this node has stopped.
	_ = n.session.node.Read(func(store *cluster.Store, _ cluster.Members, _ *cluster.OperatorOrders) {
		r, ok := store.Get(node, cluster.PrimaryKey(service.String()))
		lacks = !ok || r.Gone
	})
	return lacks && node != n.Name()
}

// Each node encrypts session tickets with its own keys and shares the keys, so that a client can resume its session at
// any node.

const (
	ticketFormat     = 1
	sharedTicketKeys = 4 // how many of its newest keys a node shares
	ticketKeySize    = 8 + sha256.Size
)

// encodeTicketKeys encodes the newest keys for a record: the format, then each key's creation time and secret.
func encodeTicketKeys(keys []tlsstore.TicketKey) []byte {
	b := []byte{ticketFormat}
	for _, k := range keys[:min(len(keys), sharedTicketKeys)] {
		b = append(binary.BigEndian.AppendUint64(b, uint64(k.Created.Unix())), k.Secret...)
	}
	return b
}

// decodeTicketKeys is the inverse of encodeTicketKeys. It ignores keys in a later format.
func decodeTicketKeys(b []byte) (keys []tlsstore.TicketKey) {
	if len(b) == 0 || b[0] != ticketFormat {
		return nil
	}
	for b = b[1:]; len(b) >= ticketKeySize; b = b[ticketKeySize:] {
		created := time.Unix(int64(binary.BigEndian.Uint64(b)), 0)
		keys = append(keys, tlsstore.TicketKey{Secret: bytes.Clone(b[8:ticketKeySize]), Created: created})
	}
	return keys
}

// shareTicketKeys publishes this node's keys, and accepts the keys of the other nodes.
func (n *Node) shareTicketKeys(now time.Time) {
	node := n.session.node
	var received []tlsstore.TicketKey
	mine := encodeTicketKeys(n.topology.TLS().TicketKeys())
	published := false
	err := node.Read(func(store *cluster.Store, m cluster.Members, _ *cluster.OperatorOrders) {
		for name := range m {
			r, ok := store.Get(name, cluster.Key(cluster.KindTickets))
			switch {
			case !ok:
			case name == n.session.plan.Node:
				published = bytes.Equal(r.Value, mine)
			default:
				received = append(received, decodeTicketKeys(r.Value)...)
			}
		}
	})
	if err != nil {
		return // the node has stopped
	}
	if !published {
		_ = node.Set(cluster.Key(cluster.KindTickets), mine) // the next call retries
	}
	n.topology.TLS().AddPeerTicketKeys(received, now)
}
