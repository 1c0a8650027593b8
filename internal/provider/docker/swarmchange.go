package docker

import (
	"context"
	"slices"
	"time"

	"github.com/moby/moby/api/types/events"

	"github.com/weirlb/weir/internal/provider"
)

// serviceOf returns the ID of the service that an event is about, or "" if it may affect any service.
func serviceOf(event events.Message) string {
	if event.Type == events.ServiceEventType {
		return event.Actor.ID
	}
	return event.Actor.Attributes["com.docker.swarm.service.id"]
}

// listChanged reads some services, and returns the objects of all. If ok is false, all services must be read.
func (s *swarm) listChanged(ctx context.Context, ids []string) (all []provider.Object, ok bool) {
	if len(ids) == 0 || time.Since(s.listed) >= s.every {
		return nil, false
	}
	if ids = slices.Compact(slices.Sorted(slices.Values(slices.Concat(ids, s.converging)))); len(ids) > maxChanged {
		return nil, false
	}
	c, err := s.readCluster(ctx, ids...)
	// A router may have moved to a service whose event has arrived in the meantime.
	if err != nil || len(c.faults()) > 0 || !s.changed.within(ids) {
		return nil, false
	}
	s.converging = c.converging()
	found := c.objects()
	read := func(_ context.Context, id string) ([]provider.Object, error) { return found[id], nil }
	return s.objects.Update(ctx, ids, read)
}

// converging returns the IDs of the services that are being updated, or have a task that is about to run.
func (c cluster) converging() (ids []string) {
	for _, s := range c.services {
		if s.updating() {
			ids = append(ids, s.ID)
		}
	}
	for _, t := range c.tasks {
		if t.starting() {
			ids = append(ids, t.ServiceID)
		}
	}
	return ids
}
