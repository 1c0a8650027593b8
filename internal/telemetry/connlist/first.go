package connlist

import (
	"container/heap"
	"slices"
	"strings"
)

// First keeps the top connections, in a sort order, that match a filter. It belongs to one event loop.
type First struct {
	filter   *Filter
	order    Order
	limit    int
	conns    firstHeap
	Matching int // how many matched
}

// NewFirst returns an empty list of at most limit connections.
func NewFirst(f *Filter, o Order, limit int) *First {
	return &First{filter: f, order: o, limit: limit, conns: firstHeap{order: o}}
}

// Add keeps a copy of c if it matches and is among the first.
func (f *First) Add(c Conn) {
	if !f.filter.Matches(&c) {
		return
	}
	f.Matching++
	if !f.hasPlaceFor(&c) {
		return
	}
	for _, text := range []*string{&c.ServerName, &c.Method, &c.Host, &c.Path} {
		*text = strings.Clone(*text) // their memory belongs to the connection
	}
	if len(f.conns.list) == f.limit {
		f.conns.list[0] = c
		heap.Fix(&f.conns, 0)
		return
	}
	heap.Push(&f.conns, c)
}

// Keeps reports whether Add would keep c, so that the caller can omit expensive fields otherwise.
func (f *First) Keeps(c *Conn) bool { return f.filter.Matches(c) && f.hasPlaceFor(c) }

func (f *First) hasPlaceFor(c *Conn) bool {
	return len(f.conns.list) < f.limit || (f.limit > 0 && f.order.Compare(*c, f.conns.list[0]) < 0)
}

// Merge returns the first connections of several loops in order, and how many matched.
func Merge(all []*First) (first []Conn, matching int) {
	for _, f := range all {
		first, matching = append(first, f.conns.list...), matching+f.Matching
	}
	if len(all) == 0 {
		return nil, 0
	}
	slices.SortFunc(first, all[0].order.Compare)
	return first[:min(len(first), all[0].limit)], matching
}

// firstHeap implements heap.Interface, with the connection that sorts last at the top.
type firstHeap struct {
	order Order
	list  []Conn
}

func (h *firstHeap) Len() int           { return len(h.list) }
func (h *firstHeap) Less(i, j int) bool { return h.order.Compare(h.list[i], h.list[j]) > 0 }
func (h *firstHeap) Swap(i, j int)      { h.list[i], h.list[j] = h.list[j], h.list[i] }
func (h *firstHeap) Push(c any)         { h.list = append(h.list, c.(Conn)) }

func (h *firstHeap) Pop() any {
	last := len(h.list) - 1
	c := h.list[last]
	h.list = h.list[:last]
	return c
}
