package crowdsec

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/panics"
)

const (
	// fullEvery is the number of polls after which all decisions are fetched again. CrowdSec tracks changes by key, so
	// processes that share a key take changes from each other.
	fullEvery      = 10
	maxStreamBytes = 256 << 20
)

// Stream is a local copy of all decisions. Reading it neither locks nor allocates.
type Stream struct {
	client *Client
	state  atomic.Pointer[streamState]
	polled chan struct{}
	once   sync.Once
}

// streamState is immutable.
type streamState struct {
	bans     *banList // nil before the first successful poll
	failures int      // consecutive failed polls
	err      error
	doubtful bool // the last complete list was empty or lacked active bans, so the next poll fetches it again
}

// NewStream returns a stream without decisions.
func NewStream(c *Client) *Stream {
	s := &Stream{client: c, polled: make(chan struct{})}
	s.state.Store(&streamState{err: errors.New("CrowdSec has not sent its decisions yet")})
	return s
}

// Polled returns a channel that is closed when the first poll has succeeded or failed.
func (s *Stream) Polled() <-chan struct{} { return s.polled }

// Starting reports whether the first poll is still to come.
func (s *Stream) Starting() bool {
	state := s.state.Load()
	return state.bans == nil && state.failures == 0
}

// Banned reports whether an address is banned. It returns an error before the first poll, and after more than
// maxFailures consecutive failures, unless maxFailures is negative.
func (s *Stream) Banned(addr netip.Addr, now time.Time, maxFailures int) (bool, error) {
	state := s.state.Load()
	if maxFailures >= 0 && (state.failures > maxFailures || (state.bans == nil && state.failures == 0)) {
		return false, state.err
	}
	return state.bans != nil && state.bans.contains(addr, now), nil
}

// Schedule is how a stream is polled.
type Schedule struct{ Interval, Timeout time.Duration }

// Run polls until ctx ends, and calls polled after each poll.
func (s *Stream) Run(ctx context.Context, when Schedule, log *slog.Logger, polled func()) {
	defer s.client.http.CloseIdleConnections()
	for n := 0; ; n++ {
		before, wait := s.state.Load(), when.Interval
		full, timeout := n%fullEvery == 0 || before.failures > 0 || before.doubtful, when.Timeout
		if full && n > 0 { // large block lists are slow, but the first poll delays readiness
			timeout = max(timeout, time.Minute)
		}
		err := panics.Call("CrowdSec poll", n, func() error { return s.poll(ctx, timeout, full) })
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			s.state.Store(&streamState{bans: before.bans, failures: before.failures + 1, err: err})
			if before.failures == 0 {
				log.Warn("cannot fetch CrowdSec decisions", "error", err)
			}
			if before.bans == nil { // CrowdSec often starts together with weir
				wait = min(wait, backoff.Delay(n+1, time.Second, time.Minute))
			}
		case before.err != nil:
			log.Info("fetched CrowdSec decisions", "decisions", len(s.state.Load().bans.all))
		}
		s.once.Do(func() { close(s.polled) })
		polled()
		if backoff.Sleep(ctx, wait) != nil {
			return
		}
	}
}

// poll fetches all decisions or their changes, and publishes the result.
func (s *Stream) poll(ctx context.Context, timeout time.Duration, full bool) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	bans, now := cmp.Or(s.state.Load().bans, new(banList)), time.Now()
	var added []ban
	if full {
		added = make([]ban, 0, len(bans.all))
	}
	deleted := make(map[int]bool)
	collect := func(d *decision, isNew bool) {
		p, ok := d.network()
		if !ok {
			return
		}
		b := newBan(p, d.Type, now.Add(d.remaining()))
		if isNew {
			added = append(added, b)
		} else if i, found := slices.BinarySearchFunc(bans.all, b, byKey); found && !full {
			deleted[i] = true // a complete list also names the earlier, expired decisions of a banned client
		}
	}
	path := fmt.Sprintf("/v1/decisions/stream?startup=%t", full)
	err := s.client.get(ctx, path, maxStreamBytes, func(d *json.Decoder) error { return readChanges(d, collect) })
	if err != nil || (!full && len(added)+len(deleted) == 0) {
		return err
	}
	bans, missed := bans.updated(added, deleted, full, now)
	s.state.Store(&streamState{bans: bans, doubtful: missed > 0 || (full && len(added) == 0)})
	return nil
}

var errNoDecisions = errors.New("the response is not a list of decisions; check the URL of CrowdSec's Local API")

// readChanges decodes the lists new and deleted, one decision at a time.
func readChanges(d *json.Decoder, collect func(d *decision, isNew bool)) error {
	if start, err := d.Token(); start != json.Delim('{') {
		return cmp.Or(err, errNoDecisions)
	}
	result := errNoDecisions
	for {
		key, err := d.Token()
		switch {
		case err != nil:
		case key == json.Delim('}'):
			return result
		case key == "new" || key == "deleted":
			result = nil
			err = readDecisions(d, func(one *decision) { collect(one, key == "new") })
		default:
			err = d.Decode(new(json.RawMessage))
		}
		if err != nil {
			return err
		}
	}
}

// readDecisions decodes a list, which may be null.
func readDecisions(d *json.Decoder, collect func(*decision)) error {
	switch start, err := d.Token(); {
	case start == nil:
		return err
	case start != json.Delim('['):
		return errNoDecisions
	}
	for d.More() {
		var one decision
		if err := d.Decode(&one); err != nil {
			return err
		}
		collect(&one)
	}
	_, err := d.Token()
	return err
}
