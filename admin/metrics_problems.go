package admin

func problemFamily() family {
	return family{"weir_problem", "Always 1; one series for each problem.", gauge, func(w *metricWriter, s *snapshot) {
		of := func(f *Finding) labels { return labelsOf("code", f.Code, "object", f.Object, "severity", f.Severity) }
		for _, p := range label(s.problems, of) {
			w.Sample(p.labels, 1)
		}
	}}
}
