package admin

func offloadFamilies() []family {
	offload := func(s *snapshot) []labelled[Offload] {
		if s.Offload.Relayed == nil {
			return nil
		}
		return []labelled[Offload]{{v: &s.Offload}}
	}
	return append(metricsOf(offload, nil, []metricInfo[Offload]{
		{"weir_offload_connections_total", "Connections that were offloaded to the kernel after routing.", counter,
			func(o *Offload) float64 { return float64(o.Offloaded) }},
		{"weir_offload_entries", "Offloaded connections in the kernel's table, including recently closed ones.", gauge,
			func(o *Offload) float64 { return float64(o.Entries) }},
	}), reasonsOf("weir_offload_fallbacks_total", "Connections that were relayed instead of offloaded, by reason.",
		offload, func(o *Offload) map[string]uint64 { return o.Relayed }))
}
