// Package position records where the values of a configuration are written.
package position

import (
	"hash/maphash"
	"maps"
	"slices"

	"github.com/weirlb/weir/config/internal/filegraph"
	"github.com/weirlb/weir/config/internal/tree"
)

// Index maps the paths of values to their positions in files. A nil Index has no paths.
//
// A large configuration has a million paths, which would take more memory than its values. So Index keeps only their
// 64-bit hashes, with a random seed. The chance that any two of a million paths collide is below 1 in 30 million.
type Index struct {
	slots     map[uint64]int32 // indexes in positions, so that moving lines does not touch the map
	positions []packed
	free      []int32 // slots of removed paths
	files     []string
	numbers   map[string]int32 // indexes in files
}

// packed is a position whose file is an index in Index.files.
type packed struct{ file, line, col int32 }

var seed = maphash.MakeSeed()

// New returns an empty Index with room for some paths.
func New(size int) *Index {
	return &Index{slots: make(map[uint64]int32, size), positions: make([]packed, 0, size), numbers: map[string]int32{}}
}

// Set records the position of a path. It must not be called after Patched, or on its result.
func (x *Index) Set(path string, pos tree.Position) { x.add(maphash.String(seed, path), pos) }

func (x *Index) add(hash uint64, pos tree.Position) {
	slot := int32(len(x.positions))
	if last := len(x.free) - 1; last >= 0 {
		slot, x.free = x.free[last], x.free[:last]
	} else {
		x.positions = append(x.positions, packed{})
	}
	x.slots[hash], x.positions[slot] = slot, x.pack(pos)
}

func (x *Index) pack(pos tree.Position) packed {
	file, known := x.numbers[pos.File]
	if !known {
		file, x.files = int32(len(x.files)), append(x.files, pos.File)
		x.numbers[pos.File] = file
	}
	return packed{file, int32(pos.Line), int32(pos.Col)}
}

// Lookup returns the position of a path, and whether the path is written.
func (x *Index) Lookup(path string) (tree.Position, bool) { return x.at(maphash.String(seed, path)) }

// Of returns the position of a path, which is zero if the path is not written.
func (x *Index) Of(path string) tree.Position {
	pos, _ := x.Lookup(path)
	return pos
}

func (x *Index) at(hash uint64) (tree.Position, bool) {
	if x != nil {
		if slot, ok := x.slots[hash]; ok {
			p := x.positions[slot]
			return tree.Position{File: x.files[p.file], Line: int(p.line), Col: int(p.col)}, true
		}
	}
	return tree.Position{}, false
}

// Refresh replaces each position in a file by the position that the same path has in current.
func (x *Index) Refresh(current *Index) {
	for hash, slot := range x.slots {
		if now, ok := current.at(hash); ok && x.positions[slot].line > 0 {
			x.positions[slot] = x.pack(now)
		}
	}
}

// Patched returns the positions of x, with the moves and the differences between two excerpts applied. It does not
// modify x.
func (x *Index) Patched(before, after *Index, moves filegraph.Moves) *Index {
	changed := make(map[uint64]bool)
	samePaths := true
	for _, part := range []*Index{before, after} {
		for hash := range part.slots {
			was, _ := before.at(hash)
			now, written := after.at(hash)
			old, existed := x.at(hash) // differs from was if an earlier file has the same section
			if old == was && (was != now || len(moves) > 0) {
				changed[hash], samePaths = true, samePaths && written == existed
			}
		}
	}
	if len(changed)+len(moves) == 0 {
		return x
	}
	next := x.moved(moves, len(changed))
	if !samePaths {
		next.slots = maps.Clone(x.slots)
	}
	for hash := range changed {
		slot, existed := x.slots[hash]
		switch now, written := after.at(hash); {
		case written && existed:
			next.positions[slot] = next.pack(now)
		case written:
			next.add(hash, now)
		case existed:
			delete(next.slots, hash)
			next.free = append(next.free, slot)
		}
	}
	return next
}

// moved returns a copy that shares the slots with x, and has room for some more positions.
func (x *Index) moved(moves filegraph.Moves, room int) *Index {
	next := &Index{
		slots: x.slots, positions: append(make([]packed, 0, len(x.positions)+room), x.positions...),
		free: slices.Clone(x.free), files: slices.Clip(x.files), numbers: maps.Clone(x.numbers),
	}
	if len(moves) == 0 {
		return next
	}
	shifts := make([]filegraph.Shifts, len(x.files))
	for i, file := range x.files {
		shifts[i] = moves[file]
	}
	for i, p := range next.positions {
		next.positions[i].line = int32(shifts[p.file].Line(int(p.line)))
	}
	return next
}
