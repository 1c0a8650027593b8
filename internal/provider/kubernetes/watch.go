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
	"sync"
	"time"
)

// Pauses after failures, and others that bound the load on both sides.
const (
	firstPause    = 250 * time.Millisecond
	longestPause  = 15 * time.Second      // also between two looks for a kind that the cluster does not have
	watchInterval = time.Second           // shortest time between the beginnings of two watches
	settle        = 50 * time.Millisecond // changes within this time are reported together
	share         = 4                     // a fifth of the time is spent on reports at most,
	longestWait   = time.Second / 2       // unless they take long: endpoints that have ended would stay in use for as long as this and a report
)

// Snapshot is what is known of a cluster.
type Snapshot struct {
	Complete bool    // each kind has been read at least once, or the cluster does not have it
	Err      error   // why some kind cannot be read now; what is known of it stays
	Denied   []error // why optional kinds cannot be read
	objects  map[*Kind][]Object
	served   map[*Kind]string // version of the API
}

// Objects returns all objects of a kind, by namespace and name. T is the type that its New returns.
func Objects[T Object](s *Snapshot, k *Kind) []T {
	all := make([]T, len(s.objects[k]))
	for i, o := range s.objects[k] {
		all[i], _ = o.(T)
	}
	return all
}

// follower keeps the objects of a kind up to date, those of one namespace or of all.
type follower struct {
	kind      *Kind
	namespace string
	revision  string // of the state in objects; empty = it has to be listed

	// The others are guarded by the watcher. Only the follower's goroutine changes them.
	served  string            // version of the API that the server has; empty = unknown
	objects map[string]Object // by namespace and name; nil = not known
	missing bool              // the cluster does not have the kind, or it may not be read
	err     error             // of the last attempt
}

type watcher struct {
	client    *Client
	followers []*follower
	mu        sync.Mutex
	changed   chan struct{} // has an element if a report is due
}

// Watch reports what is known of some kinds, at first and after each change, until the context ends. No namespaces mean all.
func (c *Client) Watch(ctx context.Context, kinds []*Kind, namespaces []string, report func(*Snapshot)) {
	w := &watcher{client: c, changed: make(chan struct{}, 1)}
	for _, k := range kinds {
		within := namespaces
		if k.Global || len(within) == 0 {
			within = []string{""}
		}
		for _, namespace := range within {
			w.followers = append(w.followers, &follower{kind: k, namespace: namespace})
		}
	}
	var all sync.WaitGroup
	defer all.Wait()
	for _, f := range w.followers {
		all.Go(func() { w.follow(ctx, f) })
	}
	for wait := settle; ; {
		select {
		case <-ctx.Done():
			return
		case <-w.changed:
		}
		if !sleep(ctx, wait) {
			return
		}
		select {
		case <-w.changed:
		default:
		}
		began := time.Now()
		report(w.snapshot())
		wait = max(settle, min(share*time.Since(began), longestWait))
	}
}

// sleep returns false if the context has ended.
func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// snapshot returns what is known.
func (w *watcher) snapshot() *Snapshot {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := &Snapshot{Complete: true, objects: make(map[*Kind][]Object), served: make(map[*Kind]string)}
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
		s.objects[f.kind] = slices.AppendSeq(s.objects[f.kind], maps.Values(f.objects))
	}
	for _, objects := range s.objects {
		slices.SortFunc(objects, func(a, b Object) int {
			return cmp.Or(cmp.Compare(a.Head().Namespace, b.Head().Namespace), cmp.Compare(a.Head().Name, b.Head().Name))
		})
	}
	return s
}

// update changes a follower and makes a report due.
func (w *watcher) update(change func()) {
	w.mu.Lock()
	change()
	w.mu.Unlock()
	select {
	case w.changed <- struct{}{}:
	default:
	}
}

// follow keeps a follower up to date until the context ends.
func (w *watcher) follow(ctx context.Context, f *follower) {
	for pause := firstPause; ; {
		began := time.Now()
		err := w.list(ctx, f)
		if err == nil {
			err = w.watch(ctx, f)
		}
		if ctx.Err() != nil {
			return
		}
		wait := pause/2 + rand.N(pause) // not all at once after a failure of the server
		switch {
		case err == nil || errors.Is(err, errEnded):
			pause = firstPause
			wait = max(0, w.client.watchInterval-time.Since(began)) // the server may end each watch at once
		default:
			w.failed(f, err)
			pause = min(2*pause, w.client.longestPause)
			if f.missing {
				wait = w.client.longestPause
			}
		}
		if !sleep(ctx, wait) {
			return
		}
	}
}

// failed notes why a kind cannot be read.
func (w *watcher) failed(f *follower, err error) {
	code := codeOf(err)
	if code != 0 && code != http.StatusUnauthorized && code != http.StatusTooManyRequests {
		f.revision = "" // it may be too old, or one of a database that has been replaced
	}
	if code == http.StatusNotFound && !f.kind.Optional {
		err = fmt.Errorf("the cluster has no %s of %s: install their definitions (CRDs)", f.kind.Resource, cmp.Or(f.kind.Group, "the core API"))
	}
	w.update(func() {
		f.err = err
		// Kinds are missing for a moment while the server starts. Had one been removed, its objects would have been removed before.
		f.missing = f.kind.Optional && len(f.objects) == 0 && (code == http.StatusNotFound || code == http.StatusForbidden)
	})
}
