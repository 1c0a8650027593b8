package docker

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/moby/moby/api/types/events"
	moby "github.com/moby/moby/client"

	"github.com/weirlb/weir/internal/provider"
)

const (
	// The daemon sends events for services but not for tasks, so tasks are polled frequently after each event.
	fastPollInterval = time.Second
	fastPollPeriod   = 30 * time.Second
)

// FollowSwarm calls emit with the tasks of all Swarm services, at once and after each change, until ctx ends. The
// daemon must be a manager. every is the polling interval. With Options.Once, it returns after the first list.
func FollowSwarm(ctx context.Context, o Options, every time.Duration, emit func([]provider.Object, error)) {
	if o.Once {
		every = 0
	}
	var healthy bool // the last result was not an error
	provider.Follow(ctx, provider.Schedule{Every: every, Wait: o.waitToReconnect}, func() (provider.System, error) {
		c, err := connect(ctx, o)
		if err != nil {
			return nil, err
		}
		return &swarm{client: c}, nil
	}, func(all []provider.Object, err error) {
		// Socket proxies close idle streams. That is a failure only if reconnecting fails too.
		if err != errEnded || !healthy {
			emit(all, err)
		}
		healthy = err == nil
	})
}

type swarm struct {
	*client
	converging atomic.Bool // a service is being updated, or a task is about to run
}

func (s *swarm) Close() { s.close() }

// swarmEvents selects the events after which tasks may change. Container events come only from the manager's node.
var swarmEvents = moby.Filters{}.Add("type", "service", "node", "container").
	Add("event", "create", "update", "remove", "start", "kill", "die", "health_status")

// Watch signals each event, and then keeps signaling periodically for a while.
func (s *swarm) Watch(ctx context.Context) (<-chan error, error) {
	if s.options.Once {
		return nil, nil
	}
	stream, err := s.subscribe(ctx, swarmEvents, func(events.Message) {})
	if err != nil {
		return nil, err
	}
	changed := make(chan error, 1)
	go s.notify(ctx, stream, changed)
	return changed, nil
}

func (s *swarm) notify(ctx context.Context, stream *subscription, changed chan<- error) {
	often := time.NewTicker(fastPollInterval)
	defer often.Stop()
	last := time.Now() // time of the last event; an update may already be in progress
	for {
		select {
		case _, more := <-stream.signal:
			if !more {
				select {
				case changed <- stream.err:
				case <-ctx.Done():
				}
				return
			}
			last = time.Now()
		case <-often.C:
			if time.Since(last) > fastPollPeriod && !s.converging.Load() {
				continue
			}
		case <-ctx.Done():
			return
		}
		select {
		case changed <- nil:
		default: // a signal is already pending
		}
	}
}

func (s *swarm) List(ctx context.Context) ([]provider.Object, error) {
	var c cluster
	var err error
	if c.services, err = readList[service](ctx, s.client, &s.api.ServiceList, moby.ServiceListOptions{}); err != nil {
		return nil, err
	}
	running := moby.TaskListOptions{Filters: moby.Filters{}.Add("desired-state", "running")}
	if c.tasks, err = readList[task](ctx, s.client, &s.api.TaskList, running); err != nil {
		return nil, err
	}
	if c.nodes, err = readList[node](ctx, s.client, &s.api.NodeList, moby.NodeListOptions{}); err != nil {
		return nil, err
	}
	if c.networks, err = readList[network](ctx, s.client, &s.api.NetworkList, moby.NetworkListOptions{}); err != nil {
		return nil, err
	}
	// Containers only show which networks weir is in, so a socket proxy need not allow the list.
	if c.containers, err = s.list(ctx); err != nil && !refused(err) {
		return nil, err
	}
	c.own = c.networksOf(s.identity)
	s.converging.Store(slices.ContainsFunc(c.services, service.updating) || slices.ContainsFunc(c.tasks, task.starting))
	return append(c.objects(), c.faults()...), nil
}
