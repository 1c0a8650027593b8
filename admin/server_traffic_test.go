package admin

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// topOfSlowHour returns what Client.Top would return.
func topOfSlowHour() *TrafficReport {
	t := slowHour()
	t.Slowest, t.Clients = t.Backends[1:2], someClients()
	return t
}

// slowHour has services and backends in most states.
func slowHour() *TrafficReport {
	now := time.Date(2026, 12, 23, 16, 40, 0, 0, time.UTC)
	recent := func(requests, share, p99 float64) Recent {
		r := Rates{Seconds: 10, Connections: requests / 10, Requests: requests, Errors: requests * share, ErrorShare: share, BytesIn: 1e3, BytesOut: 5e6, P50: p99 / 10, P99: p99}
		return Recent{r, r, r}
	}
	return &TrafficReport{
		Traffic: Traffic{
			Time:        now,
			Total:       TotalTraffic{Active: 812, Max: 10_000, Recent: recent(900, 0.002, 0.08), History: []TrafficPoint{{Time: now}}},
			Entrypoints: []EntrypointTraffic{{Name: "web", Protocol: "tcp", Address: ":443", Active: 812, Recent: recent(900, 0.002, 0.08), History: []TrafficPoint{{Time: now}}}},
		},
		Services: []ServiceTraffic{
			{Service: "cache", Protocol: "tcp", State: "ok", Backends: 1, InUse: 1, Recent: recent(3, 0, 0.001)},
			{Service: "shop", Protocol: "http", State: "degraded", Reason: "1 of 3 backends are not usable", Since: now.Add(-time.Minute), Backends: 3, InUse: 2, Active: 40, Recent: recent(900, 0.002, 0.08)},
		},
		Backends: []BackendTraffic{
			{Service: "cache", Protocol: "tcp", Address: "10.0.0.1:6379", State: "up", Health: "up", Weight: 1, Recent: recent(3, 0, 0.001)},
			{Service: "shop", Protocol: "http", Address: "10.0.0.7:80", Name: "shop-7", State: "up", Health: "up", Weight: 1, Recent: recent(400, 0.001, 0.08)},
			{Service: "shop", Protocol: "http", Address: "10.0.0.8:80", State: "down", Reason: "health check: \x1b[2Jno", Since: now.Add(-time.Minute), Health: "down", Weight: 1},
			{Service: "shop", Protocol: "http", Address: "10.0.0.9:80", State: "failing", Reason: "8 % failed in the last minute", Since: now.Add(-time.Second), Health: "up", Weight: 1, Recent: recent(500, 0.08, 0.02)},
		},
	}
}

func TestRankedBackends(t *testing.T) {
	report := slowHour()
	s := New(Options{Weir: &fixed{}, Live: Live{Traffic: func() *TrafficReport { return report }}})
	for _, tt := range []struct{ query, want string }{
		{"", "10.0.0.8:80 10.0.0.9:80 10.0.0.7:80 10.0.0.1:6379"},
		{"?sort=latency", "10.0.0.7:80 10.0.0.9:80 10.0.0.1:6379 10.0.0.8:80"},
		{"?sort=rate&protocol=http", "10.0.0.9:80 10.0.0.7:80 10.0.0.8:80"},
		{"?sort=name&service=cache", "10.0.0.1:6379"},
		{"?state=down,failing", "10.0.0.8:80 10.0.0.9:80"},
		{"?q=SHOP-7", "10.0.0.7:80"},
		{"?per_page=1&page=2", "10.0.0.9:80"},
		{"?q=nothing", ""},
		{"?service=cache&service=shop&state=up", "10.0.0.7:80 10.0.0.1:6379"},
		{"?backend=10.0.0.7:80", "10.0.0.7:80"},
		{"?backend=10.0.0.7:8&history=true", ""},
	} {
		rec := call(t, s, "GET", "/api/v1/traffic/backends"+tt.query, "")
		var list []BackendTraffic
		if err := json.Unmarshal(rec.Body.Bytes(), &list); err != nil {
			t.Fatalf("%s: %v in %s", tt.query, err, rec.Body)
		}
		var got []string
		for _, b := range list {
			got = append(got, b.Address)
		}
		if diff := cmp.Diff(tt.want, strings.Join(got, " ")); diff != "" {
			t.Errorf("%s:\n%s", tt.query, diff)
		}
	}
	for _, query := range []string{"?sort=x", "?state=gone", "?protocol=sctp", "?per_page=0", "?service=shop&history=true"} {
		if rec := call(t, s, "GET", "/api/v1/traffic/backends"+query, ""); rec.Code != 400 {
			t.Errorf("%s: status %d: %s", query, rec.Code, rec.Body)
		}
	}
}

func TestTrafficHistoryOnRequest(t *testing.T) {
	report := slowHour()
	s := New(Options{Weir: &fixed{}, Live: Live{Traffic: func() *TrafficReport { return report }}})
	for query, want := range map[string]int{"": 0, "?history=true": 2} {
		if n := strings.Count(call(t, s, "GET", "/api/v1/traffic"+query, "").Body.String(), `"history"`); n != want {
			t.Errorf("%q: %d histories, want %d", query, n, want)
		}
	}
	if report.Entrypoints[0].History == nil {
		t.Error("the shared report was changed")
	}
	if rec := call(t, New(Options{Weir: &fixed{}}), "GET", "/api/v1/traffic", ""); rec.Code != 501 {
		t.Errorf("without a source: status %d", rec.Code)
	}
}

func TestHistoryOfOneItem(t *testing.T) {
	var asked string
	s := New(Options{Weir: &fixed{}, Live: Live{
		Traffic: slowHour,
		TrafficHistory: func(service, protocol, backend string) []TrafficPoint {
			asked = service + " " + protocol + " " + backend
			return []TrafficPoint{{Rates: Rates{Requests: 7}}}
		},
	}})
	for query, want := range map[string]string{
		"services?history=true&service=shop":                     "shop http ",
		"backends?history=true&service=shop&backend=10.0.0.9:80": "shop http 10.0.0.9:80",
	} {
		var got []struct {
			Service string
			History []TrafficPoint
		}
		rec := call(t, s, "GET", "/api/v1/traffic/"+query, "")
		err := json.Unmarshal(rec.Body.Bytes(), &got)
		if err != nil || asked != want || len(got) != 1 || got[0].Service != "shop" || len(got[0].History) != 1 {
			t.Errorf("%s: asked for %q, want %q; %v in %s", query, asked, want, err, rec.Body)
		}
	}
}
