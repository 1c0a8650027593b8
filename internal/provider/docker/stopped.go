package docker

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// stopped is the set of containers that have just stopped. They must get no more requests, but the daemon sends the event before its lists reflect it. The zero value is ready to use.
type stopped struct {
	mu    sync.Mutex
	since map[string]time.Time // by ID
}

// stoppedFor is how long an event overrides the lists. It expires in case the event of a restart is lost.
const stoppedFor = 5 * time.Second

func (s *stopped) record(id, action string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch action {
	case "start":
		delete(s.since, id)
	case "die":
		if s.since == nil {
			s.since = make(map[string]time.Time)
		}
		s.since[id] = time.Now()
	}
}

// without removes the stopped containers from a list, except those that keep their routers.
func (s *stopped) without(list []container) []container {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.since, func(_ string, at time.Time) bool { return time.Since(at) > stoppedFor })
	for i := range list {
		if _, gone := s.since[list[i].ID]; gone {
			list[i].State = "exited"
		}
	}
	return slices.DeleteFunc(list, func(c container) bool { return !c.routable() })
}
