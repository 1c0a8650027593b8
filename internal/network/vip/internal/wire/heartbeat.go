package wire

import (
	"encoding/binary"
	"errors"
	"hash/fnv"
	"net/netip"
	"slices"
	"time"
)

const (
	// MaxAddresses limits the virtual IPs of a cluster.
	MaxAddresses = 512

	// Limits that keep a Heartbeat within one packet.
	MaxInline = 24 // in Heartbeat.Claims
	MaxPeers  = 24
	MaxDrains = 12 // in Heartbeat.Drains; earlier releases accept no more

	heartbeatFormat = 1
)

// Role is a node's state for an address.
type Role byte

const (
	// Unavailable means that the interface is missing or down.
	Unavailable Role = iota
	// Standby nodes could take the address.
	Standby
	// Owner nodes answer for the address.
	Owner
	// Leaving nodes own the address and are waiting for their successor.
	Leaving
)

// NodeID is a hash of a node name. Zero means no node.
type NodeID uint32

func IDOf(name string) NodeID {
	h := fnv.New32a()
	_, _ = h.Write([]byte(name))
	return NodeID(max(h.Sum32(), 1))
}

// The bits of Heartbeat.View. When two owners meet, the higher value wins. Earlier releases compare it in the same way,
// but only count nodes.
const (
	ViewHears   = 1 << 14 // the node has received packets from other hosts throughout the last two seconds
	ViewClients = 1 << 13 // the node has sessions with clients
	ViewNodes   = ViewClients - 1
)

// NeutralHealth is the value of Heartbeat.Health that makes no earlier release move an address.
const NeutralHealth = 499

// Heartbeat is the state that a node periodically sends to its peers.
type Heartbeat struct {
	Epoch  uint64      // identifies the process; higher for later processes
	Seq    uint64      // sequence number within the epoch
	Ready  bool        // the node may own addresses
	Health uint16      // earlier releases compare it while they have no Report
	View   uint16      // decides between two owners; see ViewHears
	Peers  []NodeID    // nodes whose heartbeats the sender receives
	Claims []Claim     // see selectInline
	Move   MoveRequest // requested by an operator on this node
	Drains []DrainInfo

	// Pending has a bit for each claim whose host or driver has not acquired the address yet. While the host has not, the
	// claim keeps its previous role. Releases up to 0.5.0 use the bit only for a driver, and ignore it for a standby.
	Pending uint32
	// MoreDrains has a bit for each claim whose drain does not fit into Drains. Report.MACs has its MAC address.
	MoreDrains uint32
	Digest     uint64 // of the sender's table, which replaces Claims; zero if it has none
}

// AddDrain adds the drain of the claim with an index.
func (hb *Heartbeat) AddDrain(claim int, mac MAC) {
	if len(hb.Drains) < MaxDrains {
		hb.Drains = append(hb.Drains, DrainInfo{hb.Claims[claim].IP, mac})
	} else {
		hb.MoreDrains |= 1 << claim
	}
}

// ResolveDrains adds the drains of MoreDrains to Drains. r is the sender's last report, and may be nil.
func (hb *Heartbeat) ResolveDrains(r *Report) {
	for i, c := range hb.Claims {
		if r != nil && hb.MoreDrains>>i&1 != 0 {
			hb.Drains = append(hb.Drains, DrainInfo{c.IP, r.macOf(c.IP)})
		}
	}
}

// DrainInfo describes a drain. From a former or leaving owner, it says where to forward packets. From the new
// owner, it says where forwarded packets have come from.
type DrainInfo struct {
	IP  netip.Addr
	MAC MAC
}

// Claim is a node's state for one address.
type Claim struct {
	IP   netip.Addr
	Role Role
	Term uint64 // incremented by each new owner
	// Node is the successor of a Leaving node, or the owner that a non-owner sees.
	Node NodeID
	Age  time.Duration // how long the owner has had the address, in whole seconds
}

// MoveRequest is an operator's command to move an address.
type MoveRequest struct {
	ID uint32 // zero if there is no request
	IP netip.Addr
	To NodeID
}

// PeersFull reports whether Peers has no room for another node. A digest takes the room of two.
func (hb *Heartbeat) PeersFull() bool {
	return len(hb.Peers) >= MaxPeers || (hb.Digest != 0 && len(hb.Peers) >= MaxPeers-2)
}

// Deaf reports whether the sender receives nothing, so that it can serve no client.
func (hb *Heartbeat) Deaf() bool { return len(hb.Peers) == 0 && hb.View&ViewHears == 0 }

// Sees reports whether the sender receives a node's heartbeats.
func (hb *Heartbeat) Sees(id NodeID) bool { return slices.Contains(hb.Peers, id) }

