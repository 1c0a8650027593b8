package server

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

// These tests are failures that users of other proxies have reported: bursts, missed events, restarts and stale state.

const webOnly = "entryPoints: { web: { address: \"127.0.0.1:0\" } }\n"

// answers returns how often Docker's answer has changed.
func (r *running) answers() uint64 { return r.sourceStatus("docker")[0].Attempts["ok"] }

// A container that ends soon after each start must neither flood the log nor disturb others.
func TestContainerThatRestartsAllTheTime(t *testing.T) {
	t.Parallel()
	a, b, docker := serveHTTP(t, "a"), serveHTTP(t, "b"), startDocker(t)
	docker.set(a.addr + " rule=PathPrefix(`/a`)")
	looping := map[string]any{"Id": "looping", "Names": []string{"/looping"}, "State": "running", "HostConfig": map[string]string{"NetworkMode": "host"}, "Labels": map[string]string{
		"traefik.http.routers.b.rule": "PathPrefix(`/b`)", "traefik.http.services.b.loadbalancer.server.port": b.addr[strings.LastIndexByte(b.addr, ':')+1:],
	}}
	others := docker.containers
	r := start(t, docker.config()+webOnly)
	began := time.Now()
	for i := range 10 {
		docker.change(func() { docker.containers = append(slices.Clone(others), looping) })
		r.eventually(func() bool { return r.get("/b") == "b" }, "the container is served while it runs")
		docker.change(func() { docker.containers = others })
		r.eventually(func() bool { return r.get("/b") == "404" }, "it is not served while it does not")
		if got := r.get("/a"); got != "a" {
			t.Fatalf("got %q of another container in round %d", got, i)
		}
	}
	lines := strings.Count(r.log.String(), "configuration reloaded")
	if allowed := 10 + int(time.Since(began)/(2*time.Second)); lines == 0 || lines > allowed {
		t.Errorf("%d log lines for 20 reloads, want 1 to %d", lines, allowed)
	}
}

// Events without a change, such as those of health checks, and another order of the same containers must not cause any work.
func TestEventsWithoutChange(t *testing.T) {
	a, b, docker := serveHTTP(t, "a"), serveHTTP(t, "b"), startDocker(t)
	docker.set(a.addr+" rule=PathPrefix(`/a`)", b.addr+" rule=PathPrefix(`/a`)")
	r := start(t, docker.config()+webOnly)
	generation, before := r.State().Generation, r.answers()
	for range 20 {
		docker.change(func() { slices.Reverse(docker.containers) })
	}
	docker.change(func() { docker.containers = docker.containers[:1] })
	r.eventually(func() bool { return len(r.State().Backends) == 1 }, "a change is noticed")
	if after := r.answers(); after != before+1 || r.State().Generation != generation {
		t.Errorf("%d changes and %d reloads, want 1 and none", after-before, r.State().Generation-generation)
	}
}

// An event that got lost is made up for by the next one, whatever that is about.
func TestLostEvent(t *testing.T) {
	a, b, docker := serveHTTP(t, "a"), serveHTTP(t, "b"), startDocker(t)
	docker.set(a.addr+" rule=PathPrefix(`/a`)", b.addr+" rule=PathPrefix(`/a`)")
	r := start(t, docker.config()+webOnly)
	docker.mu.Lock()
	docker.containers = docker.containers[1:] // without an event
	docker.mu.Unlock()
	docker.change(func() {})
	r.eventually(func() bool { _, ok := r.lookup(a.addr); return !ok }, "the container that has ended is gone")
}

// A container that is made anew has another ID and address. Nothing of the old one may stay.
func TestContainerMadeAnew(t *testing.T) {
	a, b, docker := serveHTTP(t, "a"), serveHTTP(t, "b"), startDocker(t)
	docker.set(a.addr + " rule=PathPrefix(`/a`)")
	r := start(t, docker.config()+webOnly)
	docker.set(b.addr + " rule=PathPrefix(`/a`)")
	docker.change(func() { docker.containers[0]["Id"] = "other" })
	r.eventually(func() bool { return r.get("/a") == "b" }, "the new container is served")
	for _, s := range r.State().Backends {
		if s.Address != b.addr && !s.Draining {
			t.Errorf("%s stays in use", s.Address)
		}
	}
}

