package docker

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"github.com/moby/moby/api/types/events"
	moby "github.com/moby/moby/client"
)

// subscription is a stream of events.
type subscription struct {
	signal chan struct{} // receives a value after each burst of events, and is closed when the stream ends
	err    error         // why the stream has ended; valid once happened is closed
}

// subscribe returns once the daemon has accepted a subscription to the events that match filters. It lasts until ctx ends.
// note is called from another goroutine for each event, before the subscription signals the event.
func (c *client) subscribe(ctx context.Context, filters moby.Filters, note func(events.Message)) (*subscription, error) {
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
	s := &subscription{signal: make(chan struct{}, 1)}
	go func() {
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
	}()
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
