// Package store follows systems that hold a whole configuration, such as etcd. Each of the packages below it reads one kind of system.
package store

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/provider"
)

// CompareEvery is how often everything is read although nothing seems to have changed: notifications get lost, and some changes have none.
// Only tests change it.
var CompareEvery = 30 * time.Second

const (
	readTimeout = 30 * time.Second
	// DialTimeout is how long a server may take to accept a connection, before the next one is tried.
	DialTimeout = 5 * time.Second
	gather      = 200 * time.Millisecond // the keys of an object are written one after the other, so a change counts when none has followed for so long
	settleFor   = 2 * time.Second        // or when this has passed
	maxPause    = 30 * time.Second       // between two reads of a store that takes long
	emptyFor    = 5 * time.Second        // until it is believed that nothing is left: some writers delete everything first
	firstRetry  = 500 * time.Millisecond // after a failure, then twice as long each time
	maxRetry    = 15 * time.Second
)

// Content is everything that a system holds.
type Content struct {
	Keys     map[string]string // below the root key, such as http/routers/shop/rule
	Document map[string]any    // in place of keys. A Content with the same document is the same pointer

	size int // bytes of keys and values
}

// maxSize bounds the keys and values of a system in bytes. 5,000 services have about 3 MB.
const maxSize = 64 << 20

// Put adds a key. It returns an error if that is more than weir reads.
func (c *Content) Put(key, value string) error {
	if c.Keys == nil {
		c.Keys = make(map[string]string)
	}
	c.Keys[key] = value
	if c.size += len(key) + len(value); c.size > maxSize {
		return fmt.Errorf("its keys and values have more than %d MiB", maxSize>>20)
	}
	return nil
}

func (c *Content) equal(other *Content) bool {
	return c == other || other != nil && c.Document == nil && other.Document == nil && maps.Equal(c.Keys, other.Keys)
}

// System is a connection to a system.
type System interface {
	// Read returns everything.
	Read(ctx context.Context) (*Content, error)
	// Wait returns when something may have changed since the last Read began, and after [CompareEvery] at the latest. After an error, the
	// connection is closed.
	Wait(ctx context.Context) error
	Close()
}

// Options say what is followed.
type Options struct {
	Provider  string   // name after the @ of all objects, such as etcd
	Root      string   // the key that all others are below
	Endpoints []string // one after the other is tried until one answers
	// Open connects to an endpoint. The context lasts as long as the connection.
	Open func(ctx context.Context, endpoint string) (System, error)
	// From says for messages where an object of a document is from.
	From func(path ...string) string
	// Known says that something from before is in use. Then a system without any data has lost them.
	Known bool
	// Polled says that Wait only lets time pass, so that there is nothing to gather.
	Polled bool
}

// Watch calls emit with everything that a system defines, first at once and then whenever it has been read, until ctx ends. If no endpoint
// answers, it calls emit with an error each time, and goes on trying.
func Watch(ctx context.Context, o Options, emit func([]provider.Item, []provider.Refusal, error)) {
	w := watcher{Options: o, emit: emit, retry: firstRetry}
	for i := 0; ctx.Err() == nil; i++ {
		if err := w.follow(ctx, o.Endpoints[i%len(o.Endpoints)]); err != nil && ctx.Err() == nil {
			if w.failed++; w.failed >= len(o.Endpoints) {
				emit(nil, nil, err)
			}
			if w.failed%len(o.Endpoints) != 0 {
				continue // the next one may answer
			}
		}
		_ = Pause(ctx, w.retry)
		w.retry = min(2*w.retry, maxRetry)
	}
}

// watcher is the state of Watch.
type watcher struct {
	Options
	emit   func([]provider.Item, []provider.Refusal, error)
	retry  time.Duration // pause after the next failure
	failed int           // endpoints since the last answer

	content *Content // the last one in use; nil = none
	items   []provider.Item
	refused []provider.Refusal
}

// follow reads from one endpoint until that fails. If it has answered before, that is no error yet: it may have closed an idle connection.
func (w *watcher) follow(ctx context.Context, endpoint string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s, err := w.Open(ctx, endpoint)
	if err != nil {
		return err
	}
	defer s.Close()
	for answered := false; ; answered = true {
		took, err := w.read(ctx, s, answered)
		if err != nil && !answered {
			return err
		}
		if err != nil || Pause(ctx, min(10*took, maxPause)) != nil || s.Wait(ctx) != nil { // a tenth of the time at most goes into reading
			return nil
		}
		if w.retry = firstRetry; !w.Polled {
			_ = Pause(ctx, gather)
		}
	}
}

// read emits what the system defines. In the middle of a change, and if nothing is left, it reads again first. answered says that the connection
// has answered before. took is the time of one read, unless the system is polled anyway.
func (w *watcher) read(ctx context.Context, s System, answered bool) (took time.Duration, err error) {
	began, last := time.Now(), w.content
	for {
		asked := time.Now()
		within, cancel := context.WithTimeout(ctx, readTimeout)
		now, err := s.Read(within)
		cancel()
		if err != nil {
			return 0, err
		}
		if !w.Polled {
			took = time.Since(asked)
		}
		items, refused := w.define(now)
		gone, pause := len(items)+len(refused) == 0 && len(w.items) > 0, gather
		switch since := time.Since(began); {
		case !answered && len(items)+len(refused) == 0 && w.lost(now):
			return 0, fmt.Errorf("it has lost its data: there is nothing below %s any more. Restore them, or write the key %[1]s/http if that is right", w.Root)
		case gone && since < emptyFor:
			pause = emptyFor - since
		case gone || !answered || w.Polled || now.equal(last) && !w.halfWritten(items) || since > settleFor:
			w.failed, w.content, w.items, w.refused = 0, now, items, refused
			w.emit(items, refused, nil)
			return took, nil
		}
		last = now
		if err := Pause(ctx, pause); err != nil {
			return 0, err
		}
	}
}

// halfWritten reports whether there is a new router that has no service or rule yet.
func (w *watcher) halfWritten(items []provider.Item) bool {
	for _, i := range items {
		protocol, rest, _ := strings.Cut(i.Path, ".")
		if !strings.HasPrefix(rest, "routers.") || has(i.Value, "service") && (protocol == "udp" || has(i.Value, "rule")) {
			continue
		}
		if _, known := slices.BinarySearchFunc(w.items, i.Path, func(i provider.Item, path string) int { return strings.Compare(i.Path, path) }); !known {
			return true
		}
	}
	return false
}

// has reports whether an object has a key, whatever its letter case.
func has(object any, key string) bool {
	m, _ := object.(map[string]any)
	for k := range m {
		if strings.EqualFold(k, key) {
			return true
		}
	}
	return false
}

// lost reports whether a system that has just been connected to has lost its data, such as a Redis that has started without a copy on disk. If
// somebody deletes everything, that is seen by a connection that lasts.
func (w *watcher) lost(now *Content) bool {
	if now.Document != nil || len(now.Keys) > 0 { // it says itself that there is nothing
		return false
	}
	return len(w.items) > 0 || w.content == nil && w.Known
}

func (w *watcher) define(c *Content) ([]provider.Item, []provider.Refusal) {
	switch {
	case c.equal(w.content):
		return w.items, w.refused
	case c.Document != nil:
		return provider.Document(w.Provider, c.Document, w.From)
	}
	return provider.Keys(w.Provider, w.Root, c.Keys)
}

// Pause waits for d, or until ctx ends, whose error it then returns.
func Pause(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
