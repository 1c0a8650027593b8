package cluster

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"
)

const (
	// MaxOrders is how many orders a cluster keeps, cancelled ones included.
	MaxOrders = 4096
	// CancelledOrderRetention is how long a cancelled order is kept. A node that was away for longer may bring the
	// original order back.
	CancelledOrderRetention = 30 * 24 * time.Hour
)

// ErrTooMany says that there are MaxOrders orders.
var ErrTooMany = errors.New("too many operator orders")

// OperatorOrders is the latest order for each target and setting, as one node knows them. Every node saves all orders
// in its state file and then publishes its copies as records. So an order survives as long as one disk does, and the
// copies of other nodes are their acknowledgements.
//
// For each order that comes from Issue or Absorb: save it (Saved), then publish OperatorOrder.Record with Replica.Set.
// OperatorOrders is not safe for concurrent use.
type OperatorOrders struct {
	self   string
	latest map[Key]OperatorOrder
	seen   int64 // latest plausible time in timestamps of other nodes, removed orders included
}

// NewOperatorOrders returns the orders from a node's state file.
func NewOperatorOrders(self string, saved []OperatorOrder) *OperatorOrders {
	c := &OperatorOrders{self: self, latest: map[Key]OperatorOrder{}}
	for _, s := range saved {
		c.seen = max(c.seen, s.Stamp.Wall)
		c.setLatest(s)
	}
	return c
}

// setLatest stores an order if it is the latest for its key, and reports whether it is.
func (c *OperatorOrders) setLatest(n OperatorOrder) bool {
	old, ok := c.latest[n.key()]
	if (ok && !n.supersedes(old)) || (!ok && len(c.latest) >= MaxOrders) {
		return false
	}
	c.latest[n.key()] = n
	return true
}

// Issue stores an order given at this node, with a new timestamp. If the same order is in force already, that one is
// returned, so that its acknowledgements stay valid, unless a later order contradicts it under another service name.
func (c *OperatorOrders) Issue(n OperatorOrder, now time.Time) (OperatorOrder, error) {
	n = n.canonical()
	if err := n.check(); err != nil {
		return OperatorOrder{}, err
	}
	old, ok := c.latest[n.key()]
	if ok && old.hasEffectOf(n) && !c.contradicts(old) {
		return old, nil
	}
	if !ok && len(c.latest) >= MaxOrders {
		return OperatorOrder{}, fmt.Errorf("%w: at most %d, those cancelled within the last 30 days included", ErrTooMany, MaxOrders)
	}
	n.Over = c.seen
	if old.Stamp.ahead(now) {
		n.Over = max(n.Over, now.UnixMilli())
	}
	n.Stamp = old.Stamp.next(c.self, now)
	c.setLatest(n)
	return n, nil
}

func (c OperatorOrder) hasEffectOf(d OperatorOrder) bool {
	return c.On == d.On && c.Value == d.Value && c.Within == d.Within && c.Share == d.Share
}

// contradicts reports whether another node has since changed the same setting of the same backend in another service.
// That may be the same service under another name, in which case the later order will replace n.
func (c *OperatorOrders) contradicts(n OperatorOrder) bool {
	for _, other := range c.latest {
		sameSetting := other.Backend == n.Backend && other.Aspect == n.Aspect
		if sameSetting && other.Stamp.Node != c.self && other.Stamp.Compare(n.Stamp) > 0 && !other.hasEffectOf(n) {
			return true
		}
	}
	return false
}

// merge stores an order of another node if it is later, and returns the order that is then in force.
//
// A timestamp more than MaxAhead in the future comes from a wrong clock. Such an order counts, but not against an order
// with a plausible timestamp unless it is known to be later. In that case the other order gets a timestamp above the
// wrong one, so it wins on all nodes, the one with the wrong clock included.
func (c *OperatorOrders) merge(n OperatorOrder, now time.Time) (OperatorOrder, bool) {
	if !n.Stamp.ahead(now) {
		c.seen = max(c.seen, n.Stamp.Wall)
	}
	old, ok := c.latest[n.key()]
	switch {
	case !ok && c.expired(n, now):
		return n, false
	case ok && n.hasWrongClock(old, now):
		n = old.above(n)
	case ok && old.hasWrongClock(n, now):
		n = n.above(old)
	}
	if ok && !n.supersedes(old) {
		return n, false
	}
	if c.expired(n, now) { // cancelled by a node whose clock is slow: keep it as long as any other
		n.Stamp = n.Stamp.next(n.Stamp.Node, now)
	}
	return n, c.setLatest(n)
}

