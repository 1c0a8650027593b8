package admin

func stickTableFamilies() []family {
	all := func(s *snapshot) []labelled[StickTable] {
		return label(s.StickTables, func(t *StickTable) labels { return labelsOf("table", t.Name) })
	}
	return metricsOf(all, nil, []metricInfo[StickTable]{
		{"weir_stick_table_entries", "Entries in the stick table.", gauge,
			func(t *StickTable) float64 { return float64(t.Entries) }},
		{"weir_stick_table_evictions_total", "Entries that were removed early because the stick table was full.", counter,
			func(t *StickTable) float64 { return float64(t.Evictions) }},
	})
}
