package l4

import (
	"iter"
	"math/bits"
	"time"

	"github.com/weirlb/weir/l4/flow"
)

// A client's socket has one flow for each router that its QUIC connections use. These flows are its lanes, and their
// PayloadKey is their number. Most sockets have only lane 0.

const (
	maxLanes = 32
	// minReplacedIdle is how long a lane must be idle before a new one may replace it. Most connections time out by then.
	minReplacedIdle = 30 * time.Second
)

// sharedClient is a client's socket with other lanes than 0.
type sharedClient struct {
	lanes  uint32 // a bit for each number above 0
	bursts bursts
}

// sharedClients has the sharedClients of one loop.
type sharedClients map[flow.Key]*sharedClient

func (all sharedClients) find(key flow.Key) *sharedClient {
	if len(all) == 0 {
		return nil
	}
	return all[key]
}

func (all sharedClients) add(fl *flow.Flow) {
	if fl.PayloadKey == 0 || fl.PayloadKey >= maxLanes {
		return
	}
	if all[fl.Key] == nil {
		all[fl.Key] = new(sharedClient)
	}
	all[fl.Key].lanes |= 1 << fl.PayloadKey
}

func (all sharedClients) remove(fl *flow.Flow) {
	if s := all.find(fl.Key); s != nil {
		if s.lanes &^= 1 << fl.PayloadKey; s.lanes == 0 {
			delete(all, fl.Key)
		}
	}
}

// lanes yields the flows of a client's socket. The caller may open and end flows meanwhile; new ones may be omitted.
func (f *flowForwarder) lanes(key flow.Key) iter.Seq[*flow.Flow] {
	return func(yield func(*flow.Flow) bool) {
		left := uint32(1)
		if s := f.shared.find(key); s != nil {
			left |= s.lanes
		}
		for ; left != 0; left &= left - 1 {
			if fl := f.table.Find(key, uint64(bits.TrailingZeros32(left))); fl != nil && !yield(fl) {
				return
			}
		}
	}
}

// laneOf returns the flow of a client's socket that has a route, or nil.
func (f *flowForwarder) laneOf(key flow.Key, route *flow.Route) *flow.Flow {
	for fl := range f.lanes(key) {
		if f.routes.Follow(key, fl.Route()) == route {
			return fl
		}
	}
	return nil
}

// forwardTo forwards a datagram on the lane of a route, which it opens if necessary.
func (f *flowForwarder) forwardTo(c choice, key flow.Key, p []byte, now time.Time) {
	if c.route == nil {
		f.listener.counters.Dropped(flow.Unrouted)
		return
	}
	if fl := f.laneOf(key, c.route); fl != nil {
		f.execute(f.table.FromClientOf(fl, len(p), now, f.actions), p, now)
		return
	}
	number, ok := f.freeLane(key, now)
	if !ok {
		f.listener.counters.Dropped(flow.TooManySource)
		return
	}
	// Servers of one service may share the key for stateless resets, and would then reset each other's connections when
	// they get copies; see forwardByID.
	for fl := range f.lanes(key) {
		if c.known == nil && fl.Route().Target == c.route.Target && fl.Backend() != nil {
			c.known = &quicServer{pool: fl.Pool(), backend: fl.Backend()}
		}
	}
	f.routes.chosen = c
	f.execute(f.table.FromClientWithPayloadKey(key, number, len(p), now, f.actions), p, now)
	f.routes.chosen = choice{}
	if fl := f.table.Find(key, number); fl != nil {
		f.shared.add(fl)
	}
}

// freeLane returns the number for a new lane. It ends an idle lane if all numbers are in use.
func (f *flowForwarder) freeLane(key flow.Key, now time.Time) (number uint64, ok bool) {
	var idlest *flow.Flow
	for n := range uint64(maxLanes) {
		fl := f.table.Find(key, n)
		if fl == nil {
			return n, true
		}
		if idlest == nil || f.table.Idle(fl, now) > f.table.Idle(idlest, now) {
			idlest = fl
		}
	}
	if f.table.Idle(idlest, now) < minReplacedIdle {
		return 0, false
	}
	number = idlest.PayloadKey
	f.execute(f.table.End(idlest, flow.Idle, now, f.actions), nil, now)
	return number, true
}
