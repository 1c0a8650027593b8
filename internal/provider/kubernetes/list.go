package kubernetes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

const (
	pageSize    = 500              // objects per page, as in client-go
	pageTimeout = 70 * time.Second // the API server gives up after a minute
	shortWatch  = 30 * time.Second // without HTTP/2 pings, only the end of a watch shows that its connection works
	watchGrace  = 10 * time.Second // a watch that ends this much too late has stalled
)

// errEnded reports that a watch has ended normally.
var errEnded = errors.New("the watch has ended")

// list reads all objects of a follower, unless its watch can resume.
func (w *watcher) list(ctx context.Context, f *follower) error {
	if f.revision != "" {
		return nil
	}
	versions := f.kind.Versions
	if f.served != "" {
		versions = append([]string{f.served}, versions...)
	}
	var err error
	for _, version := range versions {
		objects := make(map[string]Object)
		var revision string
		if revision, err = w.pages(ctx, f, version, objects); err == nil {
			f.revision = revision
			w.update(func() {
				f.served, f.objects, f.dropped, f.missing, f.err = version, objects, make(map[string]bool), false, nil
				f.sorted = nil
				w.dropUnwanted(f)
			})
			return nil
		}
		if codeOf(err) != http.StatusNotFound {
			break
		}
	}
	return err
}

// List returns the current objects of a kind in its first version, in no particular order. Unlike a snapshot, the result
// includes all completed writes.
func List[T Object](ctx context.Context, c *Client, k *Kind) (all []T, _ error) {
	w, objects := &watcher{client: c}, make(map[string]Object)
	if _, err := w.pages(ctx, &follower{kind: k}, k.Versions[0], objects); err != nil {
		return nil, err
	}
	for _, o := range objects {
		all = append(all, o.(T))
	}
	return all, nil
}

// pages reads all pages into objects and returns the revision of the list.
func (w *watcher) pages(ctx context.Context, f *follower, version string,
	objects map[string]Object) (revision string, err error) {
	for next := ""; ; {
		query := f.query()
		query.Set("limit", strconv.Itoa(pageSize))
		if next != "" {
			query.Set("continue", next)
		}
		if revision, next, err = w.page(ctx, f, version, query, objects); err != nil || next == "" {
			return revision, err
		}
	}
}

func (f *follower) query() url.Values {
	query := make(url.Values)
	if f.kind.Fields != "" {
		query.Set("fieldSelector", f.kind.Fields)
	}
	if f.kind.Labels != "" {
		query.Set("labelSelector", f.kind.Labels)
	}
	return query
}

func (w *watcher) page(ctx context.Context, f *follower, version string, query url.Values,
	objects map[string]Object) (revision, next string, err error) {
	within, cancel := context.WithTimeout(ctx, pageTimeout)
	defer cancel()
	path := f.kind.path(version, f.namespace)
	resp, err := w.client.send(within, http.MethodGet, path, query, "", nil)
	if err != nil {
		return "", "", err
	}
	defer resp.Body.Close()
	body := &limitedReader{resp.Body, w.client.maxObject}
	d := json.NewDecoder(body)
	var meta struct{ ResourceVersion, Continue string }
	err = members(d, func(key string) error {
		switch key {
		case "metadata":
			return d.Decode(&meta)
		case "items":
			return items(d, f.kind, func(o Object) {
				objects[o.Meta().Key()] = o
				body.left = w.client.maxObject
			})
		}
		return d.Decode(new(json.RawMessage))
	})
	if err == nil && meta.ResourceVersion == "" {
		err = errors.New("it has no resourceVersion")
	}
	if err != nil {
		return "", "", fmt.Errorf("%s: the answer is not a list: %w", path, err)
	}
	_, _ = io.Copy(io.Discard, body) // allows reuse of the connection
	return meta.ResourceVersion, meta.Continue, nil
}

