package provider

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/backoff"
)

// System is a connection to a system that lists all its objects at once.
type System interface {
	// List returns all objects. After an error, the state of the system is unknown.
	List(ctx context.Context) ([]Object, error)
	// Watch subscribes to all changes after its return. The channel receives nil after each change, and finally the
	// error that ends the subscription. If the channel is nil, the system is only polled.
	Watch(ctx context.Context) (<-chan error, error)
	Close()
}

// Schedule controls how often a system is listed.
type Schedule struct {
	Every time.Duration // polling interval; zero means that Follow returns after the first list
	Gap   time.Duration // minimum time between two lists
	// Forgetful is set if the system may lose its objects and relearn them gradually. Objects that disappear all at
	// once, or across a reconnect, then stay in use for some minutes.
	Forgetful bool
	// Wait replaces the sleep before a reconnect, unless it is nil. It may return true early if the system is back.
	Wait func(context.Context, time.Duration) bool
}

const (
	minGap     = 20 * time.Millisecond
	maxGap     = 2 * time.Second
	minBackoff = 500 * time.Millisecond
	maxBackoff = 15 * time.Second
	slowList   = 25 * time.Second // a longer list is reported as a failure until it ends

	minLost   = 5               // fewer objects than this may plausibly stop together
	lostGrace = 5 * time.Minute // how long lost objects stay in use
)

// Follow calls emit with a system's objects, at once and after each change, until ctx ends. After a failure, it calls
// emit with the error and reconnects with backoff.
func Follow(ctx context.Context, s Schedule, connect func() (System, error), emit func([]Object, error)) {
	f := follower{Schedule: s, emit: emit}
	if s.Wait == nil {
		s.Wait = func(ctx context.Context, d time.Duration) bool { _ = backoff.Sleep(ctx, d); return false }
	}
	for failures := 1; ; failures++ {
		began := time.Now()
		err := f.follow(ctx, connect)
		if err == nil || ctx.Err() != nil {
			return
		}
		emit(nil, err)
		if time.Since(began) > maxBackoff {
			failures = 1
		}
		if s.Wait(ctx, backoff.Delay(failures, minBackoff, maxBackoff)) {
			failures = 0
		}
	}
}

// follower is the state of Follow that outlives a connection.
type follower struct {
	Schedule
	emit func([]Object, error)

	known       []Object  // the last accepted list
	reconnected bool      // there has been a reconnect since the last accepted list
	lostSince   time.Time // zero if no objects are lost
}

func (f *follower) follow(ctx context.Context, connect func() (System, error)) error {
	system, err := connect()
	if err != nil {
		return err
	}
	defer system.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // must run before Close
	f.reconnected = f.known != nil
	changed, err := system.Watch(ctx)
	if err != nil {
		return err
	}
	for idle := time.Duration(0); ; {
		began := time.Now()
		stop := ReportSlow(ctx, slowList, func(err error) { f.emit(nil, err) })
		objects, err := system.List(ctx)
		stop()
		if err != nil {
			return err
		}
		if objects == nil {
			objects = []Object{} // nil would mean unknown
		}
		f.emit(f.keepLost(objects))
		if f.Every == 0 {
			return nil
		}
		// Spend at most a fifth of the time on listing, unless a list takes very long.
		earliest := time.Now().Add(max(f.Gap, min(4*time.Since(began), maxGap)-idle, minGap))
		if err := f.awaitChange(ctx, changed, earliest); err != nil {
			return err
		}
		idle = time.Since(earliest)
	}
}

// awaitChange waits until the earliest time for the next list, and then for a change or the next poll.
func (f *follower) awaitChange(ctx context.Context, changed <-chan error, earliest time.Time) error {
	if err := backoff.Sleep(ctx, time.Until(earliest)); err != nil { // changes during the pause count as one
		return err
	}
	select {
	case err := <-changed:
		return err
	case <-time.After(f.Every):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// keepLost adds the objects that the system seems to have lost. If there are any, it also returns an error.
func (f *follower) keepLost(list []Object) ([]Object, error) {
	few := 2*len(list) < len(f.known) && (f.reconnected || (len(list) == 0 && len(f.known) >= minLost))
	var missing []Object
	if f.Forgetful && (few || !f.lostSince.IsZero()) {
		missing = f.missing(list)
	}
	if len(missing) > 0 {
		if f.lostSince.IsZero() {
			f.lostSince = time.Now()
		}
		if left := lostGrace - time.Since(f.lostSince); left > 0 {
			return slices.Concat(list, missing),
				fmt.Errorf("%d of %d instances are missing all at once; they stay in use for %s, unless they are "+
					"listed again", len(missing), len(f.known), left.Round(time.Second))
		}
	}
	f.known, f.reconnected, f.lostSince = list, false, time.Time{}
	return list, nil
}

func (f *follower) missing(list []Object) (all []Object) {
	there := make(map[string]bool, len(list))
	for i := range list {
		there[list[i].Name] = true
	}
	for _, o := range f.known {
		if !there[o.Name] {
			all = append(all, o)
		}
	}
	return all
}