// What a container refers to may be on another one, which the daemon names later.
func TestMiddlewareOfALaterContainer(t *testing.T) {
	a, docker := serveHTTP(t, "a"), startDocker(t)
	docker.set(a.addr+" rule=PathPrefix(`/x/a`) middlewares=strip", a.addr+" rule=PathPrefix(`/x/a`) middlewares=strip")
	docker.change(func() {
		docker.containers[1]["Labels"].(map[string]string)["traefik.http.middlewares.strip.stripprefix.prefixes"] = "/x"
	})
	r := start(t, docker.config()+webOnly)
	if got := r.get("/x/a"); got != "a" || strings.Contains(r.log.String(), "ignoring invalid object") {
		t.Errorf("got %q at the start", got)
	}
}

// Docker may start after weir. Then weir serves what it has, but is not ready until it has the containers.
func TestDockerStartsLater(t *testing.T) {
	file, a, docker := serveHTTP(t, "file"), serveHTTP(t, "a"), startDocker(t)
	docker.stop()
	docker.set(a.addr + " rule=PathPrefix(`/a`)")
	r := launch(t, docker.config()+httpConfig("", "", file.addr))
	r.eventually(func() bool { return slices.Contains(r.NotReady(), "provider docker: waiting for its first result") }, "weir waits for Docker")
	if got := r.get("/a"); got != "file" || r.sourceStatus("docker")[0].Outcome != "failed" {
		t.Errorf("got %q without Docker, shown as %+v", got, r.sourceStatus("docker"))
	}
	ln, err := net.Listen("unix", docker.socket)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: docker}
	go func() { _ = server.Serve(ln) }()
	t.Cleanup(func() { _ = server.Close() })
	r.eventually(func() bool { return len(r.NotReady()) == 0 }, "weir is ready when Docker has answered")
	if got := r.get("/a"); got != "a" {
		t.Errorf("got %q although weir is ready", got)
	}
}

// Many containers that start at once must not cost a reload each.
func TestManyContainersAtOnce(t *testing.T) {
	a, docker := serveHTTP(t, "a"), startDocker(t)
	const n = 100
	service := func(i int) map[string]any {
		return map[string]any{"Id": fmt.Sprint(i), "Names": []string{fmt.Sprintf("/s%d", i)}, "State": "running", "HostConfig": map[string]string{"NetworkMode": "host"}, "Labels": map[string]string{
			fmt.Sprintf("traefik.http.routers.s%d.rule", i):                      fmt.Sprintf("PathPrefix(`/s%d/`)", i),
			fmt.Sprintf("traefik.http.services.s%d.loadbalancer.server.port", i): a.addr[strings.LastIndexByte(a.addr, ':')+1:],
		}}
	}
	r := start(t, strings.Replace(docker.config(), ": 0s", ": 1s", 1)+httpConfig("", "", serveHTTP(t, "file").addr))
	generation, began := r.State().Generation, time.Now()
	for i := range n {
		docker.change(func() { docker.containers = append(slices.Clone(docker.containers), service(i)) })
	}
	r.eventually(func() bool { return r.get(fmt.Sprintf("/s%d/", n-1)) == "a" }, "the last container is served")
	if got, most := r.State().Generation-generation, 5+uint64(time.Since(began)/time.Second); got > most {
		t.Errorf("%d reloads for %d containers, want at most %d", got, n, most)
	}
}

// Before the first container starts and after the last one has ended, clients get an answer.
func TestNoRouterYet(t *testing.T) {
	t.Parallel()
	a, docker := serveHTTP(t, "a"), startDocker(t)
	r := start(t, docker.config()+webOnly)
	for range 2 {
		if got := r.get("/a"); got != "404" {
			t.Errorf("without a container: %q", got)
		}
		docker.set(a.addr + " rule=PathPrefix(`/a`)")
		r.eventually(func() bool { return r.get("/a") == "a" }, "the container is served")
		docker.set()
		r.eventually(func() bool { return r.get("/a") == "404" }, "the container is gone")
	}
}
