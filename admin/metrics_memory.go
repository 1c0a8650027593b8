package admin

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
