package vip

import (
	"encoding/binary"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"time"
)

// A node that drains an address lists its sessions for all other nodes. The list takes the same path as the heartbeats,
// because a node that has just returned is not a member of the cluster yet. It is split into chunks, and repeated.

const (
	// chunkFormat is the first byte of a chunk. Earlier releases ignore the message.
	chunkFormat = 4
	// maxListed limits the sessions in a list.
	maxListed = 1 << 18
	// chunkHeader is the longest encoding of a chunk without sessions.
	chunkHeader = 1 + 2*binary.MaxVarintLen64 + 2*binary.MaxVarintLen16 + 17 + len(macAddr{}) + 2
	// maxChunks is enough for maxListed sessions of IPv6 clients.
	maxChunks = 1 << 13
)

// Flow is a TCP connection or a UDP flow to a virtual IP.
type Flow struct{ Client, Local netip.AddrPort }

func compareFlows(a, b Flow) int {
	if order := a.Client.Compare(b.Client); order != 0 {
		return order
	}
	return a.Local.Compare(b.Local)
}

// sessionList is a node's sessions for one IP address. It is immutable, and its flows are sorted.
type sessionList struct {
	ip       netip.Addr
	mac      macAddr // where the node receives the packets
	tcp, udp []Flow

	opening map[Flow]bool // the connections in tcp whose handshake is incomplete; not sent
}

func (l *sessionList) size() int { return len(l.tcp) + len(l.udp) }

func (l *sessionList) equal(m *sessionList) bool {
	return l.mac == m.mac && slices.Equal(l.tcp, m.tcp) && slices.Equal(l.udp, m.udp)
}

// covers reports whether forwarding by l reaches all sessions of m.
func (l *sessionList) covers(m *sessionList) bool {
	return l.mac == m.mac && containsAll(l.tcp, m.tcp) && containsAll(l.udp, m.udp)
}

func containsAll(sorted, flows []Flow) bool {
	return !slices.ContainsFunc(flows, func(f Flow) bool { return !containsFlow(sorted, f) })
}

func containsFlow(sorted []Flow, f Flow) bool {
	_, found := slices.BinarySearchFunc(sorted, f, compareFlows)
	return found
}

// version orders the heartbeats and lists of one node.
type version struct{ epoch, seq uint64 }

func (v version) before(w version) bool {
	return v.epoch < w.epoch || (v.epoch == w.epoch && v.seq < w.seq)
}

// chunk is the message with a part of a list.
type chunk struct {
	version
	index, count int
	sessionList
}

// encode returns the messages for a list. Even an empty list has one.
func (l *sessionList) encode(v version) (messages [][]byte) {
	room := (maxMessage - chunkHeader) / (l.ip.BitLen()/8 + 4)
	count := max((l.size()+room-1)/room, 1)
	tcp, udp := l.tcp, l.udp
	for index := range count {
		b := binary.AppendUvarint([]byte{chunkFormat}, v.epoch)
		b = binary.AppendUvarint(b, v.seq)
		b = binary.AppendUvarint(b, uint64(index))
		b = binary.AppendUvarint(b, uint64(count))
		b = append(appendIP(b, l.ip), l.mac[:]...)
		connections := min(len(tcp), room)
		flows := min(len(udp), room-connections)
		b = appendFlows(b, tcp[:connections])
		messages = append(messages, appendFlows(b, udp[:flows]))
		tcp, udp = tcp[connections:], udp[flows:]
	}
	return messages
}

func appendFlows(b []byte, flows []Flow) []byte {
	b = append(b, byte(len(flows)))
	for _, f := range flows {
		b = append(b, f.Client.Addr().AsSlice()...)
		b = binary.BigEndian.AppendUint16(b, f.Client.Port())
		b = binary.BigEndian.AppendUint16(b, f.Local.Port())
	}
	return b
}

var errChunk = errors.New("malformed list of sessions")

