package timeline

import (
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/parttest"
)

func TestReleasedEvents(t *testing.T) { parttest.EachReleaseSince(t, "ab1f96c7", testReleasedEvents) }

func testReleasedEvents(t *testing.T, r parttest.Release) {
	want := map[string][]admin.Event{"ab1f96c7": {
		{
			ID: 1, Time: r.Time(-11, 495804129), Kind: "start", Level: "info", Text: "weir 0.6.0 started",
		},
		{
			ID: 2, Time: r.Time(-11, 620505242), Kind: "standby", Level: "info", Service: "db", Protocol: "tcp",
			Backend: "10.0.1.2:6379", BackendName: "db2.example.com",
			Text: "server is on standby: its role is replica",
		},
		{
			ID: 3, Time: r.Time(-11, 852308851), Kind: "backend-up", Level: "info", Service: "db",
			Protocol: "tcp", Backend: "10.0.1.1:6379", BackendName: "db1.example.com",
			Text: "server is up: health checks pass on this node",
		},
		{
			ID: 4, Time: r.Time(-10, 621431926), Kind: "cluster", Level: "info", VirtualIP: "192.0.2.10",
			Owner: "lb-3", Text: "virtual IP 192.0.2.10 taken: it had no owner",
		},
		{
			ID: 5, Time: r.Time(-3, 213121272), Kind: "backend-up", Level: "info", Service: "db",
			Protocol: "tcp", Backend: "10.0.1.2:6379", BackendName: "db2.example.com",
			Text: "server is up: health checks pass on this node",
		},
		{
			ID: 6, Time: r.Time(-3, 229912437), Kind: "primary-changed", Level: "warning", Service: "db",
			Protocol: "tcp", Backend: "10.0.1.2:6379", BackendName: "db2.example.com", Impact: "0s without one",
			Text: "primary changed from 10.0.1.1:6379 (db1.example.com) to 10.0.1.2:6379 (db2.example.com): " +
				"the former lost its role",
		},
		{
			ID: 7, Time: r.Time(-3, 230019116), Kind: "backend-down", Level: "warning", Service: "db",
			Protocol: "tcp", Backend: "10.0.1.1:6379", BackendName: "db1.example.com",
			Text: "server is down: health checks fail on this node: is no longer the primary: " +
				"the last one elected is 10.0.1.2:6379",
		},
		{
			ID: 8, Time: r.Time(20, 548954130), Kind: "order", Level: "info", Service: "db", Protocol: "tcp",
			Backend: "10.0.1.1:6379", By: "alice", Text: "drain 10.0.1.1:6379 of service db",
		},
		{
			ID: 9, Time: r.Time(23, 947479579), Kind: "stop", Level: "info", Text: "stopping: terminated",
		},
		{
			ID: 10, Time: r.Time(23, 961837837), Kind: "cluster", Level: "info", VirtualIP: "192.0.2.10",
			Text: "virtual IP 192.0.2.10 is no longer on this node: this node is stopping",
		},
	}}[r.Name]
	f := &file{path: control.EventsFile, events: new(control.Events)}
	got, setAside, err := f.load()
	if err != nil || setAside != "" || !f.intact {
		t.Fatalf("got error %v, renamed to %q, intact = %t; want an intact file", err, setAside, f.intact)
	}
	parttest.CheckReleased(t, control.EventsFile, want, got)
	if n := len(f.events.List()); n != len(want) {
		t.Errorf("got %d events in the list, want %d", n, len(want))
	}
}
