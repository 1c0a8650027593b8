// Package store watches systems that hold a whole configuration, such as etcd. Each subpackage reads one system.
package store

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/dynamic"
)

// ResyncInterval is the interval of full reads, since notifications can be lost or missing. Only tests change it.
var ResyncInterval = 30 * time.Second

const (
	readTimeout = 30 * time.Second
	slowRead    = 10 * time.Second // a longer read is reported as a failure until it ends
	// DialTimeout is how long a server may take to accept a connection before the next one is tried.
	DialTimeout = 5 * time.Second
	debounce    = 200 * time.Millisecond // quiet time that ends a change: an object is written key by key
	shortQuiet  = 25 * time.Millisecond  // replaces debounce for a change that looks complete
	firstDelay  = 10 * time.Millisecond  // between a notification and the first read
	maxDebounce = 2 * time.Second        // maximum wait for that quiet time
	maxGap      = 30 * time.Second       // maximum time between two reads of a slow store
	emptyGrace  = 5 * time.Second        // delay before an empty store is accepted: some writers delete first
	minBackoff  = 500 * time.Millisecond
	maxBackoff  = 15 * time.Second
)

// System is a connection to a store.
type System interface {
	// Read returns all data.
	Read(ctx context.Context) (*Content, error)
	// Wait returns after a possible change since the last Read began, or after [ResyncInterval]. Errors are final.
	Wait(ctx context.Context) error
	Close()
}

// BaseURL returns an endpoint as a URL without a trailing slash. secure selects the scheme if it has none.
func BaseURL(endpoint string, secure bool) string {
	if !strings.Contains(endpoint, "://") {
		endpoint = map[bool]string{false: "http://", true: "https://"}[secure] + endpoint
	}
	return strings.TrimRight(endpoint, "/")
}

// Options configure [Watch].
type Options struct {
	Provider  string   // the suffix of all names, such as etcd
	Root      string   // the root key
	Endpoints []string // tried in turn until one responds
	// Open connects to an endpoint. The context lasts as long as the connection.
	Open func(ctx context.Context, endpoint string) (System, error)
	// From describes the origin of an object in a document, for messages.
	From func(path ...string) string
	// Known is set if an earlier result is in use. An empty store has then lost its data.
	Known bool
	// Polled is set if Wait only sleeps, so that there is no burst of changes to wait out.
	Polled bool
}

// Watch calls emit with all items of a store, at once and after each read, until ctx ends. While no endpoint responds,
// it calls emit with each error and retries.
func Watch(ctx context.Context, o Options, emit func([]provider.Item, []provider.Refusal, error)) {
	w := watcher{Options: o, emit: emit, decoder: decoder{provider: o.Provider, root: o.Root}}
	w.documents = documentDecoder{provider: o.Provider, from: o.From}
	for i := 0; ctx.Err() == nil; i++ {
		if err := w.follow(ctx, o.Endpoints[i%len(o.Endpoints)]); err != nil && ctx.Err() == nil {
			if w.failed++; w.failed >= len(o.Endpoints) {
				emit(nil, nil, err)
			}
			if w.failed%len(o.Endpoints) != 0 {
				continue // try the next endpoint at once
			}
		}
		w.retries++
		_ = backoff.Sleep(ctx, backoff.Delay(w.retries, minBackoff, maxBackoff))
	}
}

type watcher struct {
	Options
	emit    func([]provider.Item, []provider.Refusal, error)
	retries int // delays since the last successful wait
	failed  int // failed endpoints since the last successful read
	decoder decoder

	documents documentDecoder

	content *Content // the active content; nil before the first read
	items   []provider.Item
	refused []provider.Refusal
}

// follow reads from one endpoint until that fails. It returns nil if a read has succeeded before, because the endpoint
// may only have closed an idle connection.
func (w *watcher) follow(ctx context.Context, endpoint string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s, err := w.Open(ctx, endpoint)
	if err != nil {
		return err
	}
	defer s.Close()
	idle := maxGap // how long the last wait took; the first read needs no pause
	for succeeded := false; ; succeeded = true {
		took, err := w.read(ctx, s, succeeded)
		if err != nil && !succeeded {
			return err
		}
		// Spend at most a fifth of the time on reading.
		if err != nil || backoff.Sleep(ctx, min(4*took, maxGap)-idle) != nil {
			return nil
		}
		began := time.Now()
		if w.wait(ctx, s) != nil {
			return nil
		}
		idle, w.retries = time.Since(began), 0
		if !w.Polled {
			_ = backoff.Sleep(ctx, firstDelay)
		}
	}
}

