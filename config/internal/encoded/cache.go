package encoded

import (
	"reflect"
	"sync"
)

// Cache holds a List for one map of each type. Neither the maps nor their objects may change. It is safe for concurrent
// use.
type Cache struct{ byType sync.Map }

type entry struct {
	objects reflect.Value
	list    *List
}

// Clone returns an independent cache with the same lists.
func (c *Cache) Clone() *Cache {
	next := new(Cache)
	for t, e := range c.byType.Range {
		next.byType.Store(t, e)
	}
	return next
}

// Get returns the list of a map, or nil.
func (c *Cache) Get(objects reflect.Value) *List {
	if e, ok := c.byType.Load(objects.Type()); ok && e.(entry).objects.Pointer() == objects.Pointer() {
		return e.(entry).list
	}
	return nil
}

// Put sets the list of a map, and drops the list of any other map of that type.
func (c *Cache) Put(objects reflect.Value, l *List) {
	// A Value that comes from a struct field would follow assignments to that field, and keep the struct in memory.
	c.byType.Store(objects.Type(), entry{reflect.ValueOf(objects.Interface()), l})
}
