package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/internal/provider/sorted"
)

// These delays limit the load on both weir and the API server.
const (
	minBackoff    = 250 * time.Millisecond
	maxBackoff    = 15 * time.Second      // also the interval of checks for a missing resource
	watchInterval = time.Second           // minimum time between the starts of two watches
	settle        = 10 * time.Millisecond // changes within this time are reported together
	waitFactor    = 2                     // the pause after a report is this many times as long as the report
	maxWait       = time.Second / 2       // limits the wait, during which removed endpoints stay in use
)

// Snapshot is the known state of a cluster.
type Snapshot struct {
	Complete bool    // every kind has been listed at least once, or is optional and missing
	Err      error   // why a kind currently cannot be read; its last objects are kept
	Denied   []error // errors for optional kinds that are forbidden
	objects  map[*Kind][]Object
	served   map[*Kind]string // the API version in use
	watcher  *watcher
}

// Repeat requests another snapshot, even if nothing changes. It is safe on any goroutine.
func (s *Snapshot) Repeat() { signal(s.watcher.changed) }

// Objects returns the objects of some kinds, each kind sorted by namespace and name. T is the type that New returns.
func Objects[T Object](s *Snapshot, kinds ...*Kind) []T {
	all := []T{}
	for _, k := range kinds {
		all = slices.Grow(all, len(s.objects[k]))
		for _, o := range s.objects[k] {
			all = append(all, o.(T))
		}
	}
	return all
}

// follower holds the objects of one kind in one namespace, or in all namespaces.
type follower struct {
	kind      *Kind
	namespace string
	revision  string // resource version of objects; empty if they must be listed

	// watcher.mu guards the following fields. Only the follower's goroutine writes them, except for the maps' content.
	served  string            // the API version that the server offers; empty if unknown
	objects map[string]Object // by namespace and name; nil before the first list
	dropped map[string]bool   // the keys of objects that exist, but are not retained
	missing bool              // the kind is optional, and missing or forbidden
	err     error             // the error of the last attempt

	// watcher.mu guards these fields too.
	sorted   []Object          // the objects of the last snapshot; nil if all must be sorted again
	replaced map[string]Object // by changed key: the object in sorted, or nil
}

// set stores an object, or deletes it if o is nil. watcher.mu must be held.
func (f *follower) set(key string, o Object) {
	if _, known := f.replaced[key]; !known && f.sorted != nil && o != f.objects[key] {
		f.replaced[key] = f.objects[key]
	}
	f.objects[key] = o
	if o == nil {
		delete(f.objects, key)
	}
}

// snapshot returns the objects as an immutable sorted list. watcher.mu must be held.
func (f *follower) snapshot() []Object {
	if f.sorted == nil {
		f.sorted, f.replaced = slices.SortedFunc(maps.Values(f.objects), ByName), nil
	}
	var removed, added []Object
	for key, old := range f.replaced {
		if old != nil {
			removed = append(removed, old)
		}
		if o := f.objects[key]; o != nil {
			added = append(added, o)
		}
	}
	f.sorted, f.replaced = sorted.Patch(f.sorted, removed, added, ByName), make(map[string]Object)
	return f.sorted
}

type watcher struct {
	client    *Client
	followers []*follower
	mu        sync.Mutex
	changed   chan struct{} // signals that a report is due
	retention retention
}

// Watch calls report with a snapshot after each change, until ctx ends. An empty list of namespaces means all.
func (c *Client) Watch(ctx context.Context, kinds []*Kind, namespaces []string, report func(*Snapshot)) {
	w := &watcher{client: c, changed: make(chan struct{}, 1)}
	for _, k := range kinds {
		within := slices.Compact(slices.Sorted(slices.Values(namespaces))) // the order of a snapshot
		if k.Global || len(within) == 0 {
			within = []string{""}
		}
		for _, namespace := range within {
			w.followers = append(w.followers, &follower{kind: k, namespace: namespace})
		}
	}
	var all sync.WaitGroup
	defer all.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // ends the followers after a panic
	for _, f := range w.followers {
		all.Go(panics.Guard(ctx, func() { w.follow(ctx, f) }))
	}
	for next := time.Now(); awaitSignal(ctx, w.changed, settle) && backoff.Sleep(ctx, time.Until(next)) == nil; {
		select {
		case <-w.changed:
		default:
		}
		began := time.Now()
		report(w.snapshot())
		next = time.Now().Add(min(waitFactor*time.Since(began), maxWait))
	}
}

func (w *watcher) snapshot() *Snapshot {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := &Snapshot{Complete: true, objects: make(map[*Kind][]Object), served: make(map[*Kind]string), watcher: w}
	for _, f := range w.followers {
		switch {
		case f.missing && codeOf(f.err) == http.StatusForbidden:
			s.Denied = append(s.Denied, f.err)
		case f.missing:
		default:
			s.Complete = s.Complete && f.objects != nil
			s.Err = cmp.Or(s.Err, f.err)
		}
		s.served[f.kind] = cmp.Or(f.served, s.served[f.kind])
		if earlier := s.objects[f.kind]; len(earlier) > 0 {
			s.objects[f.kind] = append(earlier, f.snapshot()...)
		} else {
			s.objects[f.kind] = slices.Clip(f.snapshot())
		}
	}
	return s
}