// members calls read for each key of a JSON object. read must consume the value.
func members(d *json.Decoder, read func(key string) error) error {
	if t, err := d.Token(); err != nil || t != json.Delim('{') {
		return errors.Join(errors.New("it is not an object"), err)
	}
	for d.More() {
		key, err := d.Token()
		if err != nil {
			return err
		}
		name, _ := key.(string)
		if err := read(name); err != nil {
			return err
		}
	}
	_, err := d.Token()
	return err
}

// items decodes a JSON array object by object, so that its text is never in memory as a whole.
func items(d *json.Decoder, k *Kind, add func(Object)) error {
	switch t, err := d.Token(); {
	case err != nil || t == nil: // null is an empty list
		return err
	case t != json.Delim('['):
		return errors.New("items is not a list")
	}
	for d.More() {
		o := k.New()
		if err := d.Decode(o); err != nil {
			return err
		}
		o.Trim()
		add(o)
	}
	_, err := d.Token()
	return err
}

// limitedReader is a reader that fails after left bytes.
type limitedReader struct {
	io.Reader
	left int
}

func (m *limitedReader) Read(p []byte) (int, error) {
	if m.left <= 0 {
		return 0, errors.New("it is too long")
	}
	n, err := m.Reader.Read(p[:min(len(p), m.left)])
	m.left -= n
	return n, err
}

// event is a watch event. For the type ERROR, Object is a status.
type event struct {
	Type   string
	Object json.RawMessage
}

// watch applies events until the watch ends. It returns errEnded if the next watch can start without backoff.
func (w *watcher) watch(ctx context.Context, f *follower) error {
	duration := 4*time.Minute + rand.N(4*time.Minute) // with jitter, and below load balancer timeouts
	if !w.client.http2.Load() {
		duration = shortWatch
	}
	within, cancel := context.WithTimeout(ctx, duration+watchGrace)
	defer cancel()
	query := f.query()
	query.Set("watch", "1")
	query.Set("allowWatchBookmarks", "true")
	query.Set("resourceVersion", f.revision)
	query.Set("timeoutSeconds", strconv.Itoa(int(duration.Seconds())))
	path := f.kind.path(f.served, f.namespace)
	resp, err := w.client.send(within, http.MethodGet, path, query, "", nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if f.err != nil {
		w.update(func() { f.err = nil })
	}
	body := &limitedReader{resp.Body, 0}
	for d := json.NewDecoder(body); ; {
		var e event
		body.left = w.client.maxObject
		switch err := d.Decode(&e); {
		case body.left <= 0, errors.As(err, new(*json.SyntaxError)):
			f.revision = ""
			return fmt.Errorf("%s: the watch has sent an event that is too long or not valid", path)
		case err != nil && (within.Err() != nil || isConnectionLost(err)):
			return fmt.Errorf("%s: the connection to the API server has stalled: %w", path, err)
		case err != nil:
			return errEnded
		}
		if err := w.apply(f, e); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
}

// apply applies an event. After an error, the objects must be listed again.
func (w *watcher) apply(f *follower, e event) error {
	if e.Type == "ERROR" {
		f.revision = ""
		var status struct {
			Code    int
			Message string
		}
		_ = json.Unmarshal(e.Object, &status) // a status without a code is treated like any other error
		if status.Code == http.StatusGone {
			return errEnded
		}
		return fmt.Errorf("the watch has failed: %d %s", status.Code, status.Message)
	}
	o := f.kind.New()
	if err := json.Unmarshal(e.Object, o); err != nil || o.Meta().ResourceVersion == "" {
		f.revision = ""
		return errors.Join(fmt.Errorf("the watch has sent an event %q that is not valid", e.Type), err)
	}
	f.revision = o.Meta().ResourceVersion
	switch e.Type {
	case "ADDED", "MODIFIED":
		o.Trim()
		w.store(f, o.Meta().Key(), o)
	case "DELETED":
		w.store(f, o.Meta().Key(), nil)
	}
	return nil
}
