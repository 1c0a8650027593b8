// Package multimap maps strings to lists of values. A changed copy shares most of its memory with the original, so
// readers can keep a version while a writer derives the next one.
package multimap

import (
	"hash/maphash"
	"slices"
)

const shards = 256

var seed = maphash.MakeSeed()

func shardOf(key string) uint64 { return maphash.String(seed, key) % shards }

// Map maps strings to lists. A nil Map is empty and cannot be changed.
type Map[V any] struct {
	shards [shards]map[string][]V
	owned  [shards]bool // the shards that are not shared with the original
}

// Fork returns a copy that can be changed. m must not change afterward.
func (m *Map[V]) Fork() *Map[V] {
	if m == nil {
		return new(Map[V])
	}
	return &Map[V]{shards: m.shards}
}

// Get returns the values of a key. The caller must not modify them.
func (m *Map[V]) Get(key string) []V {
	if m == nil {
		return nil
	}
	return slices.Clip(m.shards[shardOf(key)][key])
}

// Set replaces the values of a key. An empty list removes the key.
func (m *Map[V]) Set(key string, values []V) {
	shard := m.writable(key)
	if len(values) > 0 {
		shard[key] = slices.Clip(values)
	} else {
		delete(shard, key)
	}
}

// Add appends a value to the values of a key.
func (m *Map[V]) Add(key string, value V) {
	shard := m.writable(key)
	shard[key] = append(shard[key], value)
}

func (m *Map[V]) writable(key string) map[string][]V {
	i := shardOf(key)
	if !m.owned[i] {
		own := make(map[string][]V, len(m.shards[i]))
		for key, values := range m.shards[i] {
			own[key] = slices.Clip(values) // another fork may append too
		}
		m.shards[i], m.owned[i] = own, true
	}
	return m.shards[i]
}

// All iterates over the keys and their values, in no particular order.
func (m *Map[V]) All(yield func(key string, values []V) bool) {
	for i := 0; m != nil && i < shards; i++ {
		for key, values := range m.shards[i] {
			if !yield(key, values) {
				return
			}
		}
	}
}
