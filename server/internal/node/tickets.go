package node

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/server/internal/topology"
)

// Each node of a cluster encrypts session tickets with keys of its own and tells them to the others, so that a client can resume its
// session at any node.

const (
	ticketFormat  = 1
	toldTickets   = 4 // newest secrets that a node tells
	ticketKeySize = 8 + sha256.Size
)

// encodeTicketKeys returns the newest keys as the value of a record: format, then creation time and secret of each.
func encodeTicketKeys(keys []topology.TicketKey) []byte {
	b := []byte{ticketFormat}
	for _, k := range keys[:min(len(keys), toldTickets)] {
		b = append(binary.BigEndian.AppendUint64(b, uint64(k.Created.Unix())), k.Secret...)
	}
	return b
}

// decodeTicketKeys is the reverse. Keys of a later format are ignored.
func decodeTicketKeys(b []byte) (keys []topology.TicketKey) {
	if len(b) == 0 || b[0] != ticketFormat {
		return nil
	}
	for b = b[1:]; len(b) >= ticketKeySize; b = b[ticketKeySize:] {
		keys = append(keys, topology.TicketKey{Secret: bytes.Clone(b[8:ticketKeySize]), Created: time.Unix(int64(binary.BigEndian.Uint64(b)), 0)})
	}
	return keys
}

// shareTicketKeys tells the other nodes this one's keys, and uses theirs.
func (n *Node) shareTicketKeys(now time.Time) {
	node := n.cluster.node
	var told []topology.TicketKey
	mine := encodeTicketKeys(n.topology.TLS().TicketKeys())
	published := false
	err := node.Read(func(t *cluster.Store, m cluster.Members, _ *cluster.OperatorOrders) {
		for name := range m {
			r, ok := t.Get(name, cluster.Key(cluster.KindTickets))
			switch {
			case !ok:
			case name == n.cluster.plan.Node:
				published = bytes.Equal(r.Value, mine)
			default:
				told = append(told, decodeTicketKeys(r.Value)...)
			}
		}
	})
	if err != nil {
		return // the node has stopped
	}
	if !published {
		_ = node.Set(cluster.Key(cluster.KindTickets), mine) // tried again
	}
	n.topology.TLS().AddPeerTicketKeys(told, now)
}
