package longpoll

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/panics"
)

// A token bucket limits the request rate of a query.
const (
	burst       = 3
	defaultPace = time.Second
)

// recheck limits how long the first request after a change blocks. Servers that have just restarted without their data
// count from 1 again, and would not respond until their index exceeds weir's.
const recheck = 2 * time.Second

// Query waits for changes at one path. It is not safe for concurrent use.
type Query struct {
	Compare bool // Watch ignores a response that equals the previous one

	client      *Client
	path        string
	send        Request
	index       uint64    // of the last response; if zero, the next request does not block
	advanced    bool      // the last response changed the index
	nextAllowed time.Time // when the rate limit would allow the next request without a burst
	last        Text      // the last response, if Compare is set
}

// Query returns a query for an escaped path.
func (c *Client) Query(path string, values url.Values) *Query {
	return c.QueryWith(path, c.plainRequest(path, values))
}

// QueryWith returns a query whose requests another library sends. The path is used in errors.
func (c *Client) QueryWith(path string, send Request) *Query {
	return &Query{client: c, path: path, send: send}
}

// Index returns the index of the last response. If it is zero, the next request does not block.
func (q *Query) Index() uint64 { return q.index }

// Next is like [Client.Get], but blocks until something may have changed since the last call, or for Options.Wait. The
// first call does not block, nor does a call after an error other than ErrNotFound and ErrFiltered.
func (q *Query) Next(ctx context.Context, into any) error {
	if err := q.delay(ctx); err != nil {
		return err
	}
	wait, limit := time.Duration(0), timeout
	if q.index > 0 {
		wait = q.client.options.Wait
		if q.advanced {
			wait = min(wait, recheck)
		}
		limit = wait + wait/16 + waitGrace // the server adds up to a sixteenth as jitter
	}
	send := func(ctx context.Context) error { return q.send(ctx, q.index, wait, into) }
	text, err := q.client.run(ctx, q.path, limit, into, send)
	if err != nil && !errors.Is(err, ErrNotFound) && !errors.Is(err, ErrFiltered) {
		q.index = 0
		return err
	}
	index, invalid := strconv.ParseUint(text, 10, 64)
	last := q.index
	switch {
	case invalid != nil:
		return fmt.Errorf("the answer to %s has no index: it comes from neither Consul nor Nomad", q.path)
	case index == 0: // a bug in some servers; 1 makes the next request block
		q.index = 1
	case index < q.index: // the servers have rolled back, so later changes may have lower indexes
		q.index = 0
	default:
		q.index = index
	}
	q.advanced = q.index != last
	return err
}

// delay enforces the rate limit.
func (q *Query) delay(ctx context.Context) error {
	now, pace := time.Now(), q.client.options.Pace
	if earliest := now.Add(-burst * pace); q.nextAllowed.Before(earliest) {
		q.nextAllowed = earliest
	}
	q.nextAllowed = q.nextAllowed.Add(pace)
	if !q.nextAllowed.After(now) {
		return ctx.Err()
	}
	return backoff.Sleep(ctx, q.nextAllowed.Sub(now))
}

// Refund exempts the last request from the rate limit if it advanced the index beyond previous. It is for callers that
// pace real changes themselves. The lowest indexes do not count, because they may come from a faulty server.
func (q *Query) Refund(previous uint64) {
	if q.index > previous && previous > 1 {
		q.nextAllowed = q.nextAllowed.Add(-q.client.options.Pace)
	}
}

// Watch reports all changes after its return. The channel receives nil after each change, and finally an error.
func Watch(ctx context.Context, queries ...*Query) (<-chan error, error) {
	for _, q := range queries {
		if _, err := q.changed(ctx); err != nil {
			return nil, err
		}
	}
	changes := make(chan error, 1)
	for _, q := range queries {
		go panics.Guard(ctx, func() {
			for {
				changed, err := q.changed(ctx)
				if err == nil && !changed {
					continue
				}
				select {
				case changes <- err:
				case <-ctx.Done():
					return
				}
				if err != nil {
					return
				}
			}
		})()
	}
	return changes, nil
}

// changed waits for the next response and reports whether it shows a change.
func (q *Query) changed(ctx context.Context) (changed bool, err error) {
	var response Text
	var into any
	if q.Compare {
		into = &response
	}
	last := q.index
	err = q.Next(ctx, into)
	if q.Compare {
		changed, q.last = response != q.last, response
	} else {
		changed = q.index != last || last <= 1 // the lowest indexes may come from a faulty server
	}
	if changed { // the reader of Watch paces real changes
		q.Refund(last)
	}
	if errors.Is(err, ErrFiltered) {
		err = nil // the readable results can still change
	}
	return changed, err
}
