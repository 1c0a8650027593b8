package cluster

import (
	"encoding/binary"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/weirlb/weir/internal/clustertag"
)

// KindHold is the member's copy of an order to hold a service: a Hold.
const KindHold Kind = clustertag.HoldRecord

const (
	// MaxHold is the longest time for which a service is held.
	MaxHold = time.Hour
	// holdSkew is how much the clocks of two nodes may differ before one takes a hold for a past one.
	holdSkew = time.Minute
)

// Hold is an operator's order that new clients of a service wait. It is no OperatorOrder: it ends by itself, so no state file needs
// to have it, and nodes of earlier releases pass it on without knowing it. Every member publishes a copy, which confirms the order and
// says how much is under way there.
type Hold struct {
	Service string
	For     time.Duration // from when a node learns of it; 0 = the service is released
	By      string        // name of the operator, up to 64 bytes
	Stamp   Timestamp
	Open    int // connections and requests of the service at the member
}

// After returns h as ordered at a node that knows old: with a later timestamp.
func (h Hold) After(old Hold, node string, now time.Time) Hold {
	h.Stamp = old.Stamp.next(node, now)
	return h
}

// Past reports whether the order is too old to be followed by a node that learns of it now.
func (h Hold) Past(now time.Time) bool { return now.Sub(h.Stamp.Time()) > h.For+holdSkew }

// Supersedes reports whether a node that follows old is to follow h: a later order, or word from another node that the hold is over.
func (h Hold) Supersedes(old Hold) bool {
	later := h.Stamp.Compare(old.Stamp)
	return later > 0 || (later == 0 && h.For == 0 && old.For > 0)
}

// HoldKey is the key of a service's copies.
func HoldKey(service string) Key { return Key(KindHold) + Key(service) }

// Record returns the key and the value of a copy.
func (h Hold) Record() (Key, []byte) {
	b := binary.AppendUvarint(nil, uint64(h.Stamp.Wall))
	b = binary.AppendUvarint(b, uint64(h.Stamp.Count))
	b = appendString(b, h.Stamp.Node)
	b = binary.AppendUvarint(b, uint64(h.For.Milliseconds()))
	b = appendString(b, h.By)
	return HoldKey(h.Service), binary.AppendUvarint(b, uint64(max(h.Open, 0)))
}

// ParseHold reads a copy. Trailing bytes come from later releases and are ignored.
func ParseHold(key Key, value []byte) (Hold, error) {
	if key.Kind() != KindHold {
		return Hold{}, fmt.Errorf("%w: not the key of a hold", ErrMalformed)
	}
	r := &reader{rest: value}
	h := Hold{Service: string(key[1:])}
	h.Stamp.Wall = int64(r.uvarint("a time", maxWall))
	h.Stamp.Count = uint32(r.uvarint("a count", 1<<32-1))
	h.Stamp.Node = r.name()
	h.For = time.Duration(r.uvarint("a duration", uint64(MaxHold.Milliseconds()))) * time.Millisecond
	h.By = string(r.bytes("an operator's name", maxOperatorName))
	h.Open = int(r.uvarint("a number of connections", 1<<31))
	switch {
	case r.err != nil:
		return Hold{}, r.err
	case h.Service == "" || strings.Contains(h.Service, "\x00") || !utf8.ValidString(h.Service) || !utf8.ValidString(h.By) || !h.Stamp.valid():
		return Hold{}, fmt.Errorf("%w: a hold without a valid service, name or timestamp", ErrMalformed)
	}
	return h, nil
}

// Holds returns the copies of all members for a service by their names. Members without one are missing.
func (t *Store) Holds(service string, m Members) map[string]Hold {
	copies := make(map[string]Hold)
	for _, name := range m.Names() {
		record, ok := t.Get(name, HoldKey(service))
		if !ok || record.Gone || record.Boot != m[name].Boot {
			continue
		}
		if h, err := ParseHold(record.Key, record.Value); err == nil {
			copies[name] = h
		}
	}
	return copies
}
