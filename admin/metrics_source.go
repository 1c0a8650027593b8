package admin

import "slices"

// sourceFamilies returns the metrics of discovery sources. Labels come from the configuration, never from results.
// Every outcome is present from the start, so that Prometheus sees the first failure as an increase.
func sourceFamilies() []family {
	return append(metricsOf(sourcesOf, nil, sourceMetrics()),
		family{"weir_discovery_attempts_total", "Lookups of the source, by result.", counter, func(w *metricWriter, s *snapshot) {
			for _, outcome := range slices.Sorted(slices.Values(attemptOutcomes[:])) {
				for _, v := range s.sources {
					w.SampleWith(v.labels, "outcome", outcome, float64(v.v.Attempts[outcome]))
				}
			}
		}},
	)
}

func sourceMetrics() []metricInfo[Source] {
	return []metricInfo[Source]{
		{"weir_discovery_endpoints", "Current endpoints of the source.", gauge, func(s *Source) float64 { return float64(s.Endpoints) }},
		{"weir_discovery_last_attempt_success", "Whether the last lookup succeeded, possibly without endpoints.", gauge, func(s *Source) float64 { return boolValue(s.Outcome == "ok" || s.Outcome == "empty") }},
		{"weir_discovery_last_attempt_timestamp_seconds", "End of the last lookup, as Unix time; 0 means none yet.", gauge, func(s *Source) float64 { return unixSeconds(s.Asked) }},
		{"weir_discovery_answer_timestamp_seconds", "Time of the last valid result, as Unix time; 0 means never.", gauge, func(s *Source) float64 { return unixSeconds(s.Answered) }},
		{"weir_discovery_ttl_seconds", "TTL of the last result; 0 means none.", gauge, func(s *Source) float64 { return s.TTLSeconds }},
		{"weir_discovery_held", "Whether endpoints are kept although the last result does not have them.", gauge, func(s *Source) float64 { return boolValue(s.Held) }},
		{"weir_discovery_unconfirmed_endpoints", "Endpoints that the last result lacks and that stay in use, because they pass their health check.", gauge, func(s *Source) float64 { return float64(s.Unconfirmed) }},
		{"weir_discovery_stale", "Whether the last lookup failed and an earlier result is used.", gauge, func(s *Source) float64 { return boolValue(s.Stale) }},
	}
}
