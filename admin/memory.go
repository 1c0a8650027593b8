package admin

import (
	"fmt"
	"strings"
)

// Memory is the state of the memory budget. Its Limit is zero if there is no budget.
type Memory struct {
	Limit  int64  `json:"limit"`  // bytes that the process may use
	Source string `json:"source"` // where the limit comes from
	Used   int64  `json:"used"`   // bytes that traffic occupies
	Room   int64  `json:"room"`   // bytes that traffic may occupy
	Level  string `json:"level"`  // overload level: normal, shrink, close-idle, drop-stalled or refuse
	Step   int    `json:"step"`   // overload level as a number, from 0 for normal to 4 for refuse

	Spilled        uint64 `json:"spilled"`        // bodies written to disk to free memory
	ClosedIdle     uint64 `json:"closedIdle"`     // idle connections closed to free memory
	DroppedStalled uint64 `json:"droppedStalled"` // stalled connections dropped to free memory
	Refused        uint64 `json:"refused"`        // connections and requests refused for lack of memory
}

// Usage describes how much memory traffic occupies, as in "traffic uses 12.0 MiB of 128 MiB".
func (m Memory) Usage() string {
	return fmt.Sprintf("traffic uses %s of %s", size(uint64(max(m.Used, 0))), size(uint64(max(m.Room, 0))))
}

// memoryFamilies returns the metrics of the memory budget.
func memoryFamilies() []family {
	budget := func(s *snapshot) []labelled[Memory] {
		if s.Memory.Limit == 0 {
			return nil
		}
		return []labelled[Memory]{{v: &s.Memory}}
	}
	gauges := metricsOf(budget, nil, []metricInfo[Memory]{
		{"weir_memory_limit_bytes", "Memory limit of the process.", gauge,
			func(m *Memory) float64 { return float64(m.Limit) }},
		{"weir_memory_traffic_bytes", "Memory that traffic occupies.", gauge,
			func(m *Memory) float64 { return float64(m.Used) }},
		{"weir_memory_traffic_limit_bytes", "Memory that traffic may occupy.", gauge,
			func(m *Memory) float64 { return float64(m.Room) }},
		{"weir_overload_level", "Overload level: 0 normal, 1 shrink, 2 close-idle, 3 drop-stalled, 4 refuse.", gauge,
			func(m *Memory) float64 { return float64(m.Step) }},
	})
	actions := func(w *metricWriter, s *snapshot) {
		if m := &s.Memory; m.Limit != 0 {
			w.SampleWith(nil, "action", "close_idle", float64(m.ClosedIdle))
			w.SampleWith(nil, "action", "drop_stalled", float64(m.DroppedStalled))
			w.SampleWith(nil, "action", "refuse", float64(m.Refused))
			w.SampleWith(nil, "action", "spill", float64(m.Spilled))
		}
	}
	return append(gauges, family{"weir_overload_actions_total", "Actions taken to save memory.", counter, actions})
}

// memoryStatusRows returns the row of `weir status` for the memory budget, if there is a budget.
func memoryStatusRows(m Memory) [][]string {
	if m.Limit == 0 {
		return nil
	}
	limit := "limit " + size(uint64(m.Limit))
	if m.Source != "" {
		limit += " (" + m.Source + ")"
	}
	return [][]string{{"memory", strings.Join([]string{m.Usage(), limit, "level " + m.Level}, ", ")}}
}
