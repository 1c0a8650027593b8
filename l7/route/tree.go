package route

import (
	"bytes"
	"math"
)

// rank identifies a route in a table, and sorts like compareRoutes. Its high bits are a position, with gaps for routes
// that are added later. Its low bits are the route's slot in the table.
type rank int64

const (
	slotBits = 27
	// none is the rank if no route matches. It is higher than all others.
	none rank = math.MaxInt64
)

func newRank(position int64, slot int) rank { return rank(position<<slotBits | int64(slot)) }

func (r rank) position() int64 { return int64(r >> slotBits) }

func (r rank) slot() int { return int(r & (1<<slotBits - 1)) }

// entry is a route in the index.
type entry struct {
	rank rank      // the lowest matching rank wins
	left predicate // part of the rule that the index does not decide; nil = none, the route matches
}

// first returns the rank of the first matching entry if it is below best, otherwise best. Entries are ordered by rank.
func first(entries []entry, r *Request, best rank) rank {
	for _, e := range entries {
		if e.rank >= best {
			break
		}
		if e.left == nil || e.left(r) {
			return e.rank
		}
	}
	return best
}

// paths is the index of one host pattern.
type paths struct {
	best  rank // lowest rank of all entries
	exact map[string][]entry
	tree  node // by prefix; the root has the empty one
}

// add adds an entry. Entries must be added in order of rank.
func (p *paths) add(pattern pathPattern, e entry) {
	p.best = min(p.best, e.rank)
	if !pattern.exact {
		p.tree.add(pattern.path, e)
		return
	}
	if p.exact == nil {
		p.exact = make(map[string][]entry)
	}
	p.exact[pattern.path] = append(p.exact[pattern.path], e)
}

// find returns the lowest rank of the matching entries, or best if that is lower.
func (p *paths) find(r *Request, best rank) rank {
	if p == nil || p.best >= best {
		return best
	}
	if p.exact != nil {
		best = first(p.exact[string(r.Path)], r, best)
	}
	return p.tree.find(r, best)
}

// ranks returns the ranks of all entries, in any order. p may be nil.
func (p *paths) ranks() (all []rank) {
	if p == nil {
		return nil
	}
	add := func(entries []entry) {
		for _, e := range entries {
			all = append(all, e.rank)
		}
	}
	for _, entries := range p.exact {
		add(entries)
	}
	for queue := []*node{&p.tree}; len(queue) > 0; queue = append(queue[1:], queue[0].children...) {
		add(queue[0].entries)
	}
	return all
}

// node is a node of a radix tree of prefixes.
type node struct {
	label    string // its prefix without that of its parent
	best     rank   // lowest rank in this subtree; not set for the root
	entries  []entry
	firsts   []byte // the first byte of each child's label
	children []*node
}

// add adds an entry under a prefix, relative to that of n. Entries are added in order of rank, so the first one of a
// node has its lowest rank.
func (n *node) add(prefix string, e entry) {
	for prefix != "" {
		i := bytes.IndexByte(n.firsts, prefix[0])
		if i < 0 {
			child := &node{label: prefix, best: e.rank}
			n.firsts, n.children = append(n.firsts, prefix[0]), append(n.children, child)
			n = child
			break
		}
		child := n.children[i]
		common := commonPrefix(child.label, prefix)
		if common < len(child.label) {
			n.children[i] = child.split(common)
			child = n.children[i]
		}
		n, prefix = child, prefix[common:]
	}
	n.entries = append(n.entries, e)
}

// split moves the first at bytes of n's label to a new parent node, whose only child is n, and returns the parent.
func (n *node) split(at int) *node {
	parent := &node{label: n.label[:at], best: n.best, firsts: []byte{n.label[at]}, children: []*node{n}}
	n.label = n.label[at:]
	return parent
}

// find returns the lowest rank of the matching entries under all prefixes of the path, or best if that is lower.
func (n *node) find(r *Request, best rank) rank {
	rest := r.Path
	for {
		best = first(n.entries, r, best)
		if len(rest) == 0 {
			return best
		}
		i := bytes.IndexByte(n.firsts, rest[0])
		if i < 0 {
			return best
		}
		n = n.children[i]
		if n.best >= best || !hasPrefix(rest, n.label) {
			return best
		}
		rest = rest[len(n.label):]
	}
}

func commonPrefix(a, b string) int {
	n := min(len(a), len(b))
	for i := range n {
		if a[i] != b[i] {
			return i
		}
	}
	return n
}
