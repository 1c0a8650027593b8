package status

import (
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

func TestPoolCondition(t *testing.T) {
	few, many := &Totals{Requests: 1000, Errors: 4}, &Totals{Requests: 100, Errors: 5}
	for _, tt := range []struct {
		want   string
		stats  upstream.PoolStats
		minute *Totals
	}{
		{"ok", upstream.PoolStats{Backends: 3, Usable: 3, InUse: 3}, few},
		{"degraded", upstream.PoolStats{Backends: 3, Usable: 2, InUse: 2}, few},
		{"ok", upstream.PoolStats{Backends: 3, Usable: 3, InUse: 1, Tier: 1}, few}, // the others are a reserve
		{"failing", upstream.PoolStats{Backends: 3, Usable: 2, InUse: 2}, many},
		{"failing", upstream.PoolStats{Backends: 1, Usable: 1, InUse: 1}, &Totals{oneWay: 1e6, Errors: 5}},
		{"queueing", upstream.PoolStats{Backends: 3, Usable: 3, InUse: 3, Waiting: 1}, many},
		{"panic", upstream.PoolStats{Backends: 3, Usable: 1, InUse: 3, Panic: true, Waiting: 1}, many},
		{"down", upstream.PoolStats{Backends: 3}, few},
		{"down", upstream.PoolStats{}, few},
	} {
		state, reason := poolCondition(&topology.PoolStats{PoolStats: tt.stats}, tt.minute)
		if state != tt.want || (reason == "") != (state == "ok") {
			t.Errorf("%+v with %d errors: %s, %q; want %s", tt.stats, tt.minute.Errors, state, reason, tt.want)
		}
	}
}

func TestBackendCondition(t *testing.T) {
	few, many := &Totals{Connections: 1000, Errors: 49}, &Totals{Connections: 20, Errors: 20}
	for _, tt := range []struct {
		want   string
		status upstream.Status
		minute *Totals
	}{
		{"up", upstream.Status{Endpoint: upstream.Endpoint{Weight: 1}, Health: upstream.Up}, few},
		{"up", upstream.Status{Endpoint: upstream.Endpoint{Weight: 1}}, few}, // without a health check
		{"unused", upstream.Status{Health: upstream.Up}, few},
		{"failing", upstream.Status{Endpoint: upstream.Endpoint{Weight: 1}, Health: upstream.Up}, many},
		{"draining", upstream.Status{Endpoint: upstream.Endpoint{Weight: 1}, Health: upstream.Up, Draining: true}, many},
		{"ejected", upstream.Status{Endpoint: upstream.Endpoint{Weight: 1}, EjectedUntil: time.Unix(1, 0), Draining: true}, many},
		{"down", upstream.Status{Endpoint: upstream.Endpoint{Weight: 1}, Health: upstream.Down, EjectedUntil: time.Unix(1, 0)}, many},
	} {
		state, reason := backendCondition((topology.BackendView{}), &tt.status, tt.minute)
		if state != tt.want || (reason == "") != (state == "up") {
			t.Errorf("%+v with %d errors: %s, %q; want %s", tt.status, tt.minute.Errors, state, reason, tt.want)
		}
	}
}

func TestQueueingNamesItsCause(t *testing.T) {
	for refusing, want := range map[bool]string{true: "no server accepts connections", false: "all servers are at their limit"} {
		stats := upstream.PoolStats{Backends: 1, Usable: 1, InUse: 1, Waiting: 1, Refusing: refusing}
		if _, got := poolCondition(&topology.PoolStats{PoolStats: stats}, new(Totals)); got != "1 waiting, because "+want {
			t.Errorf("got %q, want the cause %q", got, want)
		}
	}
}

func TestEjectedUDPServerIsLastResort(t *testing.T) {
	b := topology.BackendView{Service: plan.UDP.Key("dns")}
	_, reason := backendCondition(b, &upstream.Status{EjectedUntil: time.Unix(1, 0)}, &Totals{})
	if !strings.Contains(reason, "last resort") {
		t.Errorf("got %q, but the server still gets retries", reason)
	}
}
