package admin

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// TestAddCounters adds a state to itself: counters double, gauges and settings stay.
func TestAddCounters(t *testing.T) {
	got, old := busyHTTP(), busyHTTP()
	got.AddCounters(&old)
	entrypoint, want := got.Entrypoints[0], old.Entrypoints[0]
	want.Connections, want.BytesIn, want.BytesOut, want.AcceptErrors = 200, 4096, 6<<20, 2
	want.Rejected = map[string]uint64{"no-route": 2, "sniff-timeout": 4}
	if diff := cmp.Diff(want, entrypoint); diff != "" {
		t.Errorf("entrypoint (-want +got):\n%s", diff)
	}
	web, before := got.Entrypoints[1].HTTP, old.Entrypoints[1].HTTP
	if web.Requests["2xx"] != 2*before.Requests["2xx"] || web.Duration.Counts[0] != 2*before.Duration.Counts[0] || web.Duration.Sum != 2*before.Duration.Sum {
		t.Errorf("HTTP: %+v after adding %+v", web, before)
	}
	if !cmp.Equal(web.Duration.Bounds, before.Duration.Bounds) {
		t.Errorf("the buckets changed to %v", web.Duration.Bounds)
	}
	if got.Ended["done"] != 2*old.Ended["done"] || got.AccessLog.Written != 2*old.AccessLog.Written || got.Spans.Exported != 2*old.Spans.Exported {
		t.Errorf("process: %v, %+v, %+v", got.Ended, got.AccessLog, got.Spans)
	}
	if got.Generation != old.Generation || got.Connections != old.Connections {
		t.Error("gauges of the process were added")
	}
	if b, was := got.Backends[0], old.Backends[0]; b.Connections != 2*was.Connections || b.Active != was.Active || b.Weight != was.Weight || b.ConnectSeconds != was.ConnectSeconds {
		t.Errorf("backend: %+v after adding %+v", b, was)
	}
}

// TestAddCountersOfOthers adds what s does not have, and what another version counts otherwise.
func TestAddCountersOfOthers(t *testing.T) {
	got, want, old := busyHTTP(), busyHTTP(), busyHTTP()
	for i := range old.Entrypoints {
		old.Entrypoints[i].Name += " removed"
	}
	old.Routers, old.Services, old.Backends = nil, nil, nil
	old.Ended, old.AccessLog, old.Spans = nil, AccessLog{}, Spans{}
	got.AddCounters(&old)
	got.AddCounters(&State{})
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	h := Histogram{Bounds: []float64{1}, Counts: []uint64{1, 2}, Sum: 3}
	h.add(Histogram{Bounds: []float64{2}, Counts: []uint64{1, 2}, Sum: 3})
	if h.Sum != 3 || h.Counts[0] != 1 {
		t.Errorf("a histogram with other buckets was added: %+v", h)
	}
}

func TestOldProcessesInStatus(t *testing.T) {
	s := busy()
	s.OldProcesses = []OldProcess{{PID: 7, Version: "1.2.2", Started: s.Now.Add(-2 * time.Hour), Connections: 3}}
	rows := oldProcessRows(s.status())
	if len(rows) != 1 || rows[0][1] != "PID 7, version 1.2.2, started 2h0m0s ago, 3 connections left" {
		t.Errorf("rows %q", rows)
	}
}
