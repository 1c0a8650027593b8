package admin

// MetricsSelection omits groups of metrics. The zero value omits none.
type MetricsSelection struct {
	NoEntrypoints bool
	NoRouters     bool
	NoServices    bool // also omits backends and sources
	NoBackends    bool

	// NoIdle omits the series of routers, services and backends that have had no traffic, and of their outcomes that
	// have not occurred. All omitted series have the value zero.
	NoIdle bool

	Traefik bool // adds the metrics with Traefik's names
}

// exportedWhenIdle lists the gauges whose zero value alerts depend on, even without traffic.
var exportedWhenIdle = map[string]bool{
	"weir_service_backends": true, "weir_service_backends_in_use": true,
	"weir_backend_up": true, "weir_backend_weight": true,
}

// markIdle marks the objects whose series are omitted. An object with traffic keeps the counters that have no label for
// an outcome, so that Prometheus sees its first retry or failure as an increase.
func markIdle[T any](objects []labelled[T], isIdle func(*T) bool) {
	for i := range objects {
		objects[i].sparse, objects[i].idle = true, isIdle(objects[i].v)
	}
}

// isIdle reports whether nothing has been counted. h may be nil.
func (h *HTTPStats) isIdle() bool {
	return h == nil || (h.BytesIn == 0 && h.BytesOut == 0 && totalRequests(h.Requests) == 0)
}

func (s *Service) isIdle() bool {
	return s.Connections == 0 && s.Active == 0 && s.Waiting == 0 && s.Idle == 0 && s.HTTP.isIdle()
}

func (b *Backend) isIdle() bool {
	return b.Connections == 0 && b.Active == 0 && b.ConnectFailures == 0 && b.HTTP.isIdle()
}
