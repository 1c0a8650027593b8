package docker

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/moby/moby/api/types/events"
	moby "github.com/moby/moby/client"

	"github.com/weirlb/weir/internal/panics"
)

type subscription struct {
	signal chan struct{} // receives a value after each burst of events, and is closed when the stream ends
	err    error         // why the stream has ended; valid once happened is closed
}

// subscribe returns once the daemon has accepted a subscription to the events that match filters. It lasts until ctx
// ends. note is called from another goroutine for each event, before the subscription signals the event.
func (c *client) subscribe(ctx context.Context, filters moby.Filters,
	note func(events.Message)) (*subscription, error) {
	// The timeout applies to the response headers only: a stream may be idle for any time.
	ctx, cancel := context.WithCancelCause(ctx)
	late := time.AfterFunc(c.options.timeout(), func() { cancel(context.DeadlineExceeded) })
	defer late.Stop()
	var stream moby.EventsResult
	x, err := c.send(ctx, func(ctx context.Context, x *exchange) error {
		stream = c.api.Events(ctx, moby.EventsListOptions{Filters: filters})
		switch {
		case x.status != 0 && x.status < http.StatusBadRequest:
			return nil
		case ctx.Err() != nil:
			return context.Cause(ctx)
		}
		return <-stream.Err
	})
	if err != nil {
		cancel(nil)
		return nil, err
	}
	s := &subscription{signal: make(chan struct{}, 1), err: errEnded}
	go panics.Guard(ctx, func() {
		defer cancel(nil)
		defer close(s.signal)
		for {
			select {
			case event := <-stream.Messages:
				x.body.reset()
				note(event)
				select {
				case s.signal <- struct{}{}:
				default: // the pending signal covers this event too
				}
			case err := <-stream.Err:
				s.err = streamError(x.path, err)
				return
			}
		}
	})()
	return s, nil
}

// streamError distinguishes an event that cannot be decoded from the end of the connection.
func streamError(path string, err error) error {
	_, badSyntax := errors.AsType[*json.SyntaxError](err)
	_, badType := errors.AsType[*json.UnmarshalTypeError](err)
	if badSyntax || badType || errors.Is(err, errTooLarge) {
		return &decodeError{path: path, err: err}
	}
	return errEnded
}

// maxChanged limits the containers or services that are listed by ID. Beyond it, a full list is cheaper.
const maxChanged = 32

// changed is the set of containers or services that events have named. The zero value is ready to use.
type changed struct {
	mu  sync.Mutex
	ids map[string]time.Time // of the last event
}

// add adds an ID. An empty ID means that anything may have changed.
func (c *changed) add(id string, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ids == nil {
		c.ids = make(map[string]time.Time)
	}
	c.ids[id] = now
}

func (c *changed) remove(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.ids, id)
}

// within reports whether the set has only the given IDs.
func (c *changed) within(ids []string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id := range c.ids {
		if !slices.Contains(ids, id) {
			return false
		}
	}
	return true
}

// recent returns the IDs, or nil if a full list is needed. It returns an ID for the last time when its last event is
// maxAge old.
func (c *changed) recent(now time.Time, maxAge time.Duration) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	ids := slices.Sorted(maps.Keys(c.ids))
	maps.DeleteFunc(c.ids, func(_ string, at time.Time) bool { return now.Sub(at) >= maxAge })
	if slices.Contains(ids, "") || len(ids) > maxChanged {
		return nil
	}
	return ids
}

// stopped is the set of containers that have just stopped. They must get no more requests, but the daemon sends the
// event before its lists reflect it. The zero value is ready to use.
type stopped struct {
	mu    sync.Mutex
	since map[string]time.Time // by ID
}

// stoppedFor is how long an event overrides the lists. It expires in case the event of a restart is lost.
const stoppedFor = 5 * time.Second

func (s *stopped) record(id, action string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch action {
	case "start":
		delete(s.since, id)
	case "die":
		if s.since == nil {
			s.since = make(map[string]time.Time)
		}
		s.since[id] = time.Now()
	}
}

// current returns the IDs of the stopped containers.
func (s *stopped) current() map[string]bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.since, func(_ string, at time.Time) bool { return time.Since(at) > stoppedFor })
	ids := make(map[string]bool)
	for id := range s.since {
		ids[id] = true
	}
	return ids
}
