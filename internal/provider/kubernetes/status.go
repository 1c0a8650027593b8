package kubernetes

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"reflect"
	"sync"
	"time"
)

// Pauses of a StatusWriter.
const (
	writeSettle = 250 * time.Millisecond // changes within this time are written together
	writePause  = 20 * time.Millisecond  // between two objects
	writeRetry  = 15 * time.Second
)

// Status is a status that has to be written.
type Status struct {
	path     string
	revision string
	value    any
}

// NewStatus returns a change of an object's status. It is not written if the object has changed since the snapshot.
func (s *Snapshot) NewStatus(k *Kind, o Object, value any) Status {
	m := o.Head()
	return Status{k.path(s.served[k], m.Namespace) + "/" + m.Name + "/status", m.ResourceVersion, value}
}

// StatusWriter writes statuses. Of all processes that share a lease, one does.
type StatusWriter struct {
	client  *Client
	lease   string
	changed chan struct{} // has an element if there may be something to do

	mu                 sync.Mutex
	leads              bool
	pending            []Status
	written            map[string]Status // last ones, by path
	leaseErr, writeErr error
}

// NewStatusWriter returns a writer. Run makes it work. lease is the name of the lease.
func NewStatusWriter(c *Client, lease string) *StatusWriter {
	return &StatusWriter{client: c, lease: lease, written: make(map[string]Status), changed: make(chan struct{}, 1)}
}

// Set replaces what has to be written. Those who have lost the lease or a race do nothing: the next snapshot shows what is left to do.
func (w *StatusWriter) Set(all []Status) {
	w.update(func() {
		// An older version of an API drops fields that it does not know, so the object stays as it was. Such a status would be written for ever.
		written := make(map[string]Status)
		w.pending = nil
		for _, s := range all {
			if last := w.written[s.path]; last.revision == s.revision && reflect.DeepEqual(last.value, s.value) {
				written[s.path] = s
			} else {
				w.pending = append(w.pending, s)
			}
		}
		w.written = written
	})
}

// Err returns why statuses cannot be written.
func (w *StatusWriter) Err() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return cmp.Or(w.leaseErr, w.writeErr)
}

func (w *StatusWriter) update(change func()) {
	w.mu.Lock()
	change()
	w.mu.Unlock()
	select {
	case w.changed <- struct{}{}:
	default:
	}
}

// Run writes until the context ends.
func (w *StatusWriter) Run(ctx context.Context) {
	var leading sync.WaitGroup
	defer leading.Wait()
	host, _ := os.Hostname()
	leading.Go(func() {
		w.client.Lead(ctx, w.lease, fmt.Sprintf("%s %s", cmp.Or(host, "weir"), rand.Text()), func(leads bool, err error) {
			w.update(func() { w.leads, w.leaseErr = leads, err })
		})
	})
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.changed:
		}
		if !sleep(ctx, writeSettle) {
			return
		}
		if err := w.write(ctx); err != nil && !sleep(ctx, writeRetry) {
			return
		}
	}
}

// next returns a status that has to be written, if this process is the one to do so.
func (w *StatusWriter) next() (s Status, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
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
	w.written[s.path] = s
}

// write writes what is pending, one after the other.
func (w *StatusWriter) write(ctx context.Context) error {
	for {
		s, ok := w.next()
		if !ok {
			return nil
		}
		err := w.client.Patch(ctx, s.path, map[string]any{"metadata": map[string]any{"resourceVersion": s.revision}, "status": s.value})
		if code := codeOf(err); code == http.StatusConflict || code == http.StatusNotFound { // it has changed, so there is a new snapshot
			err = nil
		}
		if err != nil && ctx.Err() != nil { // nobody waits for the answer any more
			return nil
		}
		if err != nil {
			w.update(func() { w.writeErr, w.pending = err, append(w.pending, s) })
			return err
		}
		w.done(s)
		if !sleep(ctx, writePause) {
			return nil
		}
	}
}
