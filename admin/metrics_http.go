package admin

import (
	"maps"
	"slices"
)

// httpFamilies returns the metrics of HTTP requests.
func httpFamilies() []family {
	ofClient := httpHelp{
		requests: "Ended HTTP requests, by class of the status sent, or aborted.",
		duration: "Duration of HTTP requests, from the first byte to the end.",
	}
	ofBackend := httpHelp{
		requests: "Ended HTTP requests to the backend, by class of the status received, or aborted.",
		duration: "Time from sending an HTTP request to the backend to the end of its response.",
	}
	all := httpMetricsOf("entrypoint", ofClient, entrypointsOf, func(e *Entrypoint) *HTTPStats { return e.HTTP })
	all = append(all, httpMetricsOf("router", ofClient, routersOf, func(r *Router) *HTTPStats { return r.HTTP })...)
	all = append(all, httpMetricsOf("service", ofClient, servicesOf, func(v *Service) *HTTPStats { return v.HTTP })...)
	all = append(all, httpMetricsOf("backend", ofBackend, backendsOf, func(b *Backend) *HTTPStats { return b.HTTP })...)
	return append(all,
		family{"weir_upstream_idle_connections", "Idle HTTP connections to backends.", gauge, func(w *metricWriter, s *snapshot) {
			for _, v := range s.services {
				if v.v.HTTP != nil && !v.idle {
					w.Sample(v.labels, float64(v.v.Idle))
				}
			}
		}},
		family{"weir_service_grpc_calls_total", "Ended gRPC calls, by status.", counter, func(w *metricWriter, s *snapshot) {
			for _, v := range s.services {
				if v.v.HTTP == nil {
					continue
				}
				for _, status := range slices.Sorted(maps.Keys(v.v.HTTP.Calls)) {
					if n := v.v.HTTP.Calls[status]; n > 0 || !v.sparse {
						w.SampleWith(labelsOf("service", v.v.Name), "status", status, float64(n))
					}
				}
			}
		}},
	)
}

// httpHelp has the help texts that differ between the kinds of objects.
type httpHelp struct{ requests, duration string }

// httpMetricsOf returns the metrics weir_<kind>_http_... of the objects that have HTTPStats.
func httpMetricsOf[T any](kind string, help httpHelp, list func(*snapshot) []labelled[T], stats func(*T) *HTTPStats) []family {
	each := func(write func(*metricWriter, labelled[T], *HTTPStats)) func(*metricWriter, *snapshot) {
		return func(w *metricWriter, s *snapshot) {
			for _, o := range list(s) {
				if h := stats(o.v); h != nil && !o.idle {
					write(w, o, h)
				}
			}
		}
	}
	prefix := "weir_" + kind + "_http_"
	return []family{
		{prefix + "requests_total", help.requests, counter, each(func(w *metricWriter, o labelled[T], h *HTTPStats) {
			for _, class := range httpClasses {
				if n := h.Requests[class]; n > 0 || !o.sparse {
					w.SampleWith(o.labels, "code", class, float64(n))
				}
			}
		})},
		{prefix + "request_duration_seconds", help.duration, histogram, each(func(w *metricWriter, o labelled[T], h *HTTPStats) {
			writeHistogram(w, o.labels, &h.Duration)
		})},
		{prefix + "request_bytes_total", "Body bytes of HTTP requests.", counter, each(func(w *metricWriter, o labelled[T], h *HTTPStats) {
			w.Sample(o.labels, float64(h.BytesIn))
		})},
		{prefix + "response_bytes_total", "Body bytes of HTTP responses.", counter, each(func(w *metricWriter, o labelled[T], h *HTTPStats) {
			w.Sample(o.labels, float64(h.BytesOut))
		})},
	}
}