// wait waits for a change, and reports a stalled connection.
func (w *watcher) wait(ctx context.Context, s System) error {
	stop := w.reportSlow(ctx, ResyncInterval+slowRead)
	err := s.Wait(ctx)
	if !stop() && errors.Is(err, os.ErrDeadlineExceeded) {
		w.emit(nil, nil, err)
	}
	return err
}

// reportSlow calls [provider.ReportSlow], except for a polled store, whose interval and timeout are configured.
func (w *watcher) reportSlow(ctx context.Context, limit time.Duration) (stop func() bool) {
	if w.Polled {
		return func() bool { return false }
	}
	return provider.ReportSlow(ctx, limit, func(err error) { w.emit(nil, nil, err) })
}

// read emits the store's items. It first rereads a store that is being changed or has become empty. succeeded is set if
// a read on this connection has succeeded. took is the duration of one read, or zero for a polled store.
func (w *watcher) read(ctx context.Context, s System, succeeded bool) (took time.Duration, err error) {
	began, last := time.Now(), w.content
	var complete *change // the previous read, if it has found a change that looks complete
	for prompt := true; ; {
		asked := time.Now()
		within, cancel := context.WithTimeout(ctx, readTimeout)
		stop := w.reportSlow(ctx, slowRead)
		now, err := s.Read(within)
		stop()
		cancel()
		if err != nil {
			return 0, err
		}
		if !w.Polled {
			took = time.Since(asked)
		}
		if prompt = prompt && (complete == nil || complete.keepsKeys(now)); prompt && complete != nil {
			w.accept(complete.content, complete.items, complete.refused)
			if now.equal(last) {
				return took, nil
			}
			began = time.Now() // other objects have changed in the meantime
		}
		items, refused := w.define(now)
		gone, pause := len(items)+len(refused) == 0 && len(w.items) > 0, debounce
		switch since := time.Since(began); {
		case !succeeded && len(items)+len(refused) == 0 && w.lostData(now):
			return 0, fmt.Errorf("it has lost its data: there is nothing below %s any more. Restore them, or write "+
				"the key %[1]s/http if that is right", w.Root)
		case gone && since < emptyGrace:
			pause, prompt = emptyGrace-since, false
		case gone || !succeeded || w.Polled || (now.equal(last) && !w.halfWritten(items)) || since > maxDebounce:
			w.accept(now, items, refused)
			return took, nil
		case prompt:
			if complete = w.completeChange(now, items, refused); complete != nil {
				pause = shortQuiet
				if now.log == nil { // the next read gets all keys again
					pause = max(pause, 4*took)
				}
			}
			prompt = complete != nil
		}
		last = now
		if err := backoff.Sleep(ctx, pause); err != nil {
			return 0, err
		}
	}
}

// accept makes content the active content, and emits its items.
func (w *watcher) accept(content *Content, items []provider.Item, refused []provider.Refusal) {
	w.failed, w.content, w.items, w.refused = 0, content, items, refused
	w.emit(items, refused, nil)
}

// halfWritten reports whether a new router still lacks its service or rule.
func (w *watcher) halfWritten(items []provider.Item) bool {
	changed, _ := changedItems(w.items, items)
	for _, i := range changed {
		protocol, rest, _ := strings.Cut(i.Path, ".")
		has := func(key string) bool { return dynamic.AsTree(i.Value).GetFold(key) != nil }
		if !strings.HasPrefix(rest, "routers.") || (has("service") && (protocol == "udp" || has("rule"))) {
			continue
		}
		if _, known := provider.Find(w.items, i.Path); !known {
			return true
		}
	}
	return false
}

// lostData reports whether a newly connected store has lost its data, like a Redis that restarted without persistence.
// A deliberate deletion is observed on an established connection instead.
func (w *watcher) lostData(now *Content) bool {
	if now.Document != nil || len(now.Keys) > 0 { // the store is explicitly empty
		return false
	}
	return len(w.items) > 0 || (w.content == nil && w.Known)
}

func (w *watcher) define(c *Content) ([]provider.Item, []provider.Refusal) {
	switch {
	case c.equal(w.content):
		return w.items, w.refused
	case c.Document != nil:
		return w.documents.decode(c.Document)
	}
	return w.decoder.decode(c)
}
