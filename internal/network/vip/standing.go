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
	// maxHeard is how many nodes a Standing names.
	maxHeard = 24
	// maxKept is how many addresses it names whose connections the node keeps.
	maxKept = 12

	standingFormat = 1
)

// Role is what a node is to an address.
type Role byte

const (
	// Unable nodes lack the interface, or it is down.
	Unable Role = iota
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

// Standing is what a node tells the others.
type Standing struct {
	Run    uint64   // of its process; a later one has a higher number
	Seq    uint64   // counts the standings of a run
	Ready  bool     // it may have addresses
	Health uint16   // for nodes of earlier releases; see earlier.go
	View   uint16   // how many nodes it has heard for a while, itself included
	Heard  []nodeID // nodes that it hears
	Claims []Claim  // one for each address in its configuration
	Wish   Wish     // of an operator at this node
	Kept   []Kept
}

// Kept is about connections that outlast the move of an address. The node that has left or is leaving it says where their packets have to go.
// The owner says where it has sent some from.
type Kept struct {
	IP netip.Addr
	At hardware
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

// Wish is an order to move an address.
type Wish struct {
	ID uint32 // 0 = no wish
	IP netip.Addr
	To nodeID
}

// claim returns what the node is to an address. ok is false if its configuration does not have it.
func (s *Standing) claim(ip netip.Addr) (Claim, bool) {
	for _, c := range s.Claims {
		if c.IP == ip {
			return c, true
		}
	}
	return Claim{}, false
}

// hears reports whether the node hears another one.
func (s *Standing) hears(id nodeID) bool {
	for _, h := range s.Heard {
		if h == id {
			return true
		}
	}
	return false
}

// keeps returns what the node says in Kept, zero if that is nothing.
func (s *Standing) keeps(ip netip.Addr) hardware {
	for _, k := range s.Kept {
		if k.IP == ip {
			return k.At
		}
	}
	return hardware{}
}

// Encode returns the standing in the form that Decode reads: the format, numbers as varints, and lists after their length. A later
// release may add bytes at the end.
func (s *Standing) Encode() []byte {
	b := binary.AppendUvarint([]byte{standingFormat}, s.Run)
	b = binary.AppendUvarint(b, s.Seq)
	ready := byte(0)
	if s.Ready {
		ready = 1
	}
	b = binary.AppendUvarint(append(b, ready), uint64(s.Health))
	b = binary.AppendUvarint(b, uint64(s.View))
	b = append(b, byte(len(s.Heard)))
	for _, id := range s.Heard {
		b = binary.BigEndian.AppendUint32(b, uint32(id))
	}
	b = append(b, byte(len(s.Claims)))
	for _, c := range s.Claims {
		b = append(appendIP(b, c.IP), byte(c.Role))
		b = binary.AppendUvarint(b, c.Term)
		b = binary.BigEndian.AppendUint32(b, uint32(c.Node))
		b = binary.AppendUvarint(b, uint64(c.Age/time.Second))
	}
	b = binary.BigEndian.AppendUint32(b, s.Wish.ID)
	if s.Wish.ID != 0 {
		b = binary.BigEndian.AppendUint32(appendIP(b, s.Wish.IP), uint32(s.Wish.To))
	}
	if len(s.Kept) == 0 {
		return b // as releases without it
	}
	b = append(b, byte(len(s.Kept)))
	for _, k := range s.Kept {
		// The number of the claim takes less room than the address.
		b = append(append(b, byte(slices.IndexFunc(s.Claims, func(c Claim) bool { return c.IP == k.IP }))), k.At[:]...)
	}
	return b
}

func appendIP(b []byte, ip netip.Addr) []byte {
	raw := ip.AsSlice()
	return append(append(b, byte(len(raw))), raw...)
}

var errStanding = errors.New("malformed standing")

// Decode reads a standing.
func Decode(b []byte) (*Standing, error) {
	r := &reader{rest: b}
	if r.byte() != standingFormat {
		return nil, errStanding
	}
	s := &Standing{Run: r.uvarint(1 << 62), Seq: r.uvarint(1 << 62), Ready: r.byte() == 1, Health: uint16(r.uvarint(1000)), View: uint16(r.uvarint(1 << 15))}
	for range r.count(maxHeard) {
		s.Heard = append(s.Heard, r.id())
	}
	for range r.count(MaxAddresses) {
		c := Claim{IP: r.ip(), Role: Role(r.byte()), Term: r.uvarint(1 << 62), Node: r.id(), Age: time.Duration(r.uvarint(1<<32)) * time.Second}
		if c.Role > Leaving {
			r.bad = true
		}
		s.Claims = append(s.Claims, c)
	}
	if s.Wish.ID = uint32(r.id()); s.Wish.ID != 0 {
		s.Wish.IP, s.Wish.To = r.ip(), r.id()
	}
	if !r.bad && len(r.rest) > 0 {
		for range r.count(maxKept) {
			claim, at := int(r.byte()), hardware(r.take(len(hardware{})))
			if claim >= len(s.Claims) {
				r.bad = true
				break
			}
			s.Kept = append(s.Kept, Kept{s.Claims[claim].IP, at})
		}
	}
	if r.bad {
		return nil, errStanding
	}
	return s, nil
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
