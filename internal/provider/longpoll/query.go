package longpoll

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"strconv"
	"time"
)

// Answers may come quickly one after the other, but not for long.
const (
	burst       = 3
	defaultPace = time.Second
)

// recheck is how long the first request after a change waits for the next one. If the servers have restarted between the two without their data, they
// count from 1 again, and would not answer before their index is higher than that of weir.
const recheck = 2 * time.Second

// Query waits for changes of what is at one path. One goroutine uses it.
type Query struct {
	Compare bool // for Watch: an answer that is the same as the last one is no change

	client *Client
	path   string
	values url.Values
	index  uint64    // of the last answer; 0 = the next one comes at once
	moved  bool      // the last answer had another index than the one before
	free   time.Time // when the next request would be sent if there were no bursts
	last   []byte    // answer, with Compare
}

// Query returns a query for a path, whose parts are escaped.
func (c *Client) Query(path string, values url.Values) *Query {
	return &Query{client: c, path: path, values: values}
}

// Index returns the index of the last answer; 0 = the next one comes at once.
func (q *Query) Index() uint64 { return q.index }

// Next is like [Client.Get], but waits until something may have changed since the last call, or for the time in the options. The first call
// does not wait. After ErrNotFound and ErrFiltered, the next call waits for a change; after another error, it begins anew.
func (q *Query) Next(ctx context.Context, into any) error {
	if err := q.delay(ctx); err != nil {
		return err
	}
	values, limit := maps.Clone(q.values), timeout
	if q.index > 0 {
		if values == nil {
			values = make(url.Values)
		}
		wait := q.client.options.Wait
		if q.moved {
			wait = min(wait, recheck)
		}
		values.Set("index", strconv.FormatUint(q.index, 10))
		values.Set("wait", wait.String())
		limit += wait + wait/16 // the server adds so much at random
	}
	text, err := q.client.get(ctx, q.path, values, limit, into)
	if err != nil && !errors.Is(err, ErrNotFound) && !errors.Is(err, ErrFiltered) {
		q.index = 0
		return err
	}
	index, wrong := strconv.ParseUint(text, 10, 64)
	last := q.index
	switch {
	case wrong != nil:
		return fmt.Errorf("the answer to %s has no index: it comes from neither Consul nor Nomad", q.path)
	case index == 0: // a mistake of some servers; 1 waits, too
		q.index = 1
	case index < q.index: // the servers have an older state, and later changes may have lower numbers
		q.index = 0
	default:
		q.index = index
	}
	q.moved = q.index != last
	return err
}

// delay waits if there have been many answers of late.
func (q *Query) delay(ctx context.Context) error {
	now, pace := time.Now(), q.client.options.Pace
	if earliest := now.Add(-burst * pace); q.free.Before(earliest) {
		q.free = earliest
	}
	q.free = q.free.Add(pace)
	if !q.free.After(now) {
		return ctx.Err()
	}
	timer := time.NewTimer(q.free.Sub(now))
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Watch sends nil after each change of what the queries ask for, then the error that ends it. When it returns, no later change is missed.
func Watch(ctx context.Context, queries ...*Query) (<-chan error, error) {
	for _, q := range queries {
		if _, err := q.changed(ctx); err != nil {
			return nil, err
		}
	}
	changes := make(chan error, 1)
	for _, q := range queries {
		go func() {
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
		}()
	}
	return changes, nil
}

// changed waits for the next answer and reports whether there is a change.
func (q *Query) changed(ctx context.Context) (changed bool, err error) {
	last, answer := q.index, json.RawMessage(nil)
	if q.Compare {
		err = q.Next(ctx, &answer)
		changed = !bytes.Equal(answer, q.last)
		q.last = answer
	} else {
		err = q.Next(ctx, nil)
		changed = q.index != last || last <= 1 // the lowest ones may come from a server that counts wrongly
	}
	if errors.Is(err, ErrFiltered) {
		err = nil // what the token may read can still change
	}
	return changed, err
}