// update calls change with the lock held, and schedules a report.
func (w *watcher) update(change func()) { updateAndSignal(&w.mu, change, w.changed) }

// updateAndSignal calls change with mu held, and then signals changed unless a signal is already pending.
func updateAndSignal(mu *sync.Mutex, change func(), changed chan<- struct{}) {
	mu.Lock()
	defer mu.Unlock()
	change()
	signal(changed)
}

func signal(changed chan<- struct{}) {
	select {
	case changed <- struct{}{}:
	default:
	}
}

// awaitSignal waits for a signal and then for d, so that changes are batched. It returns false if ctx ends first.
func awaitSignal(ctx context.Context, changed <-chan struct{}, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-changed:
		return backoff.Sleep(ctx, d) == nil
	}
}

// follow keeps a follower up to date until the context ends.
func (w *watcher) follow(ctx context.Context, f *follower) {
	for failures := 0; ; {
		began := time.Now()
		err := w.list(ctx, f)
		if err == nil {
			err = w.watch(ctx, f)
		}
		if ctx.Err() != nil {
			return
		}
		var wait time.Duration
		switch {
		case err == nil || errors.Is(err, errEnded):
			failures = 0
			wait = max(0, w.client.watchInterval-time.Since(began)) // the server may end each watch at once
		default:
			w.failed(f, err)
			failures++
			delay := backoff.Delay(failures, minBackoff, w.client.maxBackoff)
			wait = delay/2 + rand.N(delay) // jitter spreads the retries after a server failure
			if f.missing {
				wait = w.client.maxBackoff
			}
		}
		if backoff.Sleep(ctx, wait) != nil {
			return
		}
	}
}

// failed records why a kind cannot be read.
func (w *watcher) failed(f *follower, err error) {
	code := codeOf(err)
	if code != 0 && code != http.StatusUnauthorized && code != http.StatusTooManyRequests {
		f.revision = "" // it may be too old, or come from a database that has been replaced
	}
	if code == http.StatusNotFound && !f.kind.Optional {
		err = fmt.Errorf("the cluster has no %s of %s: install their definitions (CRDs)",
			f.kind.Resource, cmp.Or(f.kind.Group, "the core API"))
	}
	w.update(func() {
		f.err = err
		// Kinds are briefly missing while the server starts. A kind that was really removed would have no objects left.
		f.missing = f.kind.Optional && len(f.objects) == 0 &&
			(code == http.StatusNotFound || code == http.StatusForbidden)
	})
}

// Object is a Kubernetes object. The objects in a [Snapshot] are immutable.
type Object interface {
	Meta() *Metadata
	// Trim is called once after decoding. It drops unused data to save memory.
	Trim()
}

// ByName orders objects by namespace and name.
func ByName[T Object](a, b T) int {
	x, y := a.Meta(), b.Meta()
	return cmp.Or(strings.Compare(x.Namespace, y.Namespace), strings.Compare(x.Name, y.Name))
}

// Metadata is the metadata of an object.
type Metadata struct {
	UID               string            `json:"uid"`
	Name              string            `json:"name"`
	Namespace         string            `json:"namespace"`
	Generation        int64             `json:"generation"`
	ResourceVersion   string            `json:"resourceVersion"`
	CreationTimestamp time.Time         `json:"creationTimestamp"`
	Labels            map[string]string `json:"labels"`
	Annotations       map[string]string `json:"annotations"`
}

// Key returns NAMESPACE/NAME.
func (m *Metadata) Key() string { return m.Namespace + "/" + m.Name }

// Base is embedded in every object type.
type Base struct {
	Metadata Metadata `json:"metadata"`
}

// Meta returns the metadata.
func (b *Base) Meta() *Metadata { return &b.Metadata }

// Trim drops the labels and annotations.
func (b *Base) Trim() { b.Metadata.Labels, b.Metadata.Annotations = nil, nil }

// Kind describes a resource to watch.
type Kind struct {
	Group    string   // empty for the core API
	Versions []string // the versions that New can decode, in order of preference
	Resource string   // such as httproutes
	Optional bool     // the resource may be missing or forbidden
	Global   bool     // the resource is cluster-scoped
	OnDemand bool     // only the objects that [Snapshot.Retain] names stay in memory
	Fields   string   // optional field selector, such as type=kubernetes.io/tls
	Labels   string   // optional label selector
	New      func() Object
}

// path returns the path of the objects in a namespace, or in all namespaces if it is empty.
func (k *Kind) path(version, namespace string) string {
	at := "/apis/" + k.Group + "/" + version
	if k.Group == "" {
		at = "/api/" + version
	}
	if namespace != "" {
		at += "/namespaces/" + namespace
	}
	return at + "/" + k.Resource
}
