package vip

import "time"

// maxMessage is how many bytes fit into a packet, with the longest names in a cluster.
const maxMessage = 914

// message is a heartbeat, a report, an update, a chunk or a request for probes from a peer.
type message struct {
	from      string
	heartbeat *Heartbeat
	report    *Report
	update    *update
	chunk     *chunk
	probes    *probeRequest
}

func decodeMessage(from string, b []byte) (m message, err error) {
	m.from = from
	in := reader{rest: b}
	switch in.byte() {
	case reportFormat:
		m.report, err = DecodeReport(b)
	case updateFormat:
		m.update, err = decodeUpdate(b)
	case chunkFormat:
		m.chunk, err = decodeChunk(b)
	case probeFormat:
		m.probes, err = decodeProbeRequest(&in)
	default:
		m.heartbeat, err = DecodeHeartbeat(b)
	}
	return m, err
}

// handle applies a message. Its result is that of Receive.
func (e *Elector) handle(m message, now time.Time) (news bool) {
	switch {
	case m.heartbeat != nil:
		return e.Receive(m.from, m.heartbeat, now)
	case m.update != nil:
		return e.receiveUpdate(m.from, m.update, now)
	case m.chunk != nil:
		a := e.find(m.chunk.ip)
		return a != nil && e.peers[m.from] != nil && a.former.lists.receive(m.from, m.chunk, now)
	case m.report != nil:
		e.ReceiveReport(m.from, m.report, now)
	}
	return false
}
