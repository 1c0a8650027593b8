package tree

import (
	"encoding/binary"
	"slices"
)

// Packed is an immutable copy of a tree. It takes a fraction of the tree's memory, and has no nodes for the
// garbage collector to scan.
type Packed struct {
	data  []byte
	files []string // of the positions in data; may repeat a name
}

// Pack returns a packed copy of a tree.
func (n *Node) Pack() *Packed {
	const usualSize = 32 // bytes per node
	p := &Packed{data: make([]byte, 0, usualSize*n.Count())}
	p.node(n)
	return p
}

func (p *Packed) number(n int) { p.data = binary.AppendUvarint(p.data, uint64(n)) }

func (p *Packed) text(s string) {
	p.number(len(s))
	p.data = append(p.data, s...)
}

func (p *Packed) origin(pos Position, provided bool) {
	if n := len(p.files); n == 0 || p.files[n-1] != pos.File {
		p.files = append(p.files, pos.File)
	}
	file := 2 * (len(p.files) - 1)
	if provided {
		file++
	}
	p.number(file)
	p.number(pos.Line)
	p.number(pos.Col)
}

func (p *Packed) node(n *Node) {
	p.number(int(n.Kind))
	p.text(n.Value)
	p.text(n.CopyOf)
	p.origin(n.Pos, n.Provided)
	p.number(len(n.Items))
	for _, item := range n.Items {
		p.node(item)
	}
	for _, entries := range [...][]Entry{n.entries, n.Duplicates()} {
		p.number(len(entries))
		for _, e := range entries {
			p.text(e.Key)
			p.node(e.Value)
			p.origin(e.Pos, e.Provided)
		}
	}
}

// Unpack returns a new tree, which does not keep p in memory. It returns nil if p is nil.
func (p *Packed) Unpack() *Node {
	if p == nil {
		return nil
	}
	return (&unpacker{packed: p, keys: make(sharedKeys)}).node()
}

type unpacker struct {
	packed *Packed
	at     int
	keys   sharedKeys
}

func (u *unpacker) number() int {
	n, size := binary.Uvarint(u.packed.data[u.at:])
	u.at += size
	return int(n)
}

func (u *unpacker) text() []byte {
	size := u.number()
	u.at += size
	return u.packed.data[u.at-size : u.at]
}

func (u *unpacker) origin() (pos Position, provided bool) {
	file := u.number()
	return Position{u.packed.files[file/2], u.number(), u.number()}, file%2 == 1
}

func (u *unpacker) node() *Node {
	n := &Node{Kind: Kind(u.number()), Value: string(u.text()), CopyOf: string(u.text())}
	n.Pos, n.Provided = u.origin()
	for range u.number() {
		n.Items = append(n.Items, u.node())
	}
	n.entries = u.entries()
	n.reindex()
	n.addDuplicates(u.entries()...)
	return n
}

func (u *unpacker) entries() (all []Entry) {
	count := u.number()
	all = slices.Grow(all, count)
	for range count {
		e := Entry{Key: u.keys.intern(u.text()), Value: u.node()}
		e.Pos, e.Provided = u.origin()
		all = append(all, e)
	}
	return all
}
