package admin

// http3Families returns the HTTP/3 metrics of entrypoints.
func http3Families() []family {
	const prefix = "weir_entrypoint_http3_"
	served := func(e *Entrypoint) bool { return e.HTTP3 != nil }
	return append(metricsOf(entrypointsOf, served, []metricInfo[Entrypoint]{
		{prefix + "connections_total", "HTTP/3 connections opened.", counter, func(e *Entrypoint) float64 { return float64(e.HTTP3.Connections) }},
		{prefix + "active_connections", "Open HTTP/3 connections.", gauge, func(e *Entrypoint) float64 { return float64(e.HTTP3.Active) }},
		{prefix + "streams_total", "HTTP/3 streams that became requests.", counter, func(e *Entrypoint) float64 { return float64(e.HTTP3.Streams) }},
		{prefix + "active_streams", "Open HTTP/3 streams.", gauge, func(e *Entrypoint) float64 { return float64(e.HTTP3.ActiveStreams) }},
		{prefix + "handshake_failures_total", "QUIC handshakes that failed.", counter, func(e *Entrypoint) float64 { return float64(e.HTTP3.FailedHandshakes) }},
		{prefix + "received_bytes_total", "Bytes of QUIC from clients.", counter, func(e *Entrypoint) float64 { return float64(e.HTTP3.BytesIn) }},
		{prefix + "sent_bytes_total", "Bytes of QUIC to clients, with those sent again.", counter, func(e *Entrypoint) float64 { return float64(e.HTTP3.BytesOut) }},
		{prefix + "packets_sent_total", "QUIC packets to clients.", counter, func(e *Entrypoint) float64 { return float64(e.HTTP3.PacketsSent) }},
		{prefix + "packets_lost_total", "QUIC packets to clients that were lost.", counter, func(e *Entrypoint) float64 { return float64(e.HTTP3.PacketsLost) }},
	}),
		reasonsOf(prefix+"goaways_total", "HTTP/3 connections that weir has told to end, by reason.", entrypointsOf, func(e *Entrypoint) map[string]uint64 {
			if e.HTTP3 == nil {
				return nil
			}
			return e.HTTP3.GoAways
		}),
	)
}
