package cluster

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"strings"
	"time"
	"unicode/utf8"
)

// Bounds of an order.
const (
	MaxWeight       = 1 << 20
	MaxWithin       = 7 * 24 * 3600 // seconds
	MaxShare        = 10_000        // 100 %
	maxOperatorName = 64
)

// OrderKind is the setting that an order changes. Each is stored separately, so that a weight does not undo a drain.
type OrderKind byte

const (
	Drain  OrderKind = 'd' // on: no new connections; off: not drained
	Weight OrderKind = 'w' // on: this weight replaces the configured one; off: the configured weight
)

// Target is a backend of a service, or the whole service.
type Target struct {
	Service string         // or a result of PartOf
	Backend netip.AddrPort // zero: all backends of the service
}

// OperatorOrder is the latest order of an operator for one setting of one target. A cancelled order is kept, with On
// false, so that late copies of the original do not bring it back.
type OperatorOrder struct {
	Target
	Aspect OrderKind
	On     bool
	Value  int    // the weight, from 0 to MaxWeight; 0 for drains
	By     string // name of the operator, up to 64 bytes
	Stamp  Timestamp
	Share  int   // of the traffic that the target gets in place of Value, in hundredths of a percent; 0: Value counts
	Within int   // seconds over which a drain ends the open connections; 0: they continue
	Over   int64 // it is known to be later than other orders up to this time, in milliseconds since the Unix epoch; 0: not known
}

// ErrOrder is wrapped by all errors about invalid orders.
var ErrOrder = errors.New("invalid operator order")

// canonical unmaps the backend's address, so that one backend has one key.
func (c OperatorOrder) canonical() OperatorOrder {
	if c.Backend.IsValid() {
		c.Backend = netip.AddrPortFrom(c.Backend.Addr().Unmap(), c.Backend.Port())
	}
	return c
}

// check validates everything but the timestamp.
func (c OperatorOrder) check() error {
	switch {
	case c.Service == "" || strings.Contains(c.Service, "\x00") || !utf8.ValidString(c.Service):
		return fmt.Errorf("%w: the service name is missing or not UTF-8", ErrOrder)
	case len(c.key()) > MaxKey:
		return fmt.Errorf("%w: the names of service and backend have more than %d bytes together", ErrOrder, MaxKey)
	case c.Aspect != Drain && c.Aspect != Weight:
		return fmt.Errorf("%w: it must be a drain or a weight", ErrOrder)
	case c.Value < 0 || c.Value > MaxWeight || ((c.Aspect == Drain || !c.On) && c.Value != 0):
		return fmt.Errorf("%w: weight %d: it must be from 0 to %d, and 0 if no weight is set", ErrOrder, c.Value, MaxWeight)
	case c.Within < 0 || c.Within > MaxWithin || ((c.Aspect != Drain || !c.On) && c.Within != 0):
		return fmt.Errorf("%w: connections to end within %d seconds: it must be from 0 to %d, and 0 without a drain", ErrOrder, c.Within, MaxWithin)
	case c.Share < 0 || c.Share > MaxShare || ((c.Aspect != Weight || !c.On || !c.mayShare()) && c.Share != 0):
		return fmt.Errorf("%w: share %d: it must be from 0 to %d, and is only for the weight of a backend, or of a service within another one", ErrOrder, c.Share, MaxShare)
	case len(c.By) > maxOperatorName || !utf8.ValidString(c.By):
		return fmt.Errorf("%w: the operator's name must be UTF-8 of at most %d bytes", ErrOrder, maxOperatorName)
	}
	return nil
}

// key returns the key under which nodes publish their copies of an order for this setting of the target.
func (t Target) key(a OrderKind) Key {
	backend := ""
	if t.Backend.IsValid() {
		backend = t.Backend.String()
	}
	return Key(KindOrder) + Key(a) + Key(t.Service) + "\x00" + Key(backend)
}

func (c OperatorOrder) key() Key { return c.Target.key(c.Aspect) }

// Record returns the key and the value of a node's copy of the order.
func (c OperatorOrder) Record() (Key, []byte) { return c.key(), c.encode(0) }

// encode returns the value of a copy. The last fields are left out if they are 0, because the first releases did not have them.
func (c OperatorOrder) encode(flags byte) []byte {
	b := binary.AppendUvarint(nil, uint64(c.Stamp.Wall))
	b = binary.AppendUvarint(b, uint64(c.Stamp.Count))
	b = appendString(b, c.Stamp.Node)
	on := byte(0)
	if c.On {
		on = 1
	}
	b = binary.AppendUvarint(append(b, on), uint64(c.Value))
	b = appendString(b, c.By)
	last := c.Within + c.Share // at most one of them is set
	if last > 0 {
		flags |= copyExtended
	}
	if c.Over > 0 || flags != 0 {
		b = binary.AppendUvarint(b, uint64(c.Over))
	}
	if flags != 0 {
		b = append(b, flags)
	}
	if last > 0 {
		b = binary.AppendUvarint(b, uint64(last))
	}
	return b
}

