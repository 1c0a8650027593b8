package docker

import (
	"slices"
	"sync"
	"time"
)

// stopped is the containers that have just stopped. The daemon tells of that before its lists show it, and a container that has stopped must get no
// further request. The zero value is ready to use.
type stopped struct {
	mu    sync.Mutex
	since map[string]time.Time // by ID
}

// stoppedFor is how long that counts. After it, the lists are right, even if the event of a new start was lost.
const stoppedFor = 5 * time.Second

// note handles an event of a container.
func (s *stopped) note(id, action string) {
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

// without removes the stopped containers from a list, but for those whose routers stay.
func (s *stopped) without(list []container) []container {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, at := range s.since {
		if time.Since(at) > stoppedFor {
			delete(s.since, id)
		}
	}
	for i := range list {
		if _, gone := s.since[list[i].ID]; gone {
			list[i].State = "exited"
		}
	}
	return slices.DeleteFunc(list, func(c container) bool { return !c.counts() })
}
