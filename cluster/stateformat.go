package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
)

// savedFormat is the format of the state file that this release writes.
const savedFormat = 1

// maxSaved bounds a state file, in bytes.
const maxSaved = 8 << 20

// ErrSaved is wrapped by all errors about the content of state files.
var ErrSaved = errors.New("unusable state file")

// Saved is the content of a state file: what a node needs after a restart. To survive a crash, write it to a temporary
// file and rename that.
type Saved struct {
	Boot     uint64 // of the run that wrote it
	Commands []OperatorOrder
	Peers    []Peer  // other nodes that had not left
	Ring     KeyRing // the encryption keys, if an operator has changed them
	RingFrom string  // hash of the keys in the settings at that time

	PeersFrom   string // hash of NodeOptions.Join when Peers was written; empty: unknown
	FormerPeers []Peer // peers from before a change of NodeOptions.Join

	Roster []KnownNode // includes the nodes that have left or are forgotten
}

// Peer is another node in the state file.
type Peer struct {
	Name string         `json:"name"`
	Addr netip.AddrPort `json:"address"`
	Seen int64          `json:"seen"` // when it was last a member, in seconds since the Unix epoch
}

// savedFile is the JSON form of Saved. Unknown fields of later releases are ignored, and lost at the next write.
type savedFile struct {
	Format   int          `json:"format"`
	Boot     uint64       `json:"boot"`
	Commands []savedOrder `json:"commands"`
	Peers    []Peer       `json:"peers,omitempty"`
	Ring     *savedRing   `json:"ring,omitempty"`

	PeersFrom   string `json:"peersFrom,omitempty"`
	FormerPeers []Peer `json:"formerPeers,omitempty"`

	Roster []KnownNode `json:"roster,omitempty"`
}

type savedRing struct {
	Keys  [][]byte  `json:"keys"`
	Stamp Timestamp `json:"stamp"`
	From  string    `json:"from"`
}

type savedOrder struct {
	What    string    `json:"what"` // drain or weight
	Service string    `json:"service"`
	Backend string    `json:"backend,omitempty"`
	On      bool      `json:"on"`
	Weight  int       `json:"weight,omitempty"`
	By      string    `json:"by,omitempty"`
	Stamp   Timestamp `json:"stamp"`
	Share   int       `json:"share,omitempty"`
	Within  int       `json:"within,omitempty"`
	Over    int64     `json:"over,omitempty"`
}

// String returns the name used in state files and the API.
func (a OrderKind) String() string {
	switch a {
	case Drain:
		return "drain"
	case Weight:
		return "weight"
	default:
		return fmt.Sprintf("order kind %d", byte(a))
	}
}

// Encode returns the content of the file.
func (s Saved) Encode() ([]byte, error) {
	file := savedFile{Format: savedFormat, Boot: s.Boot, Commands: make([]savedOrder, 0, len(s.Commands)), Peers: s.Peers}
	file.PeersFrom = s.PeersFrom
	file.FormerPeers = s.FormerPeers
	file.Roster = s.Roster
	for _, c := range s.Commands {
		saved := savedOrder{What: c.Aspect.String(), Service: c.Service, On: c.On, Weight: c.Value, By: c.By, Stamp: c.Stamp, Share: c.Share, Within: c.Within, Over: c.Over}
		if c.Backend.IsValid() {
			saved.Backend = c.Backend.String()
		}
		file.Commands = append(file.Commands, saved)
	}
	if s.Ring.Stamp.valid() {
		file.Ring = &savedRing{Stamp: s.Ring.Stamp, From: s.RingFrom}
		for _, k := range s.Ring.Keys {
			file.Ring.Keys = append(file.Ring.Keys, k[:])
		}
	}
	b, err := json.MarshalIndent(file, "", "  ")
	return append(b, '\n'), err
}

