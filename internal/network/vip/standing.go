package vip

import (
	"encoding/binary"
	"errors"
	"hash/fnv"
	"net/netip"
	"slices"
	"time"
)

const (
	// MaxAddresses is how many virtual addresses a cluster may have: a Standing has to fit into one packet.
	MaxAddresses = 24
	// maxPeers is how many nodes a Standing names.
	maxPeers = 24
	// maxDrains is how many addresses it names whose connections the node keeps.
	maxDrains = 12

	heartbeatFormat = 1
)

// Role is what a node is to an address.
type Role byte

const (
	// Unavailable nodes lack the interface, or it is down.
	Unavailable Role = iota
	// Standby nodes could take the address.
	Standby
	// Owner is the node that has the address.
	Owner
	// Leaving is an owner that waits for its successor.
	Leaving
)

// nodeID stands for the name of a node in a Standing; 0 = none.
type nodeID uint32

func idOf(name string) nodeID {
	h := fnv.New32a()
	_, _ = h.Write([]byte(name))
	return nodeID(max(h.Sum32(), 1))
}

// Heartbeat is what a node tells the others.
type Heartbeat struct {
	Epoch  uint64      // of its process; a later one has a higher number
	Seq    uint64      // counts the standings of a run
	Ready  bool        // it may have addresses
	Health uint16      // for nodes of earlier releases; see earlier.go
	View   uint16      // how many nodes it has heard for a while, itself included
	Peers  []nodeID    // nodes that it hears
	Claims []Claim     // one for each address in its configuration
	Move   MoveRequest // of an operator at this node
	Drains []DrainInfo
}

// DrainInfo is about connections that outlast the move of an address. The node that has left or is leaving it says where their packets have to go.
// The owner says where it has sent some from.
type DrainInfo struct {
	IP  netip.Addr
	MAC macAddr
}

// Claim is what a node is to one address.
type Claim struct {
	IP   netip.Addr
	Role Role
	Term uint64 // counts the owners of the address
	// Node is the successor that a Leaving node has chosen, or the owner that another node hears.
	Node nodeID
	Age  time.Duration // since the owner has the address; whole seconds
}

// MoveRequest is an order to move an address.
type MoveRequest struct {
	ID uint32 // 0 = no wish
	IP netip.Addr
	To nodeID
}

// claim returns what the node is to an address. ok is false if its configuration does not have it.
func (hb *Heartbeat) claim(ip netip.Addr) (Claim, bool) {
	for _, c := range hb.Claims {
		if c.IP == ip {
			return c, true
		}
	}
	return Claim{}, false
}

// sees reports whether the node hears another one.
func (hb *Heartbeat) sees(id nodeID) bool {
	for _, h := range hb.Peers {
		if h == id {
			return true
		}
	}
	return false
}

// drainMAC returns what the node says in Kept, zero if that is nothing.
func (hb *Heartbeat) drainMAC(ip netip.Addr) macAddr {
	for _, k := range hb.Drains {
		if k.IP == ip {
			return k.MAC
		}
	}
	return macAddr{}
}

// Encode returns the standing in the form that Decode reads: the format, numbers as varints, and lists after their length. A later
// release may add bytes at the end.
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
		b = append(appendIP(b, c.IP), byte(c.Role))
		b = binary.AppendUvarint(b, c.Term)
		b = binary.BigEndian.AppendUint32(b, uint32(c.Node))
		b = binary.AppendUvarint(b, uint64(c.Age/time.Second))
	}
	b = binary.BigEndian.AppendUint32(b, hb.Move.ID)
	if hb.Move.ID != 0 {
		b = binary.BigEndian.AppendUint32(appendIP(b, hb.Move.IP), uint32(hb.Move.To))
	}
	if len(hb.Drains) == 0 {
		return b // as releases without it
	}
	b = append(b, byte(len(hb.Drains)))
	for _, k := range hb.Drains {
		// The number of the claim takes less room than the address.
		b = append(append(b, byte(slices.IndexFunc(hb.Claims, func(c Claim) bool { return c.IP == k.IP }))), k.MAC[:]...)
	}
	return b
}

func appendIP(b []byte, ip netip.Addr) []byte {
	raw := ip.AsSlice()
	return append(append(b, byte(len(raw))), raw...)
}

var errHeartbeat = errors.New("malformed standing")

// DecodeHeartbeat reads a standing.
func DecodeHeartbeat(b []byte) (*Heartbeat, error) {
	r := &reader{rest: b}
	if r.byte() != heartbeatFormat {
		return nil, errHeartbeat
	}
	hb := &Heartbeat{Epoch: r.uvarint(1 << 62), Seq: r.uvarint(1 << 62), Ready: r.byte() == 1, Health: uint16(r.uvarint(1000)), View: uint16(r.uvarint(1 << 15))}
	for range r.count(maxPeers) {
		hb.Peers = append(hb.Peers, r.id())
	}
	for range r.count(MaxAddresses) {
		c := Claim{IP: r.ip(), Role: Role(r.byte()), Term: r.uvarint(1 << 62), Node: r.id(), Age: time.Duration(r.uvarint(1<<32)) * time.Second}
		if c.Role > Leaving {
			r.bad = true
		}
		hb.Claims = append(hb.Claims, c)
	}
	if hb.Move.ID = uint32(r.id()); hb.Move.ID != 0 {
		hb.Move.IP, hb.Move.To = r.ip(), r.id()
	}
	if !r.bad && len(r.rest) > 0 {
		for range r.count(maxDrains) {
			claim, at := int(r.byte()), macAddr(r.take(len(macAddr{})))
			if claim >= len(hb.Claims) {
				r.bad = true
				break
			}
			hb.Drains = append(hb.Drains, DrainInfo{hb.Claims[claim].IP, at})
		}
	}
	if r.bad {
		return nil, errHeartbeat
	}
	return hb, nil
}

// reader reads from the front of a buffer. After a mistake it returns zero values.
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
func (r *reader) id() nodeID { return nodeID(binary.BigEndian.Uint32(r.take(4))) }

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
