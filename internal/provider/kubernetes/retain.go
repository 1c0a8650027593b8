package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"strings"
	"time"
)

const (
	maxSingleFetches = 20              // more objects than this are fetched with one list of all objects
	refetchDelay     = 5 * time.Second // after a failed fetch
)

// retention is the state of [Snapshot.Retain]. Only the goroutine that reports snapshots writes it.
type retention struct {
	wanted  map[string]bool // guarded by watcher.mu; nil until the first call, which means all objects
	err     error           // of the last fetch
	retryAt time.Time
}

// Retain drops the objects of on-demand kinds unless keys has their NAMESPACE/NAME, and fetches those in keys that it
// has dropped earlier. It reports whether it has updated the snapshot with fetched objects. A failure is stored in
// s.Err, and another snapshot follows. Only the callback of [Client.Watch] may call Retain, and it must not change keys.
func (s *Snapshot) Retain(ctx context.Context, keys map[string]bool) (updated bool) {
	w := s.watcher
	missing := w.want(keys)
	if len(missing) == 0 {
		return false
	}
	if time.Now().After(w.retention.retryAt) {
		if w.retention.err = w.fetchAll(ctx, missing); w.retention.err != nil {
			w.retention.retryAt = time.Now().Add(refetchDelay)
			time.AfterFunc(refetchDelay, func() { w.update(func() {}) })
		}
	}
	if err := w.retention.err; err != nil {
		s.Err = cmp.Or(s.Err, err)
		return false
	}
	// The other kinds stay as they are, so that a stream of new routes cannot keep the caller from finishing.
	for kind, objects := range w.snapshot().objects {
		if kind.OnDemand {
			s.objects[kind] = objects
		}
	}
	return true
}

// want sets the wanted objects, drops the others, and returns the keys of those that must be fetched.
func (w *watcher) want(keys map[string]bool) map[*follower][]string {
	w.mu.Lock()
	defer w.mu.Unlock()
	same := reflect.ValueOf(keys).Pointer() == reflect.ValueOf(w.retention.wanted).Pointer() // keys never changes
	w.retention.wanted = keys
	missing := make(map[*follower][]string)
	for _, f := range w.followers {
		if !same && w.dropUnwanted(f) {
			signal(w.changed) // the receiver still refers to the objects through its last snapshot
		}
		for key := range f.dropped {
			if keys[key] {
				missing[f] = append(missing[f], key)
			}
		}
	}
	return missing
}

// wants reports whether an object is kept in memory. w.mu must be held.
func (w *watcher) wants(f *follower, key string) bool {
	return !f.kind.OnDemand || w.retention.wanted == nil || w.retention.wanted[key]
}

// dropUnwanted keeps only the keys of unwanted objects, and reports whether there were any. w.mu must be held.
func (w *watcher) dropUnwanted(f *follower) (found bool) {
	if !f.kind.OnDemand {
		return false
	}
	for key := range f.objects {
		if !w.wants(f, key) {
			f.set(key, nil)
			f.dropped[key], found = true, true
		}
	}
	return found
}

// store records a changed object, or a deleted one if o is nil. Unwanted objects cause no report.
func (w *watcher) store(f *follower, key string, o Object) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f.set(key, nil)
	delete(f.dropped, key)
	switch {
	case w.wants(f, key):
		f.set(key, o)
		signal(w.changed)
	case o != nil:
		f.dropped[key] = true
	}
}

func (w *watcher) fetchAll(ctx context.Context, missing map[*follower][]string) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for f, keys := range missing {
		if err := w.fetch(ctx, f, keys); err != nil {
			return fmt.Errorf("fetch %s that routes use: %w", f.kind.Resource, err)
		}
	}
	return nil
}

// fetch reads dropped objects again. It lists them by name, because weir's role need not allow the verb get.
func (w *watcher) fetch(ctx context.Context, f *follower, keys []string) error {
	lists := []*follower{f}
	if len(keys) <= maxSingleFetches {
		lists = nil
		for _, key := range keys {
			namespace, name, _ := strings.Cut(key, "/")
			kind := *f.kind
			kind.Fields = strings.TrimSuffix("metadata.name="+name+","+kind.Fields, ",")
			lists = append(lists, &follower{kind: &kind, namespace: namespace})
		}
	}
	w.mu.Lock()
	version := f.served
	w.mu.Unlock()
	found := make(map[string]Object)
	for _, list := range lists {
		if _, err := w.pages(ctx, list, version, found); err != nil {
			return err
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, key := range keys {
		if f.dropped[key] && found[key] != nil { // an event in the meantime takes precedence
			f.set(key, found[key])
		}
		delete(f.dropped, key)
	}
	return nil
}
