// Package docker discovers and watches the containers of a Docker daemon and the tasks of a Swarm.
package docker

import (
	"context"
	"maps"
	"net"
	"strings"
	"time"

	"github.com/moby/moby/api/types/events"
	moby "github.com/moby/moby/client"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/provider"
)

const (
	resyncInterval = 30 * time.Second      // interval of full lists: a busy daemon drops events silently
	slowList       = 10 * time.Second      // a longer list is reported as a failure until it ends
	minGap         = 20 * time.Millisecond // minimum time between two lists
	maxGap         = 2 * time.Second
	settleTime     = time.Second // some events, such as pause, arrive before lists reflect them
	minBackoff     = 500 * time.Millisecond
	maxBackoff     = 15 * time.Second
)

// containerEvents selects the events that may change the list of containers. Podman sends remove where Docker sends
// destroy. health_status matches by prefix.
var containerEvents = moby.Filters{}.Add("type", "container", "network").
	Add("event", "start", "die", "destroy", "remove", "pause", "unpause", "rename", "update", "health_status",
		"connect", "disconnect")

// containerOf returns the ID of the container that an event is about, or "" if it names none.
func containerOf(event events.Message) string {
	if event.Type == events.NetworkEventType {
		return event.Actor.Attributes["container"]
	}
	return event.Actor.ID
}

// Watch calls emit with all running containers: at once, after each change, and at least every 30 s, until ctx ends.
// While the daemon is unreachable, it calls emit with each error and retries.
func Watch(ctx context.Context, o Options, emit func([]provider.Object, error)) {
	failures := 0
	for ctx.Err() == nil {
		err := follow(ctx, o, func(all []provider.Object) {
			failures = 0
			emit(all, nil)
		}, func(err error) { emit(nil, err) })
		if err == nil || ctx.Err() != nil {
			return
		}
		if failures++; err != errEnded || failures > 1 { // a restart of the daemon is not yet a failure
			emit(nil, err)
		}
		if o.waitToReconnect(ctx, backoff.Delay(failures, minBackoff, maxBackoff)) {
			failures = 0
		}
	}
}

// follow connects and emits lists until something fails. It subscribes before it lists, so that it misses no change.
func follow(ctx context.Context, o Options, emit func([]provider.Object), slow func(error)) error {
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
			stopped.record(containerOf(event), string(event.Action))
			changed.add(containerOf(event), time.Now())
		}); err != nil {
			return err
		}
	}
	known := view{identity: c.identity}
	var ids []string // the containers to list; nil means all
	var created creationTimes
	refine := func(list []container) {
		times := created.refine(ctx, c, list)
		if ids == nil {
			created = times
		} else {
			maps.Copy(created, times)
		}
	}
	compare := time.NewTicker(resyncInterval)
	defer compare.Stop()
	var settled <-chan time.Time
	for due := true; ; { // if due, even an unchanged list is emitted, to show that it is current
		began := time.Now()
		stop := provider.ReportSlow(ctx, slowList, slow)
		list, err := c.list(ctx, ids...)
		due = stop() || due
		if err != nil {
			return err
		}
		if known.update(ids, list, stopped.current(), refine) || due {
			emit(known.objects)
		}
		if o.Once {
			return nil
		}
		due = false
		// Spend at most a fifth of the time on listing, even if containers restart constantly.
		_ = backoff.Sleep(ctx, min(max(4*time.Since(began), minGap), maxGap))
		select {
		case _, more := <-stream.signal:
			if !more {
				return stream.err
			}
			ids = changed.recent(time.Now(), settleTime)
			settled = time.After(settleTime)
		case <-settled:
			ids = changed.recent(time.Now(), settleTime)
		case <-compare.C:
			ids, due = nil, true
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// probeInterval is how often the socket of a stopped daemon is probed.
const probeInterval = 100 * time.Millisecond

// waitToReconnect waits before a reconnect. It returns true early when a stopped daemon is back, because that daemon
// may give a stopped container's address to another container, which would get the wrong requests until the next list.
func (o Options) waitToReconnect(ctx context.Context, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return awaitRestart(ctx, func() bool { return o.accepts(ctx) })
}

// accepts reports whether the daemon accepts connections. It assumes that a remote daemon does.
func (o Options) accepts(ctx context.Context) bool {
	path, local := strings.CutPrefix(o.Endpoint, "unix://")
	if !local {
		return true
	}
	conn, err := new(net.Dialer).DialContext(ctx, "unix", path)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// awaitRestart returns true as soon as a daemon that was down at first is up. Otherwise, it waits for ctx to end.
func awaitRestart(ctx context.Context, accepts func() bool) bool {
	if !accepts() {
		for ctx.Err() == nil {
			_ = backoff.Sleep(ctx, probeInterval)
			if accepts() {
				return true
			}
		}
	}
	<-ctx.Done()
	return false
}
