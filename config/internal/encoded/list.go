// Package encoded caches the encodings of named objects, so that a large configuration can be hashed after a small
// change without encoding all objects again.
package encoded

import (
	"io"
	"slices"
	"sort"
	"sync"

	"github.com/klauspost/compress/s2"
)

// blockSize is the usual number of objects that are encoded and compressed together.
const blockSize = 128

// List is an immutable list of objects, sorted by name. It is safe for concurrent use.
type List struct{ blocks []*block }

type block struct {
	names []string // not empty

	once       sync.Once
	compressed []byte // most objects are alike, and 50,000 services would otherwise take tens of megabytes
}

// NewList returns a list of the objects with the given sorted names. It keeps the slice.
func NewList(names []string) *List {
	l := new(List)
	for part := range slices.Chunk(names, blockSize) {
		l.blocks = append(l.blocks, &block{names: part})
	}
	return l
}

// Len returns the number of objects.
func (l *List) Len() (n int) {
	for _, b := range l.blocks {
		n += len(b.names)
	}
	return n
}

// Update returns a list in which the named objects are added or changed if they exist, and otherwise removed.
func (l *List) Update(changed []string, exists func(name string) bool) *List {
	blocks := slices.Clone(l.blocks)
	for _, name := range changed {
		if len(blocks) == 0 {
			blocks = append(blocks, new(block)) // replaced below
		}
		i := sort.Search(len(blocks)-1, func(i int) bool { return name < blocks[i+1].names[0] })
		names := slices.Clone(blocks[i].names)
		switch at, found := slices.BinarySearch(names, name); {
		case found && !exists(name):
			names = slices.Delete(names, at, at+1)
		case !found && exists(name):
			names = slices.Insert(names, at, name)
		}
		if blocks[i] = (&block{names: names}); len(names) == 0 || len(names) == 2*blockSize {
			blocks = slices.Replace(blocks, i, i+1, NewList(names).blocks...)
		}
	}
	return &List{blocks}
}

// Encode writes the encodings of all objects. It calls appendObject for the objects that are not cached.
func (l *List) Encode(w io.Writer, appendObject func(b []byte, name string) []byte) (err error) {
	var plain, scratch []byte
	for _, b := range l.blocks {
		b.once.Do(func() {
			plain = plain[:0]
			for _, name := range b.names {
				plain = appendObject(plain, name)
			}
			scratch = s2.Encode(scratch[:cap(scratch)], plain)
			b.compressed = slices.Clone(scratch)
		})
		if plain, err = s2.Decode(plain, b.compressed); err != nil {
			return err
		}
		if _, err := w.Write(plain); err != nil {
			return err
		}
	}
	return nil
}
