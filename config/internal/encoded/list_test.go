package encoded

import (
	"bytes"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/weirlb/weir/internal/test/random"
)

// check compares a list with the objects, and returns how many of them were not cached.
func check(t *testing.T, l *List, objects map[string]int) (encoded int) {
	t.Helper()
	var got, want bytes.Buffer
	for _, name := range slices.Sorted(maps.Keys(objects)) {
		fmt.Fprintln(&want, name, objects[name])
	}
	err := l.Encode(&got, func(b []byte, name string) []byte {
		encoded++
		return fmt.Appendln(b, name, objects[name])
	})
	if err != nil || l.Len() != len(objects) || got.String() != want.String() {
		t.Fatalf("error %v, %d objects:\n%s\nwant:\n%s", err, l.Len(), &got, &want)
	}
	return encoded
}

// The list grows, changes, becomes empty and grows again.
func TestListFollowsChanges(t *testing.T) {
	r, l, objects := random.New(t), NewList(nil), make(map[string]int)
	exists := func(name string) bool { return objects[name] > 0 }
	for _, removedPercent := range []int{0, 50, 100, 10} {
		for numbers := range slices.Chunk(r.Perm(8*blockSize), 32) {
			oldList, oldObjects := l, maps.Clone(objects)
			var changed []string
			for _, n := range numbers {
				name := fmt.Sprint(n)
				changed = append(changed, name)
				if objects[name]++; r.IntN(100) < removedPercent {
					delete(objects, name)
				}
			}
			l = l.Update(changed, exists)
			check(t, l, objects)
			if n := check(t, oldList, oldObjects); n > 0 {
				t.Fatalf("%d objects of the previous list are encoded again", n)
			}
			if n := check(t, l.Update(changed[:1], exists), objects); n > 2*blockSize {
				t.Fatalf("%d objects are encoded for one change", n)
			}
		}
	}
}

func TestCacheDistinguishesMaps(t *testing.T) {
	objects, c, l := make(map[string]int), new(Cache), NewList(nil)
	first, variable := reflect.ValueOf(objects), reflect.ValueOf(&objects).Elem()
	c.Put(variable, l)
	clone := c.Clone()
	if objects = make(map[string]int); c.Get(variable) != nil {
		t.Error("another map has the list of the first map")
	}
	if c.Put(variable, NewList(nil)); c.Get(first) != nil || clone.Get(first) != l {
		t.Error("only the clone should have the list of the first map")
	}
}
