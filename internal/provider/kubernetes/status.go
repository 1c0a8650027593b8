package kubernetes

import (
	"cmp"
	"context"
	"net/http"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/panics"
)

const (
	writeSettle = 250 * time.Millisecond // changes within this time are batched
	writePause  = 20 * time.Millisecond  // between two objects
	writeRetry  = 15 * time.Second
)

// Status is a pending status update.
type Status struct {
	kind    *Kind
	version string
	object  Object
	value   any
}

func (s *Status) path() string {
	m := s.object.Meta()
	return s.kind.path(s.version, m.Namespace) + "/" + m.Name + "/status"
}

// WriteStatus sets the status of an object from [List]. applied is false if the object has changed or is deleted.
func (c *Client) WriteStatus(ctx context.Context, k *Kind, o Object, value any) (applied bool, _ error) {
	s := Status{k, k.Versions[0], o, value}
	return s.write(ctx, c)
}

func (s *Status) write(ctx context.Context, c *Client) (applied bool, _ error) {
	metadata := map[string]any{"resourceVersion": s.object.Meta().ResourceVersion}
	err := c.Patch(ctx, s.path(), map[string]any{"metadata": metadata, "status": s.value})
	if code := codeOf(err); code == http.StatusConflict || code == http.StatusNotFound {
		return false, nil
	}
	return err == nil, err
}

// NewStatus returns an update of an object's status. It has no effect if the object has changed since the snapshot.
func (s *Snapshot) NewStatus(k *Kind, o Object, value any) Status {
	return Status{k, s.served[k], o, value}
}

// StatusWriter writes statuses while this process holds a lease.
type StatusWriter struct {
	client  *Client
	lease   string
	changed chan struct{} // signals that there may be work

	mu                 sync.Mutex
	leads              bool
	pending            []Status
	written            map[Object]any // the last status written to each revision of an object
	rejected           []rejection    // oldest first; they are not in pending
	retryAt            time.Time      // of the first rejected update
	leaseErr, writeErr error
}

// rejection is an update that the API server refuses, for example because of a webhook or the roles in one namespace.
type rejection struct {
	Status
	err error
}

// rejectionCodes are the statuses that may concern only one object. An unreachable admission webhook causes a 500.
var rejectionCodes = []int{
	http.StatusBadRequest, http.StatusForbidden, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity,
	http.StatusInternalServerError,
}

// NewStatusWriter returns a writer that uses the named lease. The caller must call Run.
func NewStatusWriter(c *Client, lease string) *StatusWriter {
	return &StatusWriter{client: c, lease: lease, written: make(map[Object]any), changed: make(chan struct{}, 1)}
}

// Set replaces the pending updates. Updates that lose a race are dropped: the next snapshot shows what remains.
// The caller must not use all afterwards.
func (w *StatusWriter) Set(all []Status) {
	w.update(func() {
		// An older API version drops unknown fields, so the object never changes. Do not rewrite it forever.
		written := make(map[Object]any)
		w.pending = all[:0]
		for _, s := range all {
			if last, ok := w.written[s.object]; ok && reflect.DeepEqual(last, s.value) {
				written[s.object] = s.value
			} else {
				w.pending = append(w.pending, s)
			}
		}
		w.written = written
		w.withholdRejected()
	})
}

// withholdRejected takes the rejected objects out of the pending updates, and forgets the rejections of other objects.
func (w *StatusWriter) withholdRejected() {
	current := make(map[Object]*Status)
	for _, r := range w.rejected {
		current[r.object] = nil
	}
	w.pending = slices.DeleteFunc(w.pending, func(s Status) (rejected bool) {
		if _, rejected = current[s.object]; rejected {
			current[s.object] = new(s)
		}
		return rejected
	})
	w.rejected = slices.DeleteFunc(w.rejected, func(r rejection) bool { return current[r.object] == nil })
	for i, r := range w.rejected {
		w.rejected[i].Status = *current[r.object]
	}
}

// Err returns why statuses cannot be written.
func (w *StatusWriter) Err() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.rejected) > 0 {
		return cmp.Or(w.leaseErr, w.writeErr, w.rejected[0].err)
	}
	return cmp.Or(w.leaseErr, w.writeErr)
}

func (w *StatusWriter) update(change func()) { updateAndSignal(&w.mu, change, w.changed) }

// Run writes until the context ends.
func (w *StatusWriter) Run(ctx context.Context) {
	var leading sync.WaitGroup
	defer leading.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // ends the goroutine after a panic
	leading.Go(panics.Guard(ctx, func() {
		w.client.Lead(ctx, w.lease, newHolder(), func(leads bool, err error) {
			w.update(func() { w.leads, w.leaseErr = leads, err })
		})
	}))
	for awaitSignal(ctx, w.changed, writeSettle) { // each renewal of the lease also signals
		if err := w.write(ctx, time.Now()); err != nil && backoff.Sleep(ctx, writeRetry) != nil {
			return
		}
	}
}

// next returns the next pending update if this process is the leader.
func (w *StatusWriter) next(now time.Time) (s Status, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.pending) == 0 && len(w.rejected) > 0 && !now.Before(w.retryAt) {
		w.pending, w.rejected = append(w.pending, w.rejected[0].Status), w.rejected[1:]
	}
	if !w.leads || len(w.pending) == 0 {
		return s, false
	}
	s, w.pending = w.pending[0], w.pending[1:]
	return s, true
}

func (w *StatusWriter) done(s Status) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.writeErr = nil
	w.written[s.object] = s.value
}

// write writes the pending updates one at a time, and then retries rejected updates until one fails again.
func (w *StatusWriter) write(ctx context.Context, now time.Time) error {
	for {
		s, ok := w.next(now)
		if !ok {
			return nil
		}
		_, err := s.write(ctx, w.client)
		switch code := codeOf(err); {
		case err == nil: // a new snapshot follows
			w.done(s)
		case ctx.Err() != nil: // the writer is stopping
			return nil
		case slices.Contains(rejectionCodes, code):
			w.update(func() { w.rejected, w.retryAt = append(w.rejected, rejection{s, err}), now.Add(writeRetry) })
		default:
			w.update(func() { w.writeErr, w.pending = err, append(w.pending, s) })
			return err
		}
		if backoff.Sleep(ctx, writePause) != nil {
			return nil
		}
	}
}
