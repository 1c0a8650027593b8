package docker

import (
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/moby/moby/api/types/events"
	mobynetwork "github.com/moby/moby/api/types/network"
	mobyswarm "github.com/moby/moby/api/types/swarm"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const runningTask = `service web \(task t1\)`

// newTask returns a task in the given networks. Its container is named after its service.
func newTask(id, service string, state mobyswarm.TaskState, networks ...string) mobyswarm.Task {
	task := mobyswarm.Task{ID: id, ServiceID: service, NodeID: "n1", DesiredState: mobyswarm.TaskStateRunning}
	task.Status = mobyswarm.TaskStatus{State: state, ContainerStatus: &mobyswarm.ContainerStatus{ContainerID: idOf(service)}}
	for i, name := range networks {
		a := mobyswarm.NetworkAttachment{Addresses: []netip.Prefix{netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 0, byte(i), 2}), 24)}}
		a.Network.Spec.Name = name
		task.NetworksAttachments = append(task.NetworksAttachments, a)
	}
	return task
}

// startManager starts a manager with the service web, whose only task is in the networks backend and proxy.
func startManager(t *testing.T, taskState mobyswarm.TaskState) *weirtest.DockerAPI {
	d := startDaemon(t)
	d.Update(func(s *state) {
		s.Manager = true
		s.Services = []mobyswarm.Service{{ID: "web", Spec: mobyswarm.ServiceSpec{Annotations: mobyswarm.Annotations{Name: "web"}}}}
		s.Tasks = []mobyswarm.Task{newTask("t1", "web", taskState, "backend", "proxy")}
		s.Nodes = []mobyswarm.Node{{ID: "n1", Status: mobyswarm.NodeStatus{Addr: "192.0.2.1"}}}
		s.Networks = []mobynetwork.Summary{{Network: mobynetwork.Network{ID: "p", Name: "proxy"}}}
	})
	return d
}

// A task that is starting when weir starts causes no further event: the event of its container precedes the change of the task.
func TestSwarmTaskThatIsStarting(t *testing.T) {
	t.Parallel()
	d := startManager(t, mobyswarm.TaskStateStarting)
	r := followSwarm(t, Options{Endpoint: d.Endpoint})
	r.expect(t, `service web \(\)`)
	d.Update(func(s *state) { s.Tasks[0].Status.State = mobyswarm.TaskStateRunning })
	r.await(t, "service web (task t1)")
}

func TestFollowSwarm(t *testing.T) {
	t.Parallel()
	d := startManager(t, mobyswarm.TaskStatePending)
	d.Update(func(s *state) { s.Manager = false })
	r := followSwarm(t, Options{Endpoint: d.Endpoint})
	r.expect(t, "error: the node is not a manager.*")
	d.Update(func(s *state) { s.Manager = true })
	r.await(t, "service web ()")

	// The task starts some time after the event.
	d.Send(events.Message{Type: events.ServiceEventType, Action: events.ActionUpdate})
	r.expect(t, `service web \(\)`)
	d.Update(func(s *state) { s.Tasks[0].Status.State = mobyswarm.TaskStateRunning })
	r.await(t, "service web (task t1)")

	override(d, "/services", respond(http.StatusOK, "null"))
	d.Send(events.Message{Type: events.ServiceEventType, Action: events.ActionUpdate})
	r.until(t, func(r result) bool { return r.err != nil })
	endOverride(d)
	r.await(t, "service web (task t1)")
}

func TestSwarmPrefersOwnNetwork(t *testing.T) {
	t.Parallel()
	for name, setup := range map[string]func(*weirtest.DockerAPI){
		"container": func(d *weirtest.DockerAPI) {
			c := weirtest.DockerContainer("weir", "10.0.1.9", nil)
			c.NetworkSettings.Networks["proxy"] = c.NetworkSettings.Networks["bridge"]
			d.Run(c)
		},
		"task, and containers are not listed": func(d *weirtest.DockerAPI) {
			d.Update(func(s *state) { s.Tasks = append(s.Tasks, newTask("t2", "weir", mobyswarm.TaskStateRunning, "proxy")) })
			allowOnly(d, `/v1\.\d+/(events|services|tasks|nodes|networks)`)
		},
	} {
		d := startManager(t, mobyswarm.TaskStateRunning)
		setup(d)
		r := followSwarm(t, Options{Endpoint: d.Endpoint, identity: &identity{ids: []string{idOf("weir")}}})
		if got := r.expect(t, runningTask).objects[0].Networks[0]; got.Name != "proxy" || got.Addr.String() != "10.0.1.2" {
			t.Errorf("%s: got %+v, want 10.0.1.2 on proxy", name, got)
		}
	}
}

func TestSwarmDecoding(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ path, body, want string }{
		{"/containers/json", `{}`, "error: cannot decode .*/containers/json.*"},
		{"/containers/json", `[{"Id": "1", "Names": ["/bad"], "Ports": 1}]`, runningTask + `, container bad \(fault\)`},
		{"/services", `[{"ID": "web", "Spec": {"Name": "web", "Labels": 1}}]`, `service web \(fault\)`},
		{"/tasks", `[{"ID": "t1", "Status": 1}]`, `service web \(\), task t1 \(fault\)`},
		{"/nodes", `[{"ID": "n1", "Status": 1}]`, runningTask + `, node n1 \(fault\)`},
		{"/networks", `[{"Id": "p", "Name": "proxy", "Ingress": 1}]`, runningTask + `, network proxy \(fault\)`},
		// Docker 26 sends this gateway, which Docker's current types reject.
		{"/networks", `[{"Id": "p", "Name": "proxy", "IPAM": {"Config": [{"Gateway": "fd00::1/64"}]}}]`, runningTask},
	} {
		d := startManager(t, mobyswarm.TaskStateRunning)
		override(d, tt.path, respond(http.StatusOK, tt.body))
		followSwarm(t, Options{Endpoint: d.Endpoint}).expect(t, tt.want)
	}
}

func TestSwarmListsChangedServices(t *testing.T) {
	t.Parallel()
	d := startManager(t, mobyswarm.TaskStatePending)
	d.AddSwarmService("db", "10.0.0.3", nil)
	c, err := connect(t.Context(), Options{Endpoint: d.Endpoint, identity: new(identity)})
	if err != nil {
		t.Fatal(err)
	}
	s := &swarm{client: c, every: time.Hour}
	defer s.Close()
	expect := func(event, want string, wantFull bool) {
		t.Helper()
		s.changed.add(event, time.Now())
		before := len(d.Requests())
		all, err := s.List(t.Context())
		var got []string
		for _, o := range all {
			got = append(got, strings.TrimPrefix(o.Name, "service "))
		}
		requests := strings.Join(d.Requests()[before:], "\n")
		if err != nil || strings.Join(got, ", ") != want || strings.Contains(requests, "/containers") != wantFull {
			t.Fatalf("got %q, %v; want %s. Requests:\n%s", got, err, want, requests)
		}
	}
	expect("web", "db (task db-1), web", true)
	d.Update(func(s *state) { s.Tasks[0].Status.State, s.Tasks[1].ID = mobyswarm.TaskStateRunning, "db-2" })
	expect("web", "db (task db-1), web (task t1)", false)
	s.listed = s.listed.Add(-s.every)
	expect("web", "db (task db-2), web (task t1)", true)
	d.Update(func(s *state) { s.Services = s.Services[1:] })
	expect("web", "db (task db-2)", true)
	d.AddSwarmService("new", "10.0.0.4", nil)
	expect("new", "db (task db-2), new (task new-1)", false)
	expect("", "db (task db-2), new (task new-1)", true)
}
