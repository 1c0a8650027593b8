package server

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/weirlb/weir/admin"
)

// dockerDaemon answers as Docker does. Its containers use the network of the host.
type dockerDaemon struct {
	socket string
	stop   func()

	mu         sync.Mutex
	containers []map[string]any
	changed    chan struct{} // closed at the next change
}

func startDocker(t testing.TB) *dockerDaemon {
	t.Helper()
	d := &dockerDaemon{socket: filepath.Join(t.TempDir(), "socket"), containers: []map[string]any{}, changed: make(chan struct{})}
	ln, err := net.Listen("unix", d.socket)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: d}
	go func() { _ = server.Serve(ln) }()
	d.stop = func() { _ = server.Close() }
	t.Cleanup(d.stop)
	return d
}

func (d *dockerDaemon) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if r.URL.Path != "/events" {
		_ = json.NewEncoder(w).Encode(d.containers)
		return
	}
	_ = http.NewResponseController(w).Flush()
	for r.Context().Err() == nil {
		changed := d.changed
		d.mu.Unlock()
		select {
		case <-changed:
			fmt.Fprintln(w, `{"Type":"container"}`)
			_ = http.NewResponseController(w).Flush()
		case <-r.Context().Done():
		}
		d.mu.Lock()
	}
}

// set replaces the containers. Each is an address and the labels of its router a, separated by spaces.
func (d *dockerDaemon) set(containers ...string) {
	all := []map[string]any{}
	for i, text := range containers {
		addr, labels, _ := strings.Cut(text, " ")
		_, port, _ := strings.Cut(addr, ":")
		m := map[string]string{"traefik.http.services.a.loadbalancer.server.port": port}
		for label := range strings.FieldsSeq(labels) {
			name, value, _ := strings.Cut(label, "=")
			m["traefik.http.routers.a."+name] = value
		}
		id := fmt.Sprint("c", i)
		all = append(all, map[string]any{"Id": id, "Names": []string{"/" + id}, "State": "running", "Labels": m, "HostConfig": map[string]string{"NetworkMode": "host"}})
	}
	d.change(func() { d.containers = all })
}

// change changes the containers and tells of it.
func (d *dockerDaemon) change(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
	close(d.changed)
	d.changed = make(chan struct{})
}

// config returns the configuration of a weir that reads this daemon, without delay between reloads.
func (d *dockerDaemon) config() string {
	return "providers: { providersThrottleDuration: 0s, docker: { endpoint: \"unix://" + d.socket + "\" } }\n"
}

// get returns the answer to a request, or its status if that is an error.
func (r *running) get(path string) string {
	resp, err := httpClient.Get("http://" + r.addr("web") + path)
	if err != nil {
		r.t.Error(err)
		return ""
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	if resp.StatusCode >= 400 {
		return strconv.Itoa(resp.StatusCode)
	}
	return string(body)
}

// status returns what is shown of sources whose name begins so.
func (r *running) sourceStatus(source string) (all []admin.Source) {
	for _, s := range r.State().Sources {
		if strings.HasPrefix(s.Source, source) {
			all = append(all, s)
		}
	}
	return all
}

func TestDockerProvider(t *testing.T) {
	t.Parallel()
	file, a, b := serveHTTP(t, "file"), serveHTTP(t, "a"), serveHTTP(t, "b")
	docker := startDocker(t)
	docker.set(a.addr + " rule=PathPrefix(`/a`)")
	provider := docker.config()
	r := start(t, provider+httpConfig("", "", file.addr))
	get := r.get
	if got := get("/a"); got != "a" {
		t.Errorf("the first request gets %q: weir is ready before it has asked Docker", got)
	}

	docker.set(b.addr + " rule=PathPrefix(`/a`)")
	r.eventually(func() bool { return get("/a") == "b" }, "the new container is served")

	r.mustReload(provider + httpConfig("", "", a.addr))
	if got := get("/a") + " " + get("/"); got != "b a" {
		t.Errorf("after a reload of the files: %q", got)
	}

	// A reload of the files and another container at once: both count.
	docker.set(a.addr + " rule=PathPrefix(`/a`)")
	r.mustReload(provider + httpConfig("", "", b.addr))
	r.eventually(func() bool { return get("/a")+" "+get("/") == "a b" }, "both changes are in force")

	docker.set(a.addr + " rule=PathPrefix(`/a`) middlewares=none")
	r.eventually(func() bool { return get("/a") == "503" && len(r.sourceStatus("container")) == 1 }, "requests for a router with a missing middleware reach no other one")
	docker.set(a.addr+" rule=Pth(`/a`)", a.addr+" rule=PathPrefix(`/a`)")
	r.eventually(func() bool { return get("/a") == "a" }, "of two definitions, the one that works is used")
	if all := r.sourceStatus("docker"); len(all) != 1 || all[0].Outcome != "ok" || all[0].Answered.IsZero() {
		t.Errorf("shown of Docker: %+v", all)
	}

	docker.set(a.addr + " rule=PathPrefix(`/a`)")
	r.eventually(func() bool { return get("/a") == "a" && len(r.sourceStatus("container")) == 0 }, "the corrected container is served")
	docker.stop()
	failures := func() uint64 { return r.sourceStatus("docker")[0].Attempts["failed"] }
	r.eventually(func() bool { return failures() > 0 }, "Docker is away")
	generation := r.State().Generation // that of the last answer, which has been used by now
	r.eventually(func() bool { return failures() > 1 }, "Docker is still away")
	if got := get("/a"); got != "a" || r.State().Generation != generation {
		t.Errorf("without Docker: %q in generation %d, want that of generation %d", got, r.State().Generation, generation)
	}

	r.mustReload(httpConfig("", "", file.addr))
	if got := get("/a"); got != "file" || len(r.sourceStatus("docker")) != 0 {
		t.Errorf("without the provider: %q, shown: %v", got, r.sourceStatus("docker"))
	}
}
