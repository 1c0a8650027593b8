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
	err    error         // why the stream has ended; valid once signal is closed
	note   func(events.Message)
}

// A buffering proxy holds back the response to a subscription until it has events. weir waits for maxSubscribeWait,
// and then polls until the response arrives.
const (
	maxSubscribeWait = 5 * time.Second
	heldBackPoll     = 2 * time.Second
)

// eventStream is the response to a subscription.
type eventStream struct {
	moby.EventsResult
	exchange *exchange
	failure  error
}

// subscribe returns once the daemon has accepted a subscription to the events that match filters, or has not responded
// in time. The subscription lasts until ctx ends. note is called from another goroutine for each event, before the
// subscription signals the event.
func (c *client) subscribe(ctx context.Context, filters moby.Filters,
	note func(events.Message)) (*subscription, error) {
	own := *c // the request may outlast this call
	own.settings = slices.Clone(c.settings)
	response := make(chan eventStream, 1)
	go panics.Guard(ctx, func() { response <- own.requestEvents(ctx, filters) })()
	s := &subscription{signal: make(chan struct{}, 1), err: errEnded, note: note}
	select {
	case stream := <-response:
		if stream.failure != nil {
			return nil, stream.failure
		}
		*c = own
		go panics.Guard(ctx, func() { s.forward(stream) })()
	case <-time.After(min(c.options.timeout(), maxSubscribeWait)):
		go panics.Guard(ctx, func() { s.forward(s.pollUntil(ctx, response)) })()
	}
	return s, nil
}

func (c *client) requestEvents(ctx context.Context, filters moby.Filters) (stream eventStream) {
	stream.exchange, stream.failure = c.send(ctx, func(ctx context.Context, x *exchange) error {
		stream.EventsResult = c.api.Events(ctx, moby.EventsListOptions{Filters: filters})
		switch {
		case x.status != 0 && x.status < http.StatusBadRequest:
			return nil
		case ctx.Err() != nil:
			return context.Cause(ctx)
		}
		return <-stream.Err
	})
	return stream
}

// pollUntil requests full lists, by events that name nothing, until the response arrives.
func (s *subscription) pollUntil(ctx context.Context, response <-chan eventStream) eventStream {
	for {
		select {
		case stream := <-response:
			s.notify(events.Message{})
			return stream
		case <-time.After(heldBackPoll):
			s.notify(events.Message{})
		case <-ctx.Done():
			return eventStream{failure: ctx.Err()}
		}
	}
}

// forward signals the events of a stream, and then its end.
func (s *subscription) forward(stream eventStream) {
	defer close(s.signal)
	if stream.failure != nil {
		return
	}
	for {
		select {
		case event := <-stream.Messages:
			stream.exchange.body.reset()
			s.notify(event)
		case err := <-stream.Err:
			s.err = streamError(stream.exchange.path, err)
			return
		}
	}
}

func (s *subscription) notify(event events.Message) {
	s.note(event)
	select {
	case s.signal <- struct{}{}:
	default: // the pending signal covers this event too
	}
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
