// Package position records where the values of a configuration are written.
package position

import (
	"hash/maphash"

	"github.com/weirlb/weir/config/internal/tree"
)

// Index maps the paths of values to their positions in files. A nil Index has no paths.
//
// A large configuration has a million paths, which would take more memory than its values. So Index keeps only their
// 64-bit hashes, with a random seed. The chance that any two of a million paths collide is below 1 in 30 million.
type Index struct {
	positions map[uint64]packed
	files     []string
	numbers   map[string]int32 // indexes in files
}

// packed is a position whose file is an index in Index.files.
type packed struct{ file, line, col int32 }

var seed = maphash.MakeSeed()

// New returns an empty Index with room for some paths.
func New(size int) *Index {
	return &Index{positions: make(map[uint64]packed, size), numbers: map[string]int32{}}
}

// Set records the position of a path.
func (x *Index) Set(path string, pos tree.Position) {
	file, known := x.numbers[pos.File]
	if !known {
		file = int32(len(x.files))
		x.files = append(x.files, pos.File)
		x.numbers[pos.File] = file
	}
	x.positions[maphash.String(seed, path)] = packed{file, int32(pos.Line), int32(pos.Col)}
}

// Lookup returns the position of a path, and whether the path is written.
func (x *Index) Lookup(path string) (tree.Position, bool) {
	if x == nil {
		return tree.Position{}, false
	}
	p, ok := x.positions[maphash.String(seed, path)]
	if !ok {
		return tree.Position{}, false
	}
	return tree.Position{File: x.files[p.file], Line: int(p.line), Col: int(p.col)}, true
}

// Of returns the position of a path, which is zero if the path is not written.
func (x *Index) Of(path string) tree.Position {
	pos, _ := x.Lookup(path)
	return pos
}
