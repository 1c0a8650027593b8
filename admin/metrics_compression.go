package admin

// compressionFamilies returns the metrics of compress middlewares.
func compressionFamilies() []family {
	const prefix = "weir_compress_"
	all := func(s *snapshot) []labelled[Compression] {
		return label(s.Compressions, func(c *Compression) labels { return labelsOf("middleware", c.Middleware) })
	}
	return append(metricsOf(all, nil, []metricInfo[Compression]{
		{prefix + "input_bytes_total", "Body bytes of compressed responses before compression.", counter, func(c *Compression) float64 { return float64(c.BytesIn) }},
		{prefix + "output_bytes_total", "Body bytes of compressed responses after compression.", counter, func(c *Compression) float64 { return float64(c.BytesOut) }},
	}),
		family{prefix + "responses_total", "Compressed responses, by encoding.", counter, func(w *metricWriter, s *snapshot) {
			for _, c := range all(s) {
				for coding, n := range c.v.Responses {
					w.SampleWith(c.labels, "coding", coding, float64(n))
				}
			}
		}},
		reasonsOf(prefix+"skipped_total", "Responses with a body that were not compressed, by reason.", all, func(c *Compression) map[string]uint64 { return c.Skipped }),
	)
}
