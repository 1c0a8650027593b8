package announce

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/l4/flow"
)

// listLifetime is how long a node keeps a received list.
const listLifetime = 5 * time.Second

type idleTimes = map[flow.Key]time.Duration

// receivedFlows has the last whole list of each other node, and the parts of its later lists. The zero value is empty.
// It is safe for concurrent use.
type receivedFlows struct {
	mu    sync.Mutex
	lists []*receivedList
}

type receivedList struct {
	from      string
	id        uint64
	whole     bool
	own       func() idleTimes // lists this node's flows once for all parts; nil if no more parts are expected
	byAddress map[netip.Addr]map[vip.Flow]bool
}

func newReceivedList(from string, id uint64) *receivedList {
	return &receivedList{from: from, id: id, byAddress: make(map[netip.Addr]map[vip.Flow]bool)}
}

func (l *receivedList) add(flows []listedFlow, own idleTimes) {
	for _, f := range flows {
		// After earlier moves, both nodes can have the flow. The client uses the one with the later datagram.
		if idle, both := own[f.Key]; both && idle <= f.idle {
			continue
		}
		ip := f.Local.Addr()
		if l.byAddress[ip] == nil {
			l.byAddress[ip] = make(map[vip.Flow]bool)
		}
		l.byAddress[ip][vip.Flow(f.Key)] = true
	}
}

// addWhole replaces the earlier lists of a node.
func (r *receivedFlows) addWhole(from string, m flowMessage, own idleTimes) {
	list := newReceivedList(from, m.id)
	list.whole = true
	list.add(m.flows, own)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lists = slices.DeleteFunc(r.lists, func(l *receivedList) bool { return l.from == from && (l.whole || l.id <= m.id) })
	r.keep(list)
}

// addPart adds some flows of a list. listOwn may block.
func (r *receivedFlows) addPart(from string, m flowMessage, listOwn func() idleTimes) {
	list, listOnce := r.open(from, m.id, listOwn)
	if listOnce == nil {
		return
	}
	own := listOnce()
	r.mu.Lock()
	defer r.mu.Unlock()
	list.add(m.flows, own)
}

// open returns the list for a part, and its field own.
func (r *receivedFlows) open(from string, id uint64, listOwn func() idleTimes) (*receivedList, func() idleTimes) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range r.lists {
		switch {
		case l.from != from:
		case l.id == id:
			return l, l.own
		case l.id < id:
			l.own = nil // frees its memory
		}
	}
	list := newReceivedList(from, id)
	list.own = sync.OnceValue(listOwn)
	r.keep(list)
	return list, list.own
}

// keep stores a list for listLifetime. The caller holds the lock.
func (r *receivedFlows) keep(list *receivedList) {
	r.lists = append(r.lists, list)
	time.AfterFunc(listLifetime, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.lists = slices.DeleteFunc(r.lists, func(l *receivedList) bool { return l == list })
	})
}

// of returns the flows of a node to an address.
func (r *receivedFlows) of(from string, ip netip.Addr) []vip.Flow {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := make(map[vip.Flow]bool)
	for _, l := range r.lists {
		if l.from == from {
			maps.Copy(all, l.byAddress[ip])
		}
	}
	return slices.Collect(maps.Keys(all))
}
