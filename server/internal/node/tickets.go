package node

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/server/internal/topology"
)

// Each node encrypts session tickets with its own keys and shares the keys, so that a client can resume its session at any node.

const (
	ticketFormat     = 1
	sharedTicketKeys = 4 // how many of its newest keys a node shares
	ticketKeySize    = 8 + sha256.Size
)

// encodeTicketKeys encodes the newest keys for a record: the format, then each key's creation time and secret.
func encodeTicketKeys(keys []topology.TicketKey) []byte {
	b := []byte{ticketFormat}
	for _, k := range keys[:min(len(keys), sharedTicketKeys)] {
		b = append(binary.BigEndian.AppendUint64(b, uint64(k.Created.Unix())), k.Secret...)
	}
	return b
}

// decodeTicketKeys is the inverse of encodeTicketKeys. It ignores keys in a later format.
func decodeTicketKeys(b []byte) (keys []topology.TicketKey) {
	if len(b) == 0 || b[0] != ticketFormat {
		return nil
	}
	for b = b[1:]; len(b) >= ticketKeySize; b = b[ticketKeySize:] {
		created := time.Unix(int64(binary.BigEndian.Uint64(b)), 0)
		keys = append(keys, topology.TicketKey{Secret: bytes.Clone(b[8:ticketKeySize]), Created: created})
	}
	return keys
}

// shareTicketKeys publishes this node's keys, and accepts the keys of the other nodes.
func (n *Node) shareTicketKeys(now time.Time) {
	node := n.session.node
	var received []topology.TicketKey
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
