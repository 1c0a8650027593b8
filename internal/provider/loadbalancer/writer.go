package loadbalancer

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/kubernetes"
)

const (
	// passTimeout ends the writes long before the lease that was renewed for them expires.
	passTimeout = 10 * time.Second
	// writeGrace is how long a write in flight may outlast its pass.
	writeGrace = time.Second
	// The pause between two passes grows from minPause to maxPause while statuses stay outdated.
	minPause = 200 * time.Millisecond
	maxPause = 5 * time.Second
)

// writer allocates addresses, and writes statuses and Events, while this process holds the lease.
type writer struct {
	client       *kubernetes.Client
	options      *Options
	lease        *kubernetes.Lease
	reservations reservations
	events       events
	unanswered   time.Time // when a write was last abandoned; it may still take effect

	cluster  atomic.Pointer[cluster] // the last snapshot
	outdated atomic.Bool             // a status in that snapshot needs an update
	err      atomic.Pointer[error]   // of the last pass
	leads    atomic.Bool             // the last renewal of the lease has succeeded
	wake     chan struct{}
}

func newWriter(client *kubernetes.Client, o *Options) *writer {
	lease := client.NewLease("weir-services-" + strings.ToLower(provider.Normalized(o.Class)))
	w := &writer{client: client, options: o, lease: lease, events: events{client: client}, wake: make(chan struct{}, 1)}
	w.err.Store(new(error))
	return w
}

func (w *writer) lastError() error { return *w.err.Load() }

// notify passes on a snapshot. It does not block.
func (w *writer) notify(c *cluster, outdated bool) {
	w.cluster.Store(c)
	w.outdated.Store(outdated)
	if outdated {
		select {
		case w.wake <- struct{}{}:
		default:
		}
	}
}

// run writes until ctx ends.
func (w *writer) run(ctx context.Context) {
	defer w.resign()
	for stalled := 0; ctx.Err() == nil; {
		written, err := w.pass(ctx)
		w.err.Store(&err)
		stalled++
		if written > 0 {
			stalled = 0
		}
		_ = backoff.Sleep(ctx, backoff.Delay(stalled, minPause, maxPause)) // the loop's condition checks ctx
		if w.outdated.Load() {
			continue
		}
		stalled = 0
		select {
		case <-w.wake:
		case <-time.After(maxPause):
		case <-ctx.Done():
		}
	}
}

// pass renews the lease, and writes what is due. It returns the number of statuses that it has written.
func (w *writer) pass(ctx context.Context) (written int, err error) {
	c := w.cluster.Load()
	if c == nil || w.options.Retired() {
		w.resign()
		return 0, nil
	}
	ctx, cancel := context.WithTimeout(ctx, passTimeout)
	defer cancel()
	leads, err := w.lease.Renew(ctx)
	w.leads.Store(leads)
	if !leads {
		return 0, err
	}
	if w.outdated.Load() {
		written, err = w.writeStatuses(ctx, c.nodes)
	}
	err = cmp.Or(err, w.events.post(ctx, c.services, w.options.Problems(), time.Now()))
	if written > 0 && ctx.Err() != nil {
		return written, nil // the next pass continues
	}
	return written, err
}

// writeStatuses allocates from a new list, because a watch may lack the last writes of this or an earlier leader.
func (w *writer) writeStatuses(ctx context.Context, nodes []*node) (written int, failed error) {
	services, err := kubernetes.List[*service](ctx, w.client, serviceKind)
	if err != nil {
		return 0, fmt.Errorf("list Services: %w", err)
	}
	now := time.Now()
	assignments := allocate(w.options, services, nodes, w.reservations.current(now))
	for _, u := range statusUpdates(w.options, services, assignments, now) {
		if ctx.Err() != nil {
			return written, cmp.Or(failed, ctx.Err())
		}
		w.reservations.reserve(u.service, u.addrs, now)
		switch applied, err := w.write(ctx, u); {
		case err != nil: // it may concern only this Service, as with an admission webhook
			failed = cmp.Or(failed, err)
		case applied:
			written++
		}
	}
	return written, failed
}

func (w *writer) write(pass context.Context, u update) (applied bool, err error) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(pass))
	defer cancel()
	stop := context.AfterFunc(pass, func() { time.AfterFunc(writeGrace, cancel) })
	defer stop()
	applied, err = w.client.WriteStatus(ctx, serviceKind, u.service, u.status)
	if ctx.Err() != nil {
		w.unanswered = time.Now()
	}
	return applied, err
}

// resign releases the lease, unless the next leader could miss a write. The lease then expires.
func (w *writer) resign() {
	w.leads.Store(false)
	if time.Since(w.unanswered) > reuseDelay {
		w.lease.Release()
	}
}
