package weirtest

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/moby/moby/api/types/common"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/events"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"
	"github.com/moby/moby/client/pkg/versions"
)

// DockerAPI is a stand-in for a Docker daemon. It encodes its responses with Docker's own Go types, and checks API versions as the daemon does.
type DockerAPI struct {
	Endpoint string // unix:///PATH

	t        testing.TB
	server   *http.Server
	listener net.Listener

	mu       sync.Mutex
	state    DockerState
	requests []string
	streams  map[*dockerStream]bool
}

// DockerState is what a DockerAPI serves.
type DockerState struct {
	MinVersion, MaxVersion string // initially from 1.44 to the newest version of the API

	Containers []container.Summary
	Details    map[string]container.InspectResponse // by container ID

	Manager  bool // the daemon manages a Swarm
	Services []swarm.Service
	Tasks    []swarm.Task
	Nodes    []swarm.Node
	Networks []network.Summary

	// Intercept, if set, sees every request first, as a socket proxy does. It reports whether it has responded.
	Intercept func(http.ResponseWriter, *http.Request) bool
}

// dockerStream is a subscription to events.
type dockerStream struct {
	filters client.Filters
	events  chan events.Message
}

// StartDockerAPI starts a stand-in without containers. It stops when the test ends.
func StartDockerAPI(t testing.TB) *DockerAPI {
	t.Helper()
	dir, err := os.MkdirTemp("", "docker") // t.TempDir may be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	d := &DockerAPI{
		Endpoint: "unix://" + filepath.Join(dir, "socket"), t: t,
		state: DockerState{MinVersion: "1.44", MaxVersion: client.MaxAPIVersion}, streams: make(map[*dockerStream]bool),
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	d.Start()
	t.Cleanup(d.Stop)
	return d
}

// Start listens again after Stop.
func (d *DockerAPI) Start() {
	d.t.Helper()
	ln, err := net.Listen("unix", strings.TrimPrefix(d.Endpoint, "unix://"))
	if err != nil {
		d.t.Fatal(err)
	}
	server := &http.Server{Handler: d}
	go func() { _ = server.Serve(ln) }()
	d.server, d.listener = server, ln
}

// Stop removes the socket and closes all connections.
func (d *DockerAPI) Stop() {
	_ = d.listener.Close() // Serve may not have started yet
	_ = d.server.Close()
}

// DockerContainer returns a running container without a health check that has the address ip on the network "bridge".
func DockerContainer(name, ip string, labels map[string]string) container.Summary {
	c := container.Summary{
		ID: fmt.Sprintf("%x", sha256.Sum256([]byte(name))), Names: []string{"/" + name}, Image: "app:1", Created: 1700000000, Labels: labels,
		State: container.StateRunning, Status: "Up 2 minutes", Health: &container.HealthSummary{Status: container.NoHealthcheck},
		NetworkSettings: &container.NetworkSettingsSummary{Networks: map[string]*network.EndpointSettings{"bridge": {IPAddress: netip.MustParseAddr(ip)}}},
	}
	c.HostConfig.NetworkMode = "bridge"
	return c
}

// AllowInspection adds the details of a container.
func (d *DockerAPI) AllowInspection(c container.Summary) {
	d.Update(func(s *DockerState) {
		if s.Details == nil {
			s.Details = make(map[string]container.InspectResponse)
		}
		s.Details[c.ID] = container.InspectResponse{
			ID: c.ID, Name: c.Names[0], State: &container.State{Running: true, Status: c.State}, Config: &container.Config{Labels: c.Labels},
			HostConfig: &container.HostConfig{NetworkMode: "bridge"}, NetworkSettings: &container.NetworkSettings{Networks: c.NetworkSettings.Networks},
		}
	})
}

// Update changes the state without an event.
func (d *DockerAPI) Update(change func(*DockerState)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	change(&d.state)
}

// Run adds containers and sends their start events.
func (d *DockerAPI) Run(containers ...container.Summary) {
	for _, c := range containers {
		d.Update(func(s *DockerState) { s.Containers = append(s.Containers, c) })
		d.Send(events.Message{Type: events.ContainerEventType, Action: events.ActionStart, Actor: events.Actor{ID: c.ID}})
	}
}

// AddSwarmService makes the daemon a manager, and adds a service with one running task at the address ip. It sends no event.
// Services that are added later are newer.
func (d *DockerAPI) AddSwarmService(name, ip string, labels map[string]string) {
	d.Update(func(s *DockerState) {
		service := swarm.Service{ID: name, Spec: swarm.ServiceSpec{Annotations: swarm.Annotations{Name: name, Labels: labels}}}
		service.CreatedAt = time.Unix(1700000000+int64(len(s.Services)), 0)
		task := swarm.Task{ID: name + "-1", ServiceID: name, DesiredState: swarm.TaskStateRunning, Status: swarm.TaskStatus{State: swarm.TaskStateRunning}}
		task.NetworksAttachments = []swarm.NetworkAttachment{{Addresses: []netip.Prefix{netip.PrefixFrom(netip.MustParseAddr(ip), 8)}}}
		task.NetworksAttachments[0].Network.Spec.Name = "proxy"
		s.Manager, s.Services, s.Tasks = true, append(s.Services, service), append(s.Tasks, task)
	})
}