// Encode returns the wire format: a format byte, varints, and length-prefixed lists. A later release may append bytes.
func (hb *Heartbeat) Encode() []byte {
	b := binary.AppendUvarint([]byte{heartbeatFormat}, hb.Epoch)
	b = binary.AppendUvarint(b, hb.Seq)
	ready := byte(0)
	if hb.Ready {
		ready = 1
	}
	b = binary.AppendUvarint(append(b, ready), uint64(hb.Health))
	b = binary.AppendUvarint(b, uint64(hb.View))
	b = append(b, byte(len(hb.Peers)))
	for _, id := range hb.Peers {
		b = binary.BigEndian.AppendUint32(b, uint32(id))
	}
	b = append(b, byte(len(hb.Claims)))
	for _, c := range hb.Claims {
		b = appendClaim(b, c)
	}
	b = binary.BigEndian.AppendUint32(b, hb.Move.ID)
	if hb.Move.ID != 0 {
		b = binary.BigEndian.AppendUint32(appendIP(b, hb.Move.IP), uint32(hb.Move.To))
	}
	extended := hb.MoreDrains != 0 || hb.Digest != 0
	if len(hb.Drains) == 0 && hb.Pending == 0 && !extended {
		return b // the format of releases without drains
	}
	b = append(b, byte(len(hb.Drains)))
	for _, k := range hb.Drains {
		// The index of the claim is shorter than the address.
		i := slices.IndexFunc(hb.Claims, func(c Claim) bool { return c.IP == k.IP })
		b = append(append(b, byte(i)), k.MAC[:]...)
	}
	if hb.Pending != 0 || extended {
		b = binary.AppendUvarint(b, uint64(hb.Pending))
	}
	if extended {
		b = binary.AppendUvarint(b, uint64(hb.MoreDrains))
	}
	if hb.Digest != 0 {
		b = binary.BigEndian.AppendUint64(b, hb.Digest)
	}
	return b
}

func appendClaim(b []byte, c Claim) []byte {
	b = append(appendIP(b, c.IP), byte(c.Role))
	b = binary.AppendUvarint(b, c.Term)
	b = binary.BigEndian.AppendUint32(b, uint32(c.Node))
	return binary.AppendUvarint(b, uint64(c.Age/time.Second))
}

func appendIP(b []byte, ip netip.Addr) []byte {
	raw := ip.AsSlice()
	return append(append(b, byte(len(raw))), raw...)
}

var errHeartbeat = errors.New("malformed heartbeat")

// DecodeHeartbeat parses the result of Heartbeat.Encode.
func DecodeHeartbeat(b []byte) (*Heartbeat, error) {
	r := &reader{rest: b}
	if r.byte() != heartbeatFormat {
		return nil, errHeartbeat
	}
	hb := &Heartbeat{
		Epoch: r.uvarint(1 << 62), Seq: r.uvarint(1 << 62), Ready: r.byte() == 1, Health: uint16(r.uvarint(1000)),
		View: uint16(r.uvarint(1 << 15)),
	}
	for range r.count(MaxPeers) {
		hb.Peers = append(hb.Peers, r.id())
	}
	for range r.count(MaxInline) {
		hb.Claims = append(hb.Claims, r.claim())
	}
	if hb.Move.ID = uint32(r.id()); hb.Move.ID != 0 {
		hb.Move.IP, hb.Move.To = r.ip(), r.id()
	}
	if !r.bad && len(r.rest) > 0 {
		for range r.count(MaxDrains) {
			claim, at := int(r.byte()), MAC(r.take(len(MAC{})))
			if claim >= len(hb.Claims) {
				r.bad = true
				break
			}
			hb.Drains = append(hb.Drains, DrainInfo{hb.Claims[claim].IP, at})
		}
	}
	if !r.bad && len(r.rest) > 0 {
		hb.Pending = uint32(r.uvarint(1<<MaxInline - 1))
	}
	if !r.bad && len(r.rest) > 0 {
		hb.MoreDrains = uint32(r.uvarint(1<<MaxInline - 1))
	}
	if !r.bad && len(r.rest) > 0 {
		hb.Digest = binary.BigEndian.Uint64(r.take(8))
	}
	if r.bad {
		return nil, errHeartbeat
	}
	return hb, nil
}

// reader consumes a buffer. After an error it returns zero values.
type reader struct {
	rest []byte
	bad  bool
}

func (r *reader) take(n int) []byte {
	if r.bad || n > len(r.rest) {
		r.bad = true
		return make([]byte, n)
	}
	b := r.rest[:n]
	r.rest = r.rest[n:]
	return b
}

func (r *reader) byte() byte { return r.take(1)[0] }
func (r *reader) id() NodeID { return NodeID(binary.BigEndian.Uint32(r.take(4))) }

func (r *reader) uvarint(limit uint64) uint64 {
	v, n := binary.Uvarint(r.rest)
	if r.bad || n <= 0 || v > limit {
		r.bad = true
		return 0
	}
	r.rest = r.rest[n:]
	return v
}

// count reads the length of a list.
func (r *reader) count(limit int) int {
	n := int(r.byte())
	if n > limit {
		r.bad = true
		return 0
	}
	return n
}

func (r *reader) ip() netip.Addr {
	n := int(r.byte())
	if n != 4 && n != 16 {
		r.bad = true
		return netip.Addr{}
	}
	ip, _ := netip.AddrFromSlice(r.take(n))
	return ip
}

func (r *reader) claim() Claim {
	c := Claim{
		IP: r.ip(), Role: Role(r.byte()), Term: r.uvarint(1 << 62), Node: r.id(),
		Age: time.Duration(r.uvarint(1<<32)) * time.Second,
	}
	if c.Role > Leaving {
		r.bad = true
	}
	return c
}
