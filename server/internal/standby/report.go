package standby

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"github.com/weirlb/weir/cluster"
)

// serverID identifies a server of a service on all nodes.
type serverID uint64

func idOf(addr netip.AddrPort) serverID { return serverID(cluster.IDOf("", addr)) }

// choice identifies one choice of an active server.
type choice struct {
	Addr netip.AddrPort `json:"address,omitzero"`
	Term int64          `json:"term"`

	Failover bool `json:"failover,omitempty"` // see health.PrimaryRecord
}

// report is what a node publishes about a service.
type report struct {
	// server and term are the latest choice for which the node has closed all other connections.
	server serverID
	term   int64
	usable []serverID // the most important first

	clients uint32 // of that server; see clientCount
}

// The binary form of a report is reportFormat, followed by the fields as big-endian 64-bit numbers. Unless clients is
// 0, it comes last, with clientsTag in the upper half. Earlier releases take that number for an unknown server.
const (
	reportFormat = 1
	reportHeader = 1 + 2*8
	maxNumbers   = 60 // after the header; more do not fit into a record of the cluster
	clientsTag   = 0x636c6e74
)

func (r report) confirms(c choice) bool { return r.server == idOf(c.Addr) && r.term == c.Term }

func (r report) canUse(addr netip.AddrPort) bool { return slices.Contains(r.usable, idOf(addr)) }

func (r report) encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte{reportFormat}, uint64(r.server))
	b = binary.BigEndian.AppendUint64(b, uint64(r.term))
	room := maxNumbers - int(min(r.clients, 1))
	for _, id := range r.usable[:min(len(r.usable), room)] {
		b = binary.BigEndian.AppendUint64(b, uint64(id))
	}
	if r.clients > 0 {
		b = binary.BigEndian.AppendUint64(b, clientsTag<<32|uint64(r.clients))
	}
	return b
}

// decodeReport reads the result of encode. ok is false for other formats.
func decodeReport(b []byte) (r report, ok bool) {
	if len(b) < reportHeader || len(b) > reportHeader+8*maxNumbers || len(b)%8 != 1 || b[0] != reportFormat {
		return r, false
	}
	r.server = serverID(binary.BigEndian.Uint64(b[1:]))
	r.term = int64(binary.BigEndian.Uint64(b[9:]))
	for id := range slices.Chunk(b[reportHeader:], 8) {
		r.usable = append(r.usable, serverID(binary.BigEndian.Uint64(id)))
	}
	if last := len(r.usable) - 1; last >= 0 && r.usable[last]>>32 == clientsTag && uint32(r.usable[last]) > 0 {
		r.clients = uint32(r.usable[last])
		r.usable = r.usable[:last]
	}
	return r, true
}
