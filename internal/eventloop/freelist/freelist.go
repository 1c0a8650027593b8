// Package freelist holds objects for reuse on one goroutine, so that connections and requests need no allocation. Unlike a
// sync.Pool it neither shares objects between goroutines nor leaves them to the garbage collector.
package freelist

const maxObjects = 1024 // in one list; more are left to the garbage collector

// Pop returns an object from the list, or a new one.
func Pop[T any](list *[]*T) *T {
	if n := len(*list); n > 0 {
		v := (*list)[n-1]
		*list = (*list)[:n-1]
		return v
	}
	return new(T)
}

// Push adds an object to the list.
func Push[T any](list *[]*T, v *T) {
	if len(*list) < maxObjects {
		*list = append(*list, v)
	}
}