// unsaved returns the value of a copy that is not on the node's disk: other nodes learn the order from it, but it is no
// acknowledgement.
func unsaved(copied Record) []byte {
	c, _, err := parseCopy(copied.Key, copied.Value)
	if err != nil {
		return copied.Value // an invalid copy never counts
	}
	return c.encode(copyUnsaved)
}

// Bits of the byte after Over.
const (
	copyUnsaved  = 1
	copyExtended = 1 << 4 // Within or Share follows
)

// ParseOperatorOrder reads a copy. Trailing bytes come from later releases and are ignored.
func ParseOperatorOrder(key Key, value []byte) (OperatorOrder, error) {
	c, _, err := parseCopy(key, value)
	return c, err
}

// parseCopy also returns whether the copy is on disk.
func parseCopy(key Key, value []byte) (c OperatorOrder, saved bool, err error) {
	r := &reader{rest: value}
	flags, err := parseOrder(key, r, &c)
	if err != nil {
		return OperatorOrder{}, false, err
	}
	return c, flags&copyUnsaved == 0, nil
}

func parseOrder(key Key, r *reader, c *OperatorOrder) (flags byte, err error) {
	if key.Kind() != KindOrder || len(key) < 2 {
		return 0, fmt.Errorf("%w: not the key of an operator order", ErrMalformed)
	}
	service, backend, ok := strings.Cut(string(key[2:]), "\x00")
	*c = OperatorOrder{Target: Target{Service: service}, Aspect: OrderKind(key[1])}
	if ok && backend != "" {
		addr, err := netip.ParseAddrPort(backend)
		if err != nil {
			return 0, fmt.Errorf("%w: the backend of an operator order: %w", ErrMalformed, err)
		}
		c.Backend = addr
	}
	c.Stamp.Wall = int64(r.uvarint("a time", maxWall))
	c.Stamp.Count = uint32(r.uvarint("a count", 1<<32-1))
	c.Stamp.Node = r.name()
	c.On = r.byte("on or off") != 0
	c.Value = int(r.uvarint("a weight", MaxWeight))
	c.By = string(r.bytes("an operator's name", maxOperatorName))
	if len(r.rest) > 0 {
		c.Over = int64(r.uvarint("a time", maxWall))
	}
	if len(r.rest) > 0 {
		flags = r.byte("flags")
	}
	switch {
	case flags&copyExtended == 0:
	case c.Aspect == Drain:
		c.Within = int(r.uvarint("a number of seconds", MaxWithin))
	case c.Aspect == Weight:
		c.Share = int(r.uvarint("a share", MaxShare))
	}
	if r.err != nil {
		return 0, r.err
	}
	if err := c.check(); err != nil {
		return 0, err
	}
	if c.canonical().key() != key || !c.Stamp.valid() {
		return 0, fmt.Errorf("%w: operator order is not in canonical form", ErrMalformed)
	}
	return flags, nil
}

// supersedes reports whether c is later than d, for the same target and setting. Two different orders never have the
// same timestamp unless a node is faulty; even then all nodes choose the same one.
func (c OperatorOrder) supersedes(d OperatorOrder) bool {
	if n := c.Stamp.Compare(d.Stamp); n != 0 {
		return n > 0
	}
	_, a := c.Record()
	_, b := d.Record()
	return bytes.Compare(a, b) > 0
}

// hasWrongClock reports whether the timestamp of c lies impossibly far in the future and that of d does not, and c is
// not known to be later.
func (c OperatorOrder) hasWrongClock(d OperatorOrder, now time.Time) bool {
	return c.Stamp.ahead(now) && !d.Stamp.ahead(now) && c.Over < d.Stamp.Wall
}

// above returns c with a timestamp just above that of d. Count holds the original time in seconds, so of several such
// orders all nodes choose the one given last.
func (c OperatorOrder) above(d OperatorOrder) OperatorOrder {
	s := d.Stamp.next(c.Stamp.Node, time.Time{})
	s.Count = max(s.Count, uint32(min(c.Stamp.Wall/1000, math.MaxUint32)))
	c.Stamp, c.Over = s, c.Stamp.Wall
	return c
}

// Given returns when the order was given, as far as that is known.
func (c OperatorOrder) Given(now time.Time) time.Time {
	if c.Stamp.ahead(now) && c.Over > 0 {
		return time.UnixMilli(c.Over)
	}
	return c.Stamp.Time()
}
