package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/server/internal/providers"
)

func TestContainersComeAndGoWithoutReload(t *testing.T) {
	t.Parallel()
	a, b, docker := serveHTTP(t, "a"), serveHTTP(t, "b"), startDocker(t)
	const rule = " rule=PathPrefix(`/`)"
	docker.set(a.addr + rule)
	r := start(t, docker.config()+"entryPoints: { web: { address: \"127.0.0.1:0\" } }\n")
	generation := r.State().Generation
	steady := func(step string) {
		t.Helper()
		if now := r.State().Generation; now != generation {
			t.Errorf("%s: generation %d, want %d", step, now, generation)
		}
	}
	docker.set(a.addr+rule, b.addr+rule)
	r.eventually(func() bool { _, ok := r.lookup(b.addr); return ok }, "the second container is found")
	if s := r.backend(b.addr); !slices.Equal(s.Sources, []string{"docker"}) || s.SlowStartUntil.IsZero() {
		t.Errorf("the new server: %+v; want one that starts slowly", s)
	}
	steady("a second container")

	docker.set(b.addr + rule)
	r.eventually(func() bool { _, ok := r.lookup(a.addr); return !ok }, "the first container is gone")
	if got := r.get("/"); got != "b" {
		t.Errorf("got %q", got)
	}
	steady("one container less")

	docker.change(func() { docker.containers[0]["Status"] = "Up 1 second (unhealthy)" })
	r.eventually(func() bool { return r.get("/") == "503" }, "without a healthy container, the service answers 503")
	docker.change(func() { docker.containers[0]["Status"] = "Up 2 seconds (healthy)" })
	r.eventually(func() bool { return r.get("/") == "b" }, "the container is healthy again")
	steady("health")

	docker.set(b.addr + " rule=PathPrefix(`/b`)")
	r.eventually(func() bool { return r.get("/") == "404" }, "another rule is in force")
	r.eventually(func() bool { return r.State().Generation != generation }, "that needed a reload")
}

func TestThrottle(t *testing.T) {
	t.Parallel()
	a, b, docker := serveHTTP(t, "a"), serveHTTP(t, "b"), startDocker(t)
	docker.set(a.addr + " rule=PathPrefix(`/0`)")
	r := start(t, strings.Replace(docker.config(), ": 0s", ": 1h", 1)+"entryPoints: { web: { address: \"127.0.0.1:0\" } }\n")
	for i := range providers.ReloadBurst {
		path := fmt.Sprint("/", i+1)
		docker.set(a.addr + " rule=PathPrefix(`" + path + "`)")
		r.eventually(func() bool { return r.get(path) == "a" }, "the first changes are in force at once")
	}
	docker.set(b.addr + " rule=PathPrefix(`/late`)")
	r.eventually(func() bool { return r.get(fmt.Sprint("/", providers.ReloadBurst)) == "b" }, "other servers do not wait")
	if got := r.get("/late"); got != "404" {
		t.Errorf("got %q: the change of a rule does not wait", got)
	}
	// A reload of the files takes everything along.
	r.mustReload(r.text + "log: { level: DEBUG }\n")
	if got := r.get("/late"); got != "b" {
		t.Errorf("got %q after a reload of the files", got)
	}
}
