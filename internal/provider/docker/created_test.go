package docker

import (
	"strings"
	"testing"
	"time"

	mobycontainer "github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/events"
)

func TestCreationTimesWithinOneSecond(t *testing.T) {
	t.Parallel()
	d := startDaemon(t, "a", "b", "hidden", "later", "unlabeled")
	second := time.Unix(1700000000, 0)
	after := map[string]time.Duration{"a": 900 * time.Millisecond, "b": 100 * time.Millisecond, "later": time.Second}
	d.Update(func(s *state) {
		for i := range 4 {
			s.Containers[i].Labels = map[string]string{"traefik.enable": "true"}
		}
		s.Containers[3].Created++
		s.Details = make(map[string]mobycontainer.InspectResponse)
		for _, name := range []string{"a", "b"} {
			created := second.Add(after[name]).UTC().Format(time.RFC3339Nano)
			s.Details[idOf(name)] = mobycontainer.InspectResponse{Created: created}
		}
	})
	r := watch(t, Options{Endpoint: d.Endpoint})
	const names = "container a, container b, container hidden, container later, container unlabeled"
	r.expect(t, names)
	add(d, "z")
	d.Send(events.Message{Type: events.ContainerEventType, Action: events.ActionStart}) // causes a full list
	for _, o := range r.expect(t, names+", container z").objects {
		if want := second.Add(after[o.Base]); !o.Created.Equal(want) {
			t.Errorf("%s was created at %s, want %s", o.Name, o.Created, want)
		}
	}
	requests := strings.Join(d.Requests(), "\n")
	for name, want := range map[string]int{"a": 1, "b": 1, "hidden": 1, "later": 0, "unlabeled": 0} {
		if got := strings.Count(requests, idOf(name)+"/json"); got != want {
			t.Errorf("container %s was inspected %d times, want %d", name, got, want)
		}
	}
}
