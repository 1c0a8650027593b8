package multimap

import (
	"maps"
	"slices"
	"strconv"
	"testing"

	"github.com/weirlb/weir/internal/test/random"
)

type element struct{ keys []string }

func group(list []*element) map[string][]*element {
	all := make(map[string][]*element)
	for _, e := range list {
		for _, key := range e.keys {
			all[key] = slices.Compact(append(all[key], e))
		}
	}
	return all
}

func TestIndexFollowsRandomChanges(t *testing.T) {
	r := random.New(t)
	for _, tt := range []struct{ keys, edits, steps int }{{8, 4, 1000}, {4 * maxEdits, 2 * maxEdits, 20}} {
		var x Index[*element]
		for range tt.steps {
			list := slices.Clone(x.list)
			for range r.IntN(tt.edits) {
				e := new(element)
				for range r.IntN(4) {
					e.keys = append(e.keys, strconv.Itoa(r.IntN(tt.keys)))
				}
				if i := r.IntN(2 * tt.keys); i < len(list) {
					e, list = list[i], slices.Concat(list[:i], list[i+1:])
					if r.IntN(4) > 0 {
						continue // otherwise e moves
					}
				}
				list = slices.Insert(list, r.IntN(len(list)+1), e)
			}
			next, changed := Update(x, list, func(e *element) []string { return e.keys })
			before, after := group(x.list), group(list)
			if !maps.EqualFunc(maps.Collect(next.All), after, slices.Equal) {
				t.Fatal("the new index does not match its list")
			}
			if !maps.EqualFunc(maps.Collect(x.All), before, slices.Equal) {
				t.Fatal("the old index has changed")
			}
			for _, key := range changed {
				delete(before, key)
				delete(after, key)
			}
			x = next
			if !maps.EqualFunc(before, after, slices.Equal) {
				t.Fatal("a changed key is not reported")
			}
		}
	}
}

func TestIndexReadsOnlyChangedElements(t *testing.T) {
	calls, list := 0, random.New(t).Perm(1000)
	keysOf := func(i int) []string { calls++; return []string{strconv.Itoa(i)} }
	x, _ := Update(Index[int]{}, list, keysOf)
	calls = 0
	if _, changed := Update(x, slices.Concat(list[1:900], []int{-1}, list[900:]), keysOf); len(changed) != 2 || calls > 4 {
		t.Errorf("%d changed keys after reading %d elements", len(changed), calls)
	}
}

func TestForksAreIndependent(t *testing.T) {
	m := new(Map[int])
	for i := range 3 { // leaves room for a fourth value
		m.Add("key", i)
	}
	a, b := m.Fork(), m.Fork()
	a.Add("key", 10)
	b.Add("key", 20)
	if len(m.Get("key")) != 3 || a.Get("key")[3] != 10 || b.Get("key")[3] != 20 {
		t.Errorf("original %v, forks %v and %v", m.Get("key"), a.Get("key"), b.Get("key"))
	}
}