// DecodeSaved reads the file. One invalid order makes the whole file unusable: silently dropping a drain would put a
// server back into service.
func DecodeSaved(b []byte) (Saved, error) {
	if len(b) > maxSaved {
		return Saved{}, fmt.Errorf("%w: %d bytes, at most %d", ErrSaved, len(b), maxSaved)
	}
	var file savedFile
	if err := json.Unmarshal(b, &file); err != nil {
		return Saved{}, fmt.Errorf("%w: %w", ErrSaved, err)
	}
	switch {
	case file.Format != savedFormat:
		return Saved{}, fmt.Errorf("%w: format %d, this release reads %d", ErrSaved, file.Format, savedFormat)
	case len(file.Commands) > MaxOrders:
		return Saved{}, fmt.Errorf("%w: %d commands, at most %d", ErrSaved, len(file.Commands), MaxOrders)
	case len(file.Peers) > maxPeers:
		return Saved{}, fmt.Errorf("%w: %d peers, at most %d", ErrSaved, len(file.Peers), maxPeers)
	case len(file.FormerPeers) > maxPeers:
		return Saved{}, fmt.Errorf("%w: %d former peers, at most %d", ErrSaved, len(file.FormerPeers), maxPeers)
	case len(file.Roster) > maxPeers:
		return Saved{}, fmt.Errorf("%w: %d known nodes, at most %d", ErrSaved, len(file.Roster), maxPeers)
	case file.Boot > MaxBoot:
		return Saved{}, fmt.Errorf("%w: boot %d, at most %d", ErrSaved, file.Boot, uint64(MaxBoot))
	}
	s := Saved{Boot: file.Boot, Peers: file.Peers, PeersFrom: file.PeersFrom, FormerPeers: file.FormerPeers, Roster: file.Roster}
	for i, peer := range slices.Concat(file.Peers, file.FormerPeers) {
		if !peer.Addr.IsValid() {
			return Saved{}, fmt.Errorf("%w: peers[%d]: no address", ErrSaved, i)
		}
	}
	if file.Ring != nil {
		keyRing, err := file.Ring.ring()
		if err != nil {
			return Saved{}, fmt.Errorf("%w: ring: %w", ErrSaved, err)
		}
		s.Ring, s.RingFrom = keyRing, file.Ring.From
	}
	for i, saved := range file.Commands {
		c, err := saved.order()
		if err != nil {
			return Saved{}, fmt.Errorf("%w: commands[%d]: %w", ErrSaved, i, err)
		}
		s.Commands = append(s.Commands, c)
	}
	return s, nil
}

func (s savedOrder) order() (OperatorOrder, error) {
	c := OperatorOrder{Target: Target{Service: s.Service}, On: s.On, Value: s.Weight, By: s.By, Stamp: s.Stamp, Share: s.Share, Within: s.Within, Over: min(max(s.Over, 0), maxWall)}
	switch s.What {
	case Drain.String():
		c.Aspect = Drain
	case Weight.String():
		c.Aspect = Weight
	}
	if s.Backend != "" {
		addr, err := netip.ParseAddrPort(s.Backend)
		if err != nil {
			return OperatorOrder{}, err
		}
		c.Backend = addr
	}
	c = c.canonical()
	if err := c.check(); err != nil {
		return OperatorOrder{}, err
	}
	if !c.Stamp.valid() {
		return OperatorOrder{}, fmt.Errorf("%w: no timestamp", ErrOrder)
	}
	return c, nil
}

func (s savedRing) ring() (KeyRing, error) {
	r := KeyRing{Stamp: s.Stamp}
	for _, key := range s.Keys {
		if len(key) != len(EncryptionKey{}) {
			return KeyRing{}, fmt.Errorf("%w: a key of %d bytes", ErrKeyRing, len(key))
		}
		r.Keys = append(r.Keys, EncryptionKey(key))
	}
	if !r.Stamp.valid() {
		return KeyRing{}, fmt.Errorf("%w: no timestamp", ErrKeyRing)
	}
	return parseKeyRing(r.encode())
}

// fileState is the problems of a node's state file, as bits.
type fileState byte

const (
	fileUnwritable fileState = 1 << iota // the last write failed
	fileUnusable                         // it could not be read at the start
)
