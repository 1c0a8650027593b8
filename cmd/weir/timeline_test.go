package main

import (
	"context"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
)

func TestParseAge(t *testing.T) {
	now := time.Date(2020, 1, 3, 9, 0, 0, 0, time.FixedZone("", 3600))
	for text, hours := range map[string]time.Duration{
		"12h": 12, "2d": 48, "03:00": 6, "22:00:00": 11, "2020-01-02": 33, "2020-01-03 08:00": 1, "2020-01-03T06:00:00Z": 2,
		"12": 0, "-1h": 0, "2021-01-01": 0, "yesterday": 0,
	} {
		if got, err := parseAge("--since", text, now); got != hours*time.Hour || (err != nil) != (hours == 0) {
			t.Errorf("%s: got %v, %v", text, got, err)
		}
	}
}

func TestTimeline(t *testing.T) {
	at := time.Date(2020, 1, 3, 3, 12, 7, 0, time.Local)
	timeline := func(_ context.Context, f admin.HistoryFilter) admin.Timeline {
		if f.MaxAge != 12*time.Hour {
			t.Errorf("got the filter %+v", f)
		}
		return admin.Timeline{
			Events: []admin.TimelineEvent{
				{Event: admin.Event{Time: at, Service: "db", Backend: "a", Text: "down\x1b"}, Nodes: []string{"lb1", "lb2"}},
				{Event: admin.Event{Time: at, Text: "taken", Impact: "1s"}, Nodes: []string{"lb2"}},
			},
			Nodes: []admin.TimelineNode{{Node: "lb1"}, {Node: "lb2", ClockOffsetSeconds: -3}, {Node: "lb3", Error: "was stopped"}},
		}
	}
	endpoint := httptest.NewServer(admin.New(admin.Options{Live: admin.Live{Timeline: timeline}}).Handler())
	defer endpoint.Close()
	code, stdout, stderr := weir("events", "--since", "12h", "--all-nodes", "--admin", endpoint.Listener.Addr().String())
	want := "2020-01-03 03:12:07  lb2      taken\n" + strings.Repeat(" ", 30) + "1s\n" +
		"2020-01-03 03:12:07  lb1,lb2  db, a: down\ufffd\n" +
		"note: the clock of lb2 is 3s behind the clock of lb1\nnote: lb3 was stopped\n"
	if code != exitOK || stdout+stderr != want {
		t.Errorf("exit code %d:\n%s%s", code, stdout, stderr)
	}
}

func TestEventsUntil(t *testing.T) {
	late := admin.Event{Time: time.Now(), Text: "late"}
	early := admin.Event{Time: late.Time.Add(-2 * time.Hour), Text: "early"}
	endpoint := httptest.NewServer(admin.New(admin.Options{Live: admin.Live{
		Events: func() []admin.Event { return []admin.Event{late, early} },
		Timeline: func(context.Context, admin.HistoryFilter) admin.Timeline {
			return admin.Timeline{Events: []admin.TimelineEvent{{Event: late}, {Event: early}}}
		},
	}}).Handler())
	defer endpoint.Close()
	for flag, want := range map[string]int{"--since=3h": exitOK, "--all-nodes": exitOK, "--since=1m": exitUsage, "-f": exitUsage} {
		code, stdout, stderr := weir("events", "--until", "1h", flag, "--admin", endpoint.Listener.Addr().String())
		if code != want || strings.Contains(stdout, "late") || strings.Contains(stdout, "early") != (want == exitOK) {
			t.Errorf("%s: exit code %d, want %d:\n%s%s", flag, code, want, stdout, stderr)
		}
	}
}

func TestFollowDoesNotRepeatStoredEvents(t *testing.T) {
	event := func(id uint64, second int64) admin.Event { return admin.Event{ID: id, Time: time.Unix(second, 0)} }
	var list atomic.Value
	events := func() []admin.Event { return append([]admin.Event(nil), list.Load().([]admin.Event)...) }
	endpoint := httptest.NewServer(admin.New(admin.Options{Live: admin.Live{Events: events}}).Handler())
	defer endpoint.Close()
	client, err := admin.NewClient(endpoint.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	feed := eventFeed{client: client, seen: make(map[eventKey]bool)}
	for i, tt := range []struct {
		list  []admin.Event
		fresh int
	}{
		{[]admin.Event{event(2, 2), event(1, 1)}, 2},
		{[]admin.Event{event(1, 4), event(0, 3), event(0, 2), event(0, 1)}, 2},
		{[]admin.Event{event(2, 5), event(1, 4), event(0, 3), event(0, 2), event(0, 1)}, 1},
	} {
		list.Store(tt.list)
		if fresh, err := feed.next(t.Context()); len(fresh) != tt.fresh || err != nil {
			t.Errorf("poll %d: got %+v, %v", i, fresh, err)
		}
	}
}

func TestParseWindow(t *testing.T) {
	now := time.Date(2020, 1, 3, 1, 32, 0, 0, time.UTC)
	for _, tt := range []struct {
		since, until string
		minAge       time.Duration
		fails        bool
	}{
		{"01:31", "01:33", 0, false},
		{"23:00", "02:00", 0, false},
		{"22:00", "23:32", 2 * time.Hour, false},
		{"01:31", "01:30", 0, true},
		{"01:31", "2020-01-02 01:33", 0, true},
	} {
		if _, got, err := parseWindow(tt.since, tt.until, now); got != tt.minAge || (err != nil) != tt.fails {
			t.Errorf("%+v: got %v, %v", tt, got, err)
		}
	}
}

func TestStatusOfAStandbyNamesTheOwner(t *testing.T) {
	for owner, want := range map[int]bool{0: false, 1: true} {
		members := []admin.Member{{Name: "lb1", Self: true}, {Name: "lb2"}}
		members[owner].Addresses = []admin.VirtualAddress{{Address: "192.0.2.10"}}
		address := serveOptions(t, admin.Options{Weir: fixedState{admin.State{Cluster: &admin.Cluster{Members: members}}}})
		_, stdout, stderr := weir("status", "--admin", address)
		if strings.Contains(stdout, "--all-nodes to include the clients of") != want || stderr != "" {
			t.Errorf("the owner is %s, but got %q and %q", members[owner].Name, stdout, stderr)
		}
	}
}

func TestErrorsOfAClientOnAStandby(t *testing.T) {
	members := []admin.Member{{Name: "lb1", Self: true}, {Name: "lb2", Addresses: []admin.VirtualAddress{{Address: "192.0.2.10"}}}}
	address := serveOptions(t, admin.Options{
		Weir: fixedState{admin.State{Cluster: &admin.Cluster{Members: members}}},
		Live: admin.Live{Failures: func() []admin.Failure {
			return []admin.Failure{{ID: 2, Client: "192.0.2.1:5", Count: 3}, {ID: 1, Client: "192.0.2.2:5", Count: 1}}
		}},
	})
	for _, tt := range []struct{ client, want, unwanted string }{
		{"192.0.2.1", "+2", "192.0.2.2"},
		{"192.0.2.2", "counted 2 other failures", "lb2"},
		{"10.0.0.0/8", "add --all-nodes to include the clients of lb2", "192.0.2."},
		{"app", "neither an address nor a network", "TIME"},
	} {
		_, stdout, stderr := weir("errors", "--client", tt.client, "--admin", address)
		if got := stdout + stderr; !strings.Contains(got, tt.want) || strings.Contains(got, tt.unwanted) {
			t.Errorf("%+v: got %s", tt, got)
		}
	}
}
