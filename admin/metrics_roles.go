package admin

func roleFamilies() []family {
	all := metricsOf(backendsOf, func(b *Backend) bool { return b.WantedRole != "" }, []metricInfo[Backend]{
		{"weir_backend_standby", "Whether the server is healthy, but unused because of its role.", gauge,
			func(b *Backend) float64 { return boolValue(b.onStandby()) }},
		{"weir_backend_replication_lag_seconds", "Lag of a replica; 0 if it is unknown.", gauge,
			func(b *Backend) float64 { return b.LagSeconds }},
	})
	roles := func(w *metricWriter, s *snapshot) {
		for _, b := range s.backends {
			if b.v.Role != "" {
				w.SampleWith(b.labels, "role", b.v.Role, 1)
			}
		}
	}
	changes := func(w *metricWriter, s *snapshot) {
		for _, f := range label(s.Failovers, func(f *Failovers) labels { return labelsOf("protocol", f.Protocol, "service", f.Service) }) {
			w.Sample(f.labels, float64(f.v.Changes))
		}
	}
	return append(all,
		family{"weir_backend_role", "Always 1; the label has the role of a database.", gauge, roles},
		family{"weir_service_primary_changes_total", "Changes of the primary or active server.", counter, changes})
}
