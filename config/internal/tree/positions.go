package tree

import "hash/maphash"

// PositionIndex maps the paths of values to their positions in files. A nil PositionIndex has no paths.
//
// A large configuration has a million paths, which would take more memory than its values. So it keeps only their
// 64-bit hashes, with a random seed. The chance that any two of a million paths collide is below 1 in 30 million.
type PositionIndex struct {
	positions map[uint64]packedPosition
	files     []string
	numbers   map[string]int32 // indexes in files
}

// packedPosition is a position whose file is an index in PositionIndex.files.
type packedPosition struct{ file, line, col int32 }

var pathSeed = maphash.MakeSeed()

// NewPositionIndex returns an empty PositionIndex with room for some paths.
func NewPositionIndex(size int) *PositionIndex {
	return &PositionIndex{positions: make(map[uint64]packedPosition, size), numbers: map[string]int32{}}
}

// Set records the position of a path.
func (x *PositionIndex) Set(path string, pos Position) {
	file, known := x.numbers[pos.File]
	if !known {
		file = int32(len(x.files))
		x.files = append(x.files, pos.File)
		x.numbers[pos.File] = file
	}
	x.positions[maphash.String(pathSeed, path)] = packedPosition{file, int32(pos.Line), int32(pos.Col)}
}

// Lookup returns the position of a path, and whether the path is written.
func (x *PositionIndex) Lookup(path string) (Position, bool) {
	if x == nil {
		return Position{}, false
	}
	p, ok := x.positions[maphash.String(pathSeed, path)]
	if !ok {
		return Position{}, false
	}
	return Position{File: x.files[p.file], Line: int(p.line), Col: int(p.col)}, true
}

// Of returns the position of a path, which is zero if the path is not written.
func (x *PositionIndex) Of(path string) Position {
	pos, _ := x.Lookup(path)
	return pos
}
