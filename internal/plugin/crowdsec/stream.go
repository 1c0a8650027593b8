package crowdsec

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/network/ipset"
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
	bans     ipset.Expiring // nil before the first successful poll
	failures int            // consecutive failed polls
	err      error
}

// banKey identifies a decision. CrowdSec reports only the longest of the decisions with the same key.
type banKey struct {
	network netip.Prefix
	kind    string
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
	if maxFailures >= 0 && (state.failures > maxFailures || state.bans == nil && state.failures == 0) {
		return false, state.err
	}
	return state.bans != nil && state.bans.Contains(addr, now), nil
}

// Schedule is how a stream is polled.
type Schedule struct{ Interval, Timeout time.Duration }

// Run polls until ctx ends, and calls polled after each poll.
func (s *Stream) Run(ctx context.Context, when Schedule, log *slog.Logger, polled func()) {
	defer s.client.http.CloseIdleConnections()
	bans := make(map[banKey]time.Time)
	for n := 0; ; n++ {
		before, wait := s.state.Load(), when.Interval
		full, timeout := n%fullEvery == 0 || before.failures > 0, when.Timeout
		if full && n > 0 { // large block lists are slow, but the first poll delays readiness
			timeout = max(timeout, time.Minute)
		}
		err := panics.Call("CrowdSec poll", n, func() error { return s.poll(ctx, timeout, bans, full) })
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			s.state.Store(&streamState{before.bans, before.failures + 1, err})
			if before.failures == 0 {
				log.Warn("cannot fetch CrowdSec decisions", "error", err)
			}
			if before.bans == nil { // CrowdSec often starts together with weir
				wait = min(wait, backoff.Delay(n+1, time.Second, time.Minute))
			}
		case before.err != nil:
			log.Info("fetched CrowdSec decisions", "decisions", len(bans))
		}
		s.once.Do(func() { close(s.polled) })
		if polled(); backoff.Sleep(ctx, wait) != nil {
			return
		}
	}
}

// poll updates bans and publishes them.
func (s *Stream) poll(ctx context.Context, timeout time.Duration, bans map[banKey]time.Time, full bool) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var changes struct{ New, Deleted []decision }
	path := fmt.Sprintf("/v1/decisions/stream?startup=%t", full)
	if err := s.client.get(ctx, path, maxStreamBytes, &changes); err != nil {
		return err
	}
	if full {
		clear(bans)
	} else if len(changes.New)+len(changes.Deleted) == 0 {
		return nil
	}
	for _, d := range changes.Deleted {
		if p, ok := d.network(); ok {
			delete(bans, banKey{p, d.Type})
		}
	}
	now := time.Now()
	for _, d := range changes.New {
		p, ok := d.network()
		if key, until := (banKey{p, d.Type}), now.Add(d.remaining()); ok && until.After(bans[key]) {
			bans[key] = until
		}
	}
	set := ipset.NewExpiring(func(yield func(netip.Prefix, time.Time) bool) {
		for key, until := range bans {
			if !yield(key.network, until) {
				return
			}
		}
	})
	s.state.Store(&streamState{bans: set})
	return nil
}
