// Package docker finds the containers of a Docker daemon and follows their changes.
package docker

import (
	"context"
	"reflect"
	"slices"
	"time"

	"github.com/moby/moby/api/types/events"
	moby "github.com/moby/moby/client"

	"github.com/weirlb/weir/internal/provider"
)

const (
	compareEvery = time.Minute            // the daemon drops events silently if it is busy
	minPause     = 20 * time.Millisecond  // between two lists
	maxPause     = 2 * time.Second        //
	settleTime   = time.Second            // the daemon tells of some changes, such as a pause, before its lists show them
	firstRetry   = 500 * time.Millisecond // after a failure, then twice as long each time
	maxRetry     = 15 * time.Second
)

// containerEvents selects the events that may change the list of containers. Podman sends remove where Docker sends destroy.
// health_status matches by prefix.
var containerEvents = moby.Filters{}.Add("type", "container", "network").
	Add("event", "start", "die", "destroy", "remove", "pause", "unpause", "rename", "update", "health_status", "connect", "disconnect")

// containerOf returns the ID of the container that an event is about, or "" if it names none.
func containerOf(event events.Message) string {
	if event.Type == events.NetworkEventType {
		return event.Actor.Attributes["container"]
	}
	return event.Actor.ID
}

// Watch calls emit with all running containers, first at once, then whenever something has changed, and at least every minute, until ctx ends. If the
// daemon cannot be reached, it calls emit with an error each time, and goes on trying.
func Watch(ctx context.Context, o Options, emit func([]provider.Object, error)) {
	retry := firstRetry
	for ctx.Err() == nil {
		err := follow(ctx, o, func(all []provider.Object) {
			retry = firstRetry
			emit(all, nil)
		})
		if err == nil || ctx.Err() != nil {
			return
		}
		if err != errEnded || retry > firstRetry { // a daemon that restarts is no failure yet
			emit(nil, err)
		}
		if o.pause(ctx, retry) {
			retry = firstRetry
		} else {
			retry = min(2*retry, maxRetry)
		}
	}
}

// follow connects to the daemon and emits lists until something fails. It subscribes first: a container that starts before the list is in it, one
// that starts later has an event.
func follow(ctx context.Context, o Options, emit func([]provider.Object)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c, err := connect(ctx, o)
	if err != nil {
		return err
	}
	defer c.close()
	stream := new(subscription)
	var stopped stopped
	var changed changed
	if !o.Once {
		if stream, err = c.subscribe(ctx, containerEvents, func(event events.Message) {
			stopped.note(containerOf(event), string(event.Action))
			changed.note(containerOf(event))
		}); err != nil {
			return err
		}
	}
	var all []container
	var ids []string // to list; nil = all
	var last []provider.Object
	compare := time.NewTicker(compareEvery)
	defer compare.Stop()
	var settled <-chan time.Time
	for due := true; ; { // due: the list is emitted even if it has not changed, so that its age is known
		began := time.Now()
		list, err := c.list(ctx, ids...)
		if err != nil {
			return err
		}
		all = replace(all, ids, list)
		if now := objects(stopped.without(slices.Clone(all)), c.identity); due || !reflect.DeepEqual(now, last) {
			last = now
			emit(now)
		}
		if o.Once {
			return nil
		}
		due = false
		// Of many containers that restart all the time, a tenth of the time at most goes into lists.
		sleep(ctx, min(max(10*time.Since(began), minPause), maxPause))
		select {
		case _, more := <-stream.happened:
			if !more {
				return stream.err
			}
			ids = changed.recent(false)
			settled = time.After(settleTime)
		case <-settled:
			ids = changed.recent(true)
		case <-compare.C:
			ids, due = nil, true
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func sleep(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
}
