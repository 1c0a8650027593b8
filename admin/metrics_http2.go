package admin

// http2Families returns the HTTP/2 metrics of entrypoints.
func http2Families() []family {
	const prefix = "weir_entrypoint_http2_"
	served := func(e *Entrypoint) bool { return e.HTTP2 != nil }
	reasons := func(of func(*HTTP2Stats) map[string]uint64) func(*Entrypoint) map[string]uint64 {
		return func(e *Entrypoint) map[string]uint64 {
			if e.HTTP2 == nil {
				return nil
			}
			return of(e.HTTP2)
		}
	}
	return append(metricsOf(entrypointsOf, served, []metricInfo[Entrypoint]{
		{prefix + "connections_total", "HTTP/2 connections opened.", counter, func(e *Entrypoint) float64 { return float64(e.HTTP2.Connections) }},
		{prefix + "active_connections", "Open HTTP/2 connections.", gauge, func(e *Entrypoint) float64 { return float64(e.HTTP2.Active) }},
		{prefix + "streams_total", "HTTP/2 streams that became requests.", counter, func(e *Entrypoint) float64 { return float64(e.HTTP2.Streams) }},
		{prefix + "active_streams", "Open HTTP/2 streams.", gauge, func(e *Entrypoint) float64 { return float64(e.HTTP2.ActiveStreams) }},
	}),
		reasonsOf(prefix+"streams_reset_total", "HTTP/2 streams rejected, or reset by either side, by reason.", entrypointsOf,
			reasons(func(h *HTTP2Stats) map[string]uint64 { return h.Reset })),
		reasonsOf(prefix+"goaways_total", "HTTP/2 connections on which weir sent GOAWAY, by reason.", entrypointsOf,
			reasons(func(h *HTTP2Stats) map[string]uint64 { return h.GoAways })),
	)
}
