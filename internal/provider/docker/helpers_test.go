package docker

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/moby/moby/api/types/events"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestMain(m *testing.M) {
	for _, name := range []string{"DOCKER_HOST", "DOCKER_API_VERSION", "DOCKER_CERT_PATH", "DOCKER_TLS_VERIFY", "DOCKER_CONFIG"} {
		os.Unsetenv(name)
	}
	m.Run()
}

type state = weirtest.DockerState

// result is one call of emit.
type result struct {
	objects []provider.Object
	err     error
}

// String lists the objects, such as "container a, container b (it is paused)", or returns the error.
func (r result) String() string {
	if r.err != nil {
		return "error: " + r.err.Error()
	}
	var parts []string
	for _, o := range r.objects {
		switch {
		case o.Fault != "":
			o.Name += " (fault)"
		case !o.Ready:
			o.Name += " (" + o.Waiting + ")"
		}
		parts = append(parts, o.Name)
	}
	return strings.Join(parts, ", ")
}

// results receives what a watcher emits.
type results <-chan result

func start(t *testing.T, o Options, run func(context.Context, Options, func([]provider.Object, error))) results {
	if o.identity == nil {
		o.identity = new(identity)
	}
	ctx, cancel := context.WithCancel(t.Context())
	out, ended := make(chan result), make(chan struct{})
	go func() {
		defer close(ended)
		run(ctx, o, func(all []provider.Object, err error) {
			select {
			case out <- result{all, err}:
			case <-ctx.Done():
			}
		})
	}()
	t.Cleanup(func() { cancel(); <-ended })
	return out
}

func watch(t *testing.T, o Options) results { return start(t, o, Watch) }

// followSwarm polls so rarely that only changes cause another result.
func followSwarm(t *testing.T, o Options) results {
	return start(t, o, func(ctx context.Context, o Options, emit func([]provider.Object, error)) {
		FollowSwarm(ctx, o, time.Hour, emit)
	})
}

// until returns the next result that ok accepts. It gives up before Watch's periodic full list could hide a missed event.
func (r results) until(t *testing.T, ok func(result) bool) result {
	t.Helper()
	var last result
	for late := time.After(resyncInterval - 5*time.Second); ; {
		select {
		case last = <-r:
			if ok(last) {
				return last
			}
		case <-late:
			t.Fatalf("the expected result did not arrive; the last one was %q", last)
		}
	}
}

func (r results) next(t *testing.T) result {
	t.Helper()
	return r.until(t, func(result) bool { return true })
}

// await skips results until one reads want.
func (r results) await(t *testing.T, want string) result {
	t.Helper()
	return r.until(t, func(got result) bool { return got.String() == want })
}

// expect checks that the next result matches the regular expression want entirely.
func (r results) expect(t *testing.T, want string) result {
	t.Helper()
	got := r.next(t)
	if !regexp.MustCompile("^(?:" + want + ")$").MatchString(got.String()) {
		t.Fatalf("got %q, want %q", got, want)
	}
	return got
}

// startDaemon starts a stand-in with running containers of the given names.
func startDaemon(t *testing.T, names ...string) *weirtest.DockerAPI {
	d := weirtest.StartDockerAPI(t)
	for i, name := range names {
		d.Run(weirtest.DockerContainer(name, fmt.Sprint("172.17.0.", i+2), nil))
	}
	return d
}

func idOf(name string) string { return weirtest.DockerContainer(name, "::", nil).ID }

func containerEvent(action events.Action, name string) events.Message {
	return events.Message{Type: events.ContainerEventType, Action: action, Actor: events.Actor{ID: idOf(name)}}
}

// allowOnly makes the stand-in refuse the paths that do not match a regular expression, as a socket proxy does.
func allowOnly(d *weirtest.DockerAPI, paths string) {
	allowed := regexp.MustCompile("^(?:" + paths + ")$")
	d.Update(func(s *state) {
		s.Intercept = func(w http.ResponseWriter, r *http.Request) bool {
			if allowed.MatchString(r.URL.Path) {
				return false
			}
			http.Error(w, "Forbidden", http.StatusForbidden)
			return true
		}
	})
}

// override replaces the response to the paths that end in suffix. It ends any earlier override.
func override(d *weirtest.DockerAPI, suffix string, h http.HandlerFunc) {
	d.Update(func(s *state) {
		s.Intercept = func(w http.ResponseWriter, r *http.Request) bool {
			if !strings.HasSuffix(r.URL.Path, suffix) {
				return false
			}
			h(w, r)
			return true
		}
	})
}

func respond(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}
}

func endOverride(d *weirtest.DockerAPI) { d.Update(func(s *state) { s.Intercept = nil }) }
