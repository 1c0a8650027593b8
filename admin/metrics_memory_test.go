package admin

import (
	"strings"
	"testing"
)

func TestMemoryBudget(t *testing.T) {
	shown := func(s State) (metrics, table, api string) {
		var b strings.Builder
		if err := Render(&b, "table", s.status(), start); err != nil {
			t.Fatal(err)
		}
		weir := &fixed{state: s}
		return scrape(t, weir), b.String(), call(t, New(Options{Weir: weir}), "GET", "/api/v1/status", "").Body.String()
	}
	state := busy()
	metrics, table, api := shown(state)
	if all := metrics + table + api; strings.Contains(all, "memory") || strings.Contains(all, "overload") {
		t.Errorf("there is no budget, but:\n%s", all)
	}

	state.Memory = Memory{
		Limit: 256 << 20, Source: "cgroup", Used: 100 << 20, Room: 128 << 20, Level: "close-idle", Step: 2,
		Spilled: 5, ClosedIdle: 6, DroppedStalled: 7, Refused: 8,
	}
	state.AddCounters(&State{Memory: Memory{Limit: 1, Used: 1, Step: 1, Refused: 2}})
	metrics, table, api = shown(state)
	got := series(t, metrics)
	for name, want := range map[string]float64{
		"weir_memory_limit_bytes":                            256 << 20,
		"weir_memory_traffic_bytes":                          100 << 20,
		"weir_memory_traffic_limit_bytes":                    128 << 20,
		"weir_overload_level":                                2,
		`weir_overload_actions_total{action="spill"}`:        5,
		`weir_overload_actions_total{action="close_idle"}`:   6,
		`weir_overload_actions_total{action="drop_stalled"}`: 7,
		`weir_overload_actions_total{action="refuse"}`:       10,
	} {
		if got[name] != want {
			t.Errorf("%s is %v, want %v", name, got[name], want)
		}
	}
	if !strings.Contains(table, " traffic uses 100 MiB of 128 MiB, limit 256 MiB (cgroup), level close-idle\n") {
		t.Errorf("the table:\n%s", table)
	}
	if !strings.Contains(api, `"level": "close-idle"`) {
		t.Errorf("the status:\n%s", api)
	}
}
