package announce

import (
	"bytes"
	"encoding/binary"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/clustertag"
	"github.com/weirlb/weir/l4/flow"
)

const (
	flowMessageTag   = clustertag.UDPFlows
	listedFlowSize   = 2*addrPortSize + 4 // client, virtual IP, and idle milliseconds
	addrPortSize     = 16 + 2
	maxListedFlows   = 1 << 15
	flowsPerPart     = 22 // fit into a signal, with the longest names in a cluster
	maxRepeatedFlows = 1 << 11
)

// flowMessage lists UDP flows. A message without flows confirms the list with its ID.
type flowMessage struct {
	id    uint64
	flows []listedFlow
}

type listedFlow struct {
	flow.Key
	idle time.Duration
}

func (m flowMessage) encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte(flowMessageTag), m.id)
	for _, f := range m.flows {
		b = appendAddrPort(b, f.Client)
		b = appendAddrPort(b, f.Local)
		b = binary.BigEndian.AppendUint32(b, uint32(f.idle.Milliseconds()))
	}
	return b
}

// encodeParts returns the first flows as messages that each fit into a datagram.
func (m flowMessage) encodeParts() (parts [][]byte) {
	for flows := range slices.Chunk(m.flows[:min(len(m.flows), maxRepeatedFlows)], flowsPerPart) {
		parts = append(parts, flowMessage{m.id, flows}.encode())
	}
	return parts
}

func decodeFlowMessage(b []byte) (m flowMessage, ok bool) {
	b, ok = bytes.CutPrefix(b, []byte(flowMessageTag))
	if !ok || len(b)%listedFlowSize != 8 || len(b)/listedFlowSize > maxListedFlows {
		return flowMessage{}, false
	}
	m.id = binary.BigEndian.Uint64(b)
	for entry := range slices.Chunk(b[8:], listedFlowSize) {
		key := flow.Key{Client: readAddrPort(entry), Local: readAddrPort(entry[addrPortSize:])}
		if key.Client.Addr().Is4() != key.Local.Addr().Is4() {
			return flowMessage{}, false
		}
		idle := time.Duration(binary.BigEndian.Uint32(entry[2*addrPortSize:])) * time.Millisecond
		m.flows = append(m.flows, listedFlow{key, idle})
	}
	return m, true
}

func appendAddrPort(b []byte, a netip.AddrPort) []byte {
	ip := a.Addr().As16()
	return binary.BigEndian.AppendUint16(append(b, ip[:]...), a.Port())
}

func readAddrPort(b []byte) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom16([16]byte(b)).Unmap(), binary.BigEndian.Uint16(b[16:]))
}