// Absorb stores later orders from records of other nodes, and returns those that changed. The error is about records
// that were rejected; the others are stored all the same.
func (c *OperatorOrders) Absorb(records []Record, now time.Time) ([]OperatorOrder, error) {
	var updated []OperatorOrder
	var refused []error
	for _, record := range records {
		if record.Key.Kind() != KindOrder || record.Gone {
			continue
		}
		n, err := ParseOperatorOrder(record.Key, record.Value)
		if err != nil {
			refused = append(refused, fmt.Errorf("operator order from %s: %w", record.Observer, err))
		} else if latest, changed := c.merge(n, now); changed {
			updated = append(updated, latest)
		}
	}
	return updated, errors.Join(refused...)
}

// expired reports whether an order was cancelled longer ago than CancelledOrderRetention.
func (c *OperatorOrders) expired(n OperatorOrder, now time.Time) bool {
	return !n.On && now.Sub(n.Stamp.Time()) > CancelledOrderRetention
}

// Sweep removes expired orders and returns their keys, for Replica.Delete.
func (c *OperatorOrders) Sweep(now time.Time) []Key {
	var keys []Key
	for key, n := range c.latest {
		if c.expired(n, now) {
			delete(c.latest, key)
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// All returns the orders, sorted by key.
func (c *OperatorOrders) All() []OperatorOrder {
	all := make([]OperatorOrder, 0, len(c.latest))
	for _, key := range slices.Sorted(maps.Keys(c.latest)) {
		all = append(all, c.latest[key])
	}
	return all
}

// BackendOverride is the effect of all orders on one backend.
type BackendOverride struct {
	Drained bool // the backend or its whole service
	Weight  int  // replaces the configured weight if Weighed is true
	Share   int  // of the service's traffic, in hundredths of a percent; 0: Weight counts
	Weighed bool
	By      []OperatorOrder // the orders that cause it, those for the service first
}

// Order returns the effect of orders on a backend. It is drained if it or its service is; a weight for the backend wins
// over one for the service.
func (c *OperatorOrders) Order(service string, backend netip.AddrPort) BackendOverride {
	var o BackendOverride
	if len(c.latest) == 0 { // building the keys is expensive for thousands of backends
		return o
	}
	for _, target := range []Target{{Service: service}, {Service: service, Backend: backend}} {
		target = OperatorOrder{Target: target}.canonical().Target
		if n := c.latest[target.key(Drain)]; n.On {
			o.Drained, o.By = true, append(o.By, n)
		}
		if n := c.latest[target.key(Weight)]; n.On {
			o.Weight, o.Share, o.Weighed, o.By = n.Value, n.Share, true, append(o.By, n)
		}
	}
	return o
}

// Acks lists which members hold an order, or a later one in its place.
type Acks struct {
	Holders []string
	Missing []string
}

// String returns a summary such as "acked 3/3".
func (a Acks) String() string {
	return fmt.Sprintf("acked %d/%d", len(a.Holders), len(a.Holders)+len(a.Missing))
}

// Acks returns which members have published a copy of the order, so have it on disk.
func (t *Store) Acks(c OperatorOrder, m Members) Acks {
	var a Acks
	for _, name := range m.Names() {
		record, ok := t.Get(name, c.key())
		copied, saved, err := parseCopy(record.Key, record.Value)
		if ok && err == nil && saved && record.Boot == m[name].Boot && copied.Stamp.Compare(c.Stamp) >= 0 {
			a.Holders = append(a.Holders, name)
		} else {
			a.Missing = append(a.Missing, name)
		}
	}
	return a
}
