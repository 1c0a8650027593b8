package kubernetes

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/http"
	"os"
	"reflect"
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
	leaseErr, writeErr error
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
	})
}

// Err returns why statuses cannot be written.
func (w *StatusWriter) Err() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return cmp.Or(w.leaseErr, w.writeErr)
}

func (w *StatusWriter) update(change func()) { updateAndSignal(&w.mu, change, w.changed) }

// Run writes until the context ends.
func (w *StatusWriter) Run(ctx context.Context) {
	var leading sync.WaitGroup
	defer leading.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // ends the goroutine after a panic
	host, _ := os.Hostname()
	leading.Go(panics.Guard(ctx, func() {
		w.client.Lead(ctx, w.lease, cmp.Or(host, "weir")+" "+rand.Text(), func(leads bool, err error) {
			w.update(func() { w.leads, w.leaseErr = leads, err })
		})
	}))
	for awaitSignal(ctx, w.changed, writeSettle) {
		if err := w.write(ctx); err != nil && backoff.Sleep(ctx, writeRetry) != nil {
			return
		}
	}
}

// next returns the next pending update if this process is the leader.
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
	w.written[s.object] = s.value
}

// write writes the pending updates one at a time.
func (w *StatusWriter) write(ctx context.Context) error {
	for {
		s, ok := w.next()
		if !ok {
			return nil
		}
		metadata := map[string]any{"resourceVersion": s.object.Meta().ResourceVersion}
		err := w.client.Patch(ctx, s.path(), map[string]any{"metadata": metadata, "status": s.value})
		if code := codeOf(err); code == http.StatusConflict || code == http.StatusNotFound { // a new snapshot follows
			err = nil
		}
		if err != nil && ctx.Err() != nil { // the writer is stopping
			return nil
		}
		if err != nil {
			w.update(func() { w.writeErr, w.pending = err, append(w.pending, s) })
			return err
		}
		w.done(s)
		if backoff.Sleep(ctx, writePause) != nil {
			return nil
		}
	}
}

// A lease expires if it is not renewed for leaseTime.
const (
	leaseTime  = 30 * time.Second
	leaseRenew = 10 * time.Second

	releaseTimeout = time.Second // stopping a provider, as in a reload, may take this long
)

// lease is the object with which processes elect a leader.
type lease struct {
	APIVersion string        `json:"apiVersion"`
	Kind       string        `json:"kind"`
	Metadata   leaseMetadata `json:"metadata"`
	Spec       leaseSpec     `json:"spec"`
}

type leaseMetadata struct {
	Name            string `json:"name"`
	ResourceVersion string `json:"resourceVersion,omitempty"`
}

type leaseSpec struct {
	Holder  string `json:"holderIdentity"`
	Seconds int    `json:"leaseDurationSeconds"`
	Renewed string `json:"renewTime"`
}

// candidate is a process that takes part in the election.
type candidate struct {
	client *Client
	path   string // path of the namespace's leases
	name   string
	holder string

	seen   string // the last revision seen while another process held the lease
	seenAt time.Time
}

// Lead periodically reports whether this process holds the lease, until ctx ends. holder must be unique.
func (c *Client) Lead(ctx context.Context, name, holder string, report func(leads bool, err error)) {
	path := "/apis/coordination.k8s.io/v1/namespaces/" + c.config.Namespace + "/leases"
	l := &candidate{client: c, path: path, name: name, holder: holder}
	for {
		leads, err := l.renew(ctx, time.Now())
		if ctx.Err() == nil {
			report(leads, err)
		}
		if backoff.Sleep(ctx, leaseRenew) != nil {
			if leads || err != nil { // a renewal that got no response may have succeeded
				l.release()
			}
			return
		}
	}
}

// renew acquires the lease if it is free, or renews it if this process holds it.
func (l *candidate) renew(ctx context.Context, now time.Time) (leads bool, err error) {
	var have lease
	err = l.client.call(ctx, http.MethodGet, l.path+"/"+l.name, "", nil, &have)
	switch code := codeOf(err); {
	case code == http.StatusNotFound:
		err = l.client.call(ctx, http.MethodPost, l.path, "application/json", l.next("", now), nil)
	case err != nil:
		return false, err
	case have.Spec.Holder == l.holder || have.Spec.Holder == "" || l.expired(&have, now):
		next := l.next(have.Metadata.ResourceVersion, now)
		err = l.client.call(ctx, http.MethodPut, l.path+"/"+l.name, "application/json", next, nil)
	default:
		return false, nil
	}
	if codeOf(err) == http.StatusConflict { // another process was faster
		return false, nil
	}
	return err == nil, err
}

// expired reports whether another holder has not renewed the lease in time. It uses only the local clock.
func (l *candidate) expired(have *lease, now time.Time) bool {
	if have.Metadata.ResourceVersion != l.seen {
		l.seen, l.seenAt = have.Metadata.ResourceVersion, now
		return false
	}
	return now.Sub(l.seenAt) > max(leaseTime, time.Duration(have.Spec.Seconds)*time.Second)
}

// next returns the lease with this process as its holder.
func (l *candidate) next(revision string, now time.Time) *lease {
	const micro = "2006-01-02T15:04:05.000000Z07:00"
	return &lease{
		"coordination.k8s.io/v1", "Lease", leaseMetadata{l.name, revision},
		leaseSpec{l.holder, int(leaseTime.Seconds()), now.UTC().Format(micro)},
	}
}

// release lets another process acquire the lease at once.
func (l *candidate) release() {
	ctx, cancel := context.WithTimeout(context.Background(), l.client.releaseTimeout)
	defer cancel()
	var have lease
	if l.client.call(ctx, http.MethodGet, l.path+"/"+l.name, "", nil, &have) == nil && have.Spec.Holder == l.holder {
		free := l.next(have.Metadata.ResourceVersion, time.Now())
		free.Spec.Holder = ""
		_ = l.client.call(ctx, http.MethodPut, l.path+"/"+l.name, "application/json", free, nil) // or it expires
	}
}