// decodeChunk parses a result of encode. A later release may append bytes.
func decodeChunk(b []byte) (*chunk, error) {
	in := &reader{rest: b}
	if in.byte() != chunkFormat {
		return nil, errChunk
	}
	c := new(chunk)
	c.epoch = in.uvarint(1 << 62)
	c.seq = in.uvarint(1 << 62)
	c.index = int(in.uvarint(maxChunks - 1))
	c.count = int(in.uvarint(maxChunks))
	c.ip = in.ip()
	c.mac = macAddr(in.take(len(macAddr{})))
	c.tcp = in.flows(c.ip)
	c.udp = in.flows(c.ip)
	if in.bad || c.index >= c.count {
		return nil, errChunk
	}
	return c, nil
}

func (r *reader) flows(local netip.Addr) (all []Flow) {
	for range r.byte() {
		client, _ := netip.AddrFromSlice(r.take(local.BitLen() / 8))
		ports := r.take(4)
		all = append(all, Flow{
			netip.AddrPortFrom(client, binary.BigEndian.Uint16(ports)),
			netip.AddrPortFrom(local, binary.BigEndian.Uint16(ports[2:])),
		})
	}
	return all
}

// receivedLists holds the other nodes' lists for an address and its secondary addresses. The zero value is empty.
type receivedLists map[listKey]*receivedList

type listKey struct {
	node string
	ip   netip.Addr
}

type receivedList struct {
	version                // of the latest chunk
	chunks    []*chunk     // of that version, by index; nil once all have arrived
	missing   int          // chunks
	list      *sessionList // the latest complete list, or nil
	awaited   time.Time    // since when the list is expected
	completed time.Time    // when the first complete list arrived
}

func (r *receivedLists) entry(node string, ip netip.Addr, now time.Time) *receivedList {
	if *r == nil {
		*r = make(receivedLists)
	}
	key := listKey{node, ip}
	if (*r)[key] == nil {
		(*r)[key] = &receivedList{awaited: now}
	}
	return (*r)[key]
}

// receive stores a chunk, and reports whether a list has changed.
func (r *receivedLists) receive(from string, c *chunk, now time.Time) bool {
	l := r.entry(from, c.ip, now)
	if l.before(c.version) {
		l.version = c.version
		l.chunks = make([]*chunk, c.count)
		l.missing = c.count
	}
	if c.version != l.version || c.count != len(l.chunks) || l.chunks[c.index] != nil {
		return false
	}
	l.chunks[c.index] = c
	l.missing--
	if l.missing > 0 {
		return false
	}
	whole := &sessionList{ip: c.ip, mac: c.mac}
	for _, part := range l.chunks {
		whole.tcp = append(whole.tcp, part.tcp...)
		whole.udp = append(whole.udp, part.udp...)
	}
	l.chunks = nil
	l.completed = trueSince(l.completed, true, now)
	if l.list != nil && l.list.equal(whole) {
		return false
	}
	l.list = whole
	return true
}

// of returns the lists of a node by which packets can be forwarded.
func (r receivedLists) of(node string, a *Address) (all []*sessionList) {
	for _, ip := range a.ips() {
		if l := r[listKey{node, ip}]; l != nil && l.list != nil && l.list.size() > 0 && l.list.mac != (macAddr{}) {
			all = append(all, l.list)
		}
	}
	return all
}

// completed returns since when this node has all lists of a node, or zero.
func (r receivedLists) completed(node string, a *Address) (last time.Time) {
	for _, ip := range a.ips() {
		l := r[listKey{node, ip}]
		if l == nil || l.completed.IsZero() {
			return time.Time{}
		}
		if l.completed.After(last) {
			last = l.completed
		}
	}
	return last
}

// pending reports whether the lists of a draining node are still to come, or may be incomplete.
func (r *receivedLists) pending(node string, a *Address, now time.Time) bool {
	if at := r.completed(node, a); !at.IsZero() {
		return now.Sub(at) < listSettleTime
	}
	return now.Sub(r.entry(node, a.IP, now).awaited) < sessionGrace
}

// prune deletes the lists of drains that have ended, and of unknown nodes.
func (r receivedLists) prune(a *address, peers map[string]*peer) {
	maps.DeleteFunc(r, func(key listKey, l *receivedList) bool {
		p := peers[key.node]
		return p == nil || (l.before(version{p.Epoch, p.Seq}) && !slices.Contains(a.drainers, p))
	})
}
