package nomad

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/panics"
)

// subscribeLimit limits the wait for a response to a subscription. Old versions send nothing before the first event.
const subscribeLimit = 2 * time.Second

// changed is the set of services that events have named.
type changed struct {
	mu       sync.Mutex
	services map[string]bool
}

func (c *changed) add(service string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.services == nil {
		c.services = make(map[string]bool)
	}
	c.services[service] = true
}

// take returns the services that have changed since the last call.
func (c *changed) take() map[string]bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	services := c.services
	c.services = nil
	return services
}

// subscribe watches the event stream, so that only changed services need to be read. It returns nil if the servers have
// events disabled, or if stale reads are allowed: another server may not have seen the change yet.
func (s *services) subscribe(ctx context.Context) <-chan error {
	present := s.client.Query("/v1/services", s.query)
	if s.Stale || present.Next(ctx, nil) != nil {
		return nil
	}
	query := maps.Clone(s.query)
	query.Set("topic", "Service")
	ctx, cancel := context.WithCancel(ctx)
	began, changes := make(chan bool, 1), make(chan error, 1)
	go panics.Guard(ctx, func() {
		defer cancel()
		var first sync.Once
		err := s.client.Stream(ctx, "/v1/event/stream", query, func(value json.RawMessage) error {
			first.Do(func() { began <- true })
			named, err := s.noteEvents(value, present.Index())
			if named {
				select {
				case changes <- nil:
				default: // a signal is already pending
				}
			}
			return err
		})
		first.Do(func() { began <- false })
		select {
		case changes <- err:
		case <-ctx.Done():
		}
	})()
	late := time.NewTimer(cmp.Or(s.subscribeTimeout, subscribeLimit))
	defer late.Stop()
	select {
	case ok := <-began:
		if ok {
			return changes
		}
	case <-late.C:
	}
	cancel()
	return nil
}

// noteEvents records the services that a batch of events names. It skips replayed events up to the index since.
func (s *services) noteEvents(value json.RawMessage, since uint64) (named bool, err error) {
	var part struct {
		Index  uint64
		Events []struct {
			Payload struct {
				Service struct{ ServiceName string }
			}
		}
	}
	if err = json.Unmarshal(value, &part); err != nil || part.Index <= since {
		return false, err
	}
	for _, e := range part.Events {
		s.changed.add(e.Payload.Service.ServiceName)
	}
	return len(part.Events) > 0, nil
}