// SendServiceUpdate sends the event for a changed Swarm service.
func (d *DockerAPI) SendServiceUpdate(id string) {
	d.Send(events.Message{Type: events.ServiceEventType, Action: events.ActionUpdate, Actor: events.Actor{ID: id}})
}

// Send sends an event to the subscriptions whose filters match it.
func (d *DockerAPI) Send(event events.Message) {
	d.mu.Lock()
	defer d.mu.Unlock()
	action, _, _ := strings.Cut(string(event.Action), ":")
	for s := range d.streams {
		if s.filters["type"][string(event.Type)] && s.filters["event"][action] {
			select {
			case s.events <- event:
			default:
				d.t.Error("too many unread Docker events")
			}
		}
	}
}

// Requests returns the path and the decoded filters of each request that has passed Intercept, such as `/v1.44/containers/json {"id":{"a":true}}`.
func (d *DockerAPI) Requests() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.requests)
}

var dockerPath = regexp.MustCompile(`(?s)^(?:/v([\d.]+))?(.*)`)

// ServeHTTP implements http.Handler, so that tests can also serve the API over TCP.
func (d *DockerAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	d.mu.Lock()
	intercept := d.state.Intercept
	d.mu.Unlock()
	if intercept != nil && intercept(w, r) {
		return
	}
	var filters client.Filters
	text := r.URL.Query().Get("filters")
	if text != "" {
		if err := json.Unmarshal([]byte(text), &filters); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
	}
	match := dockerPath.FindStringSubmatch(r.URL.Path)

	d.mu.Lock()
	d.requests = append(d.requests, strings.TrimSpace(r.URL.Path+" "+text))
	w.Header().Set("Api-Version", d.state.MaxVersion)
	status, value := d.state.respond(match[1], match[2], filters)
	body, err := json.Marshal(value)
	d.mu.Unlock()
	if err != nil {
		d.t.Errorf("encode the response to %s: %v", r.URL, err)
	}

	w.Header().Set("Content-Type", "application/json")
	if status == http.StatusOK && match[2] == "/events" {
		d.stream(w, r, filters)
		return
	}
	w.WriteHeader(status)
	_, _ = w.Write(body)
}

func (d *DockerAPI) stream(w http.ResponseWriter, r *http.Request, filters client.Filters) {
	s := &dockerStream{filters: filters, events: make(chan events.Message, 1024)}
	d.Update(func(*DockerState) { d.streams[s] = true })
	defer d.Update(func(*DockerState) { delete(d.streams, s) })
	for {
		_ = http.NewResponseController(w).Flush()
		select {
		case event := <-s.events:
			_ = json.NewEncoder(w).Encode(event)
		case <-r.Context().Done():
			return
		}
	}
}

// respond returns the status and the body of a response. An empty version means the newest one.
func (s *DockerState) respond(version, path string, filters client.Filters) (int, any) {
	fail := func(status int, format string, args ...any) (int, any) {
		return status, common.ErrorResponse{Message: fmt.Sprintf(format, args...)}
	}
	switch {
	case version == "":
		version = s.MaxVersion
	case versions.LessThan(version, s.MinVersion):
		return fail(http.StatusBadRequest, "client version %s is too old. Minimum supported API version is %s", version, s.MinVersion)
	case versions.GreaterThan(version, s.MaxVersion):
		return fail(http.StatusBadRequest, "client version %s is too new. Maximum supported API version is %s", version, s.MaxVersion)
	}
	switch path {
	case "/_ping", "/events":
		return http.StatusOK, "OK"
	case "/version":
		return http.StatusOK, map[string]string{"ApiVersion": s.MaxVersion}
	case "/containers/json":
		return http.StatusOK, s.containers(version, filters["id"])
	case "/networks":
		return http.StatusOK, append([]network.Summary{}, s.Networks...)
	case "/services", "/tasks", "/nodes":
		if !s.Manager {
			return fail(http.StatusServiceUnavailable, "This node is not a swarm manager.")
		}
		return http.StatusOK, map[string]any{
			"/services": append([]swarm.Service{}, s.Services...),
			"/tasks":    append([]swarm.Task{}, s.Tasks...),
			"/nodes":    append([]swarm.Node{}, s.Nodes...),
		}[path]
	}
	if details, ok := s.Details[strings.TrimSuffix(strings.TrimPrefix(path, "/containers/"), "/json")]; ok {
		return http.StatusOK, details
	}
	return fail(http.StatusNotFound, "page not found")
}

// containers lists the containers with the given IDs, or all if there are none.
func (s *DockerState) containers(version string, ids map[string]bool) []container.Summary {
	list := []container.Summary{}
	for _, c := range s.Containers {
		if versions.LessThan(version, "1.52") {
			c.Health = nil
		}
		if len(ids) == 0 || ids[c.ID] {
			list = append(list, c)
		}
	}
	return list
}
