package admin

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/weirlb/weir/admin/internal/promtext"
)

// family is a metric and the function that writes its series. Label values are names from the configuration, addresses,
// and values from fixed sets, never data from clients. Series of removed objects disappear.
type family struct {
	name, help string
	kind       promtext.Kind
	write      func(*metricWriter, *snapshot)
}

// Short names for the tables of metrics.
const (
	counter   = promtext.Counter
	gauge     = promtext.Gauge
	histogram = promtext.Histogram
)

type (
	metricWriter = promtext.Writer
	labels       = promtext.Labels
)

func labelsOf(pairs ...string) labels { return promtext.LabelsOf(pairs...) }

func writeHistogram(w *metricWriter, of labels, h *Histogram) {
	w.Histogram(of, h.Bounds, h.Counts, h.Sum)
}

// snapshot is the State of one scrape, with the labels of its objects.
type snapshot struct {
	*State
	entrypoints []labelled[Entrypoint]
	routers     []labelled[Router]
	services    []labelled[Service]
	backends    []labelled[Backend]
	sources     []labelled[Source]
	problems    []Finding
}

// labelled is an object and its encoded labels.
type labelled[T any] struct {
	labels labels
	v      *T
	sparse bool // series for outcomes that have not occurred are omitted
	idle   bool // the object has had no traffic, so most series with the value zero are omitted
}

func newSnapshot(s *State) *snapshot {
	return &snapshot{
		State:       s,
		entrypoints: label(s.Entrypoints, func(e *Entrypoint) labels { return labelsOf("entrypoint", e.Name) }),
		routers:     label(s.Routers, func(r *Router) labels { return labelsOf("protocol", r.Protocol, "router", r.Name) }),
		services:    label(s.Services, func(v *Service) labels { return labelsOf("protocol", v.Protocol, "service", v.Name) }),
		backends: label(s.Backends, func(b *Backend) labels {
			return labelsOf("backend", b.Address, "protocol", b.Protocol, "service", b.Service)
		}),
		sources: label(s.Sources, func(v *Source) labels {
			return labelsOf("protocol", v.Protocol, "service", v.Service, "source", v.title())
		}),
	}
}

// label returns the objects sorted by their labels, without duplicates, which Prometheus rejects.
func label[T any](all []T, of func(*T) labels) []labelled[T] {
	out := make([]labelled[T], len(all))
	for i := range all {
		out[i] = labelled[T]{labels: of(&all[i]), v: &all[i]}
	}
	slices.SortStableFunc(out, func(a, b labelled[T]) int { return slices.Compare(a.labels, b.labels) })
	return slices.CompactFunc(out, func(a, b labelled[T]) bool { return slices.Equal(a.labels, b.labels) })
}

// Lists of objects with the same metrics.
func entrypointsOf(s *snapshot) []labelled[Entrypoint] { return s.entrypoints }
func routersOf(s *snapshot) []labelled[Router]         { return s.routers }
func servicesOf(s *snapshot) []labelled[Service]       { return s.services }
func backendsOf(s *snapshot) []labelled[Backend]       { return s.backends }
func sourcesOf(s *snapshot) []labelled[Source]         { return s.sources }

// metricInfo describes a metric of objects of one kind.
type metricInfo[T any] struct {
	name, help string
	kind       promtext.Kind
	value      func(*T) float64
}

// metricsOf returns metrics with one series for each object of a list. If only is not nil, it filters the objects.
func metricsOf[T any](list func(*snapshot) []labelled[T], only func(*T) bool, all []metricInfo[T]) []family {
	var out []family
	for _, m := range all {
		out = append(out, family{m.name, m.help, m.kind, func(w *metricWriter, s *snapshot) {
			for _, o := range list(s) {
				if only != nil && !only(o.v) {
					continue
				}
				if v := m.value(o.v); v != 0 || !o.idle || exportedWhenIdle[m.name] {
					w.Sample(o.labels, v)
				}
			}
		}})
	}
	return out
}

// reasonsOf returns a counter with a series for each object and reason.
func reasonsOf[T any](name, help string, list func(*snapshot) []labelled[T], reasons func(*T) map[string]uint64) family {
	return family{name, help, counter, func(w *metricWriter, s *snapshot) {
		for _, o := range list(s) {
			w.Reasons(o.labels, reasons(o.v), o.sparse)
		}
	}}
}

// families returns all metrics of weir, sorted by name.
func families() []family {
	all := slices.Concat(
		processFamilies(),
		memoryFamilies(),
		offloadFamilies(),
		roleFamilies(),
		metricsOf(servicesOf, func(v *Service) bool { return v.Protocol == "tcp" }, []metricInfo[Service]{
			{"weir_service_queue_seconds_total", "Time that TCP connections waited until they got a server.", counter,
				func(s *Service) float64 { return s.QueueSeconds }},
		}),
		metricsOf(entrypointsOf, nil, entrypointMetrics()),
		metricsOf(entrypointsOf, func(e *Entrypoint) bool { return e.Protocol != udp }, entrypointConnectionMetrics()),
		metricsOf(entrypointsOf, func(e *Entrypoint) bool { return e.Protocol == udp }, entrypointFlowMetrics()),
		metricsOf(servicesOf, nil, serviceMetrics()),
		metricsOf(servicesOf, func(v *Service) bool { return v.Protocol != udp }, serviceConnectionMetrics()),
		metricsOf(servicesOf, func(v *Service) bool { return v.Protocol == udp }, serviceFlowMetrics()),
		metricsOf(backendsOf, nil, backendMetrics()),
		metricsOf(backendsOf, func(b *Backend) bool { return b.Protocol != udp }, backendConnectionMetrics()),
		metricsOf(backendsOf, func(b *Backend) bool { return b.Protocol == udp }, backendFlowMetrics()),
		[]family{
			problemFamily(),
			reasonsOf("weir_entrypoint_rejected_total", "Rejected connections and requests, by reason.", entrypointsOf, func(e *Entrypoint) map[string]uint64 { return e.Rejected }),
			reasonsOf("weir_service_connections_ended_total", "Ended connections of the service, by reason.", servicesOf, func(v *Service) map[string]uint64 { return v.Ended }),
			{"weir_backend_info", "Always 1; the labels have the names of backends with a name.", gauge, func(w *metricWriter, s *snapshot) {
				for _, b := range s.backends {
					if b.v.Name != "" {
						w.SampleWith(b.labels, "name", b.v.Name, 1)
					}
				}
			}},
		},
		httpFamilies(), http2Families(), http3Families(), udpFamilies(), sourceFamilies(), clusterFamilies(), bgpFamilies(), compressionFamilies(), stickTableFamilies(), certificateFamilies(),
		addressPoolFamilies(),
	)
	slices.SortFunc(all, func(a, b family) int { return cmp.Compare(a.name, b.name) })
	return all
}

// processFamilies returns the metrics of the process as a whole.
func processFamilies() []family {
	process := func(s *snapshot) []labelled[State] { return []labelled[State]{{v: s.State}} }
	servesHTTP := func(s *State) bool {
		return slices.ContainsFunc(s.Entrypoints, func(e Entrypoint) bool { return e.HTTP != nil })
	}
	tracks := func(s *State) bool { return s.Conntrack.Max > 0 }
	return append(slices.Concat(metricsOf(process, nil, processMetrics()), metricsOf(process, servesHTTP, httpProcessMetrics()), metricsOf(process, tracks, conntrackMetrics())),
		reasonsOf("weir_connections_ended_total", "Ended connections, by reason.", process, func(s *State) map[string]uint64 { return s.Ended }),
		family{"weir_build_info", "Always 1; the labels have the version.", gauge, func(w *metricWriter, s *snapshot) {
			w.Sample(labelsOf("commit", s.Commit, "go_version", s.GoVersion, "version", s.Version), 1)
		}},
		family{"weir_config_reloads_total", "Reloads of the configuration, by result.", counter, func(w *metricWriter, s *snapshot) {
			w.SampleWith(nil, "result", "failure", float64(s.Reloads.Failed))
			w.SampleWith(nil, "result", "success", float64(s.Reloads.Succeeded))
		}},
		family{"weir_loop_active_connections", "Open client connections of an event loop.", gauge, func(w *metricWriter, s *snapshot) {
			for i, l := range s.Loops {
				w.SampleWith(nil, "loop", strconv.Itoa(i), float64(l.Active))
			}
		}},
	)
}

// httpProcessMetrics are process metrics that exist only if an entrypoint serves HTTP.
func httpProcessMetrics() []metricInfo[State] {
	return []metricInfo[State]{
		{"weir_http_backend_connections", "Open connections to HTTP backends, including idle ones.", gauge, func(s *State) float64 { return float64(s.Connections.HTTPBackend) }},
		{"weir_http_max_backend_connections", "Limit of connections to HTTP backends, reduced by those of TCP services; 0 means none.", gauge, func(s *State) float64 { return float64(s.Connections.MaxHTTPBackend) }},
	}
}

// conntrackMetrics exist only if the kernel tracks connections.
func conntrackMetrics() []metricInfo[State] {
	return []metricInfo[State]{
		{"weir_conntrack_connections", "Connections that the kernel tracks, also those of other programs.", gauge, func(s *State) float64 { return float64(s.Conntrack.Active) }},
		{"weir_conntrack_max_connections", "Limit of tracked connections; new ones are lost at the limit.", gauge, func(s *State) float64 { return float64(s.Conntrack.Max) }},
	}
}

func processMetrics() []metricInfo[State] {
	return []metricInfo[State]{
		{"weir_ready", "Whether weir is ready: 1 while /readyz returns 200.", gauge, func(s *State) float64 { return boolValue(len(s.NotReady) == 0) }},
		{"weir_start_time_seconds", "Start time, as Unix time.", gauge, func(s *State) float64 { return unixSeconds(s.Started) }},
		{"weir_config_generation", "Number of the current configuration; 1 is the one at start.", gauge, func(s *State) float64 { return float64(s.Generation) }},
		{"weir_config_last_reload_success", "Whether the last load of a configuration succeeded.", gauge, func(s *State) float64 { return boolValue(s.Reloads.Last.OK) }},
		{"weir_config_last_reload_timestamp_seconds", "Time of the last load of a configuration, as Unix time.", gauge, func(s *State) float64 { return unixSeconds(s.Reloads.Last.At) }},
		{"weir_active_connections", "Open client connections.", gauge, func(s *State) float64 { return float64(s.Connections.Active) }},
		{"weir_max_connections", "Limit of open client connections; 0 means none.", gauge, func(s *State) float64 { return float64(s.Connections.Max) }},
		{"weir_active_flows", "Current UDP flows.", gauge, func(s *State) float64 { return float64(s.Flows.Active) }},
		{"weir_max_flows", "Limit of current flows; 0 means none.", gauge, func(s *State) float64 { return float64(s.Flows.Max) }},
		{"weir_old_processes", "Processes that were replaced by an upgrade and still have connections.", gauge, func(s *State) float64 { return float64(len(s.OldProcesses)) }},
		{"weir_old_process_connections", "Connections and flows of these processes.", gauge, func(s *State) float64 { return float64(oldConnections(s)) }},
		{"weir_access_log_records_total", "Access log records written.", counter, func(s *State) float64 { return float64(s.AccessLog.Written) }},
		{"weir_access_log_dropped_total", "Access log records dropped because writing was too slow or failed.", counter, func(s *State) float64 { return float64(s.AccessLog.Dropped) }},
		{"weir_access_log_errors_total", "Failed writes to the access log; they are retried.", counter, func(s *State) float64 { return float64(s.AccessLog.Errors) }},
		{"weir_spans_exported_total", "Spans accepted by the collector.", counter, func(s *State) float64 { return float64(s.Spans.Exported) }},
		{"weir_spans_failed_total", "Spans rejected by the collector, or not delivered.", counter, func(s *State) float64 { return float64(s.Spans.Failed) }},
		{"weir_spans_dropped_total", "Spans not sent, because the queue was full or weir stopped.", counter, func(s *State) float64 { return float64(s.Spans.Dropped) }},
	}
}

func entrypointMetrics() []metricInfo[Entrypoint] {
	return []metricInfo[Entrypoint]{
		{"weir_entrypoint_received_bytes_total", "Bytes received from clients and forwarded.", counter, func(e *Entrypoint) float64 { return float64(e.BytesIn) }},
		{"weir_entrypoint_sent_bytes_total", "Bytes sent to clients.", counter, func(e *Entrypoint) float64 { return float64(e.BytesOut) }},
	}
}

func entrypointConnectionMetrics() []metricInfo[Entrypoint] {
	return []metricInfo[Entrypoint]{
		{"weir_entrypoint_connections_total", "Connections accepted.", counter, func(e *Entrypoint) float64 { return float64(e.Connections) }},
		{"weir_entrypoint_active_connections", "Open connections.", gauge, func(e *Entrypoint) float64 { return float64(e.Active) }},
		{"weir_entrypoint_max_connections", "Limit of open connections; 0 means no separate limit.", gauge, func(e *Entrypoint) float64 { return float64(e.Max) }},
		{"weir_entrypoint_accept_errors_total", "Failed accepts, for example because no file descriptors were left.", counter, func(e *Entrypoint) float64 { return float64(e.AcceptErrors) }},
	}
}

func serviceMetrics() []metricInfo[Service] {
	return []metricInfo[Service]{
		{"weir_service_received_bytes_total", "Bytes received from clients and forwarded to backends.", counter, func(s *Service) float64 { return float64(s.BytesIn) }},
		{"weir_service_sent_bytes_total", "Bytes sent from backends to clients.", counter, func(s *Service) float64 { return float64(s.BytesOut) }},
		{"weir_service_retries_refused_total", "Retries rejected by the retry budget.", counter, func(s *Service) float64 { return float64(s.RetriesRefused) }},
		{"weir_service_backends", "Backends.", gauge, func(s *Service) float64 { return float64(s.Backends) }},
		{"weir_service_backends_in_use", "Backends that get new connections or flows.", gauge, func(s *Service) float64 { return float64(s.InUse) }},
		{"weir_service_tier", "Priority of the failover tier in use.", gauge, func(s *Service) float64 { return float64(s.Tier) }},
		{"weir_service_held", "Whether an operator holds the service.", gauge, func(s *Service) float64 { return boolValue(s.Held) }},
		{"weir_service_panic", "Whether health is ignored because too few backends are healthy.", gauge, func(s *Service) float64 { return boolValue(s.Panic) }},
	}
}

func serviceConnectionMetrics() []metricInfo[Service] {
	return []metricInfo[Service]{
		{"weir_service_connections_total", "Connections routed to the service.", counter, func(s *Service) float64 { return float64(s.Connections) }},
		{"weir_service_active_connections", "Open connections.", gauge, func(s *Service) float64 { return float64(s.Active) }},
		{"weir_service_retries_total", "Connection attempts after the first.", counter, func(s *Service) float64 { return float64(s.Retries) }},
		{"weir_service_no_backend_total", "Connections for which there was no usable backend.", counter, func(s *Service) float64 { return float64(s.Ended["no-backend"]) }},
		{"weir_service_queue_length", "Connections waiting for a backend below its limit.", gauge, func(s *Service) float64 { return float64(s.Waiting) }},
		{"weir_service_queue_overflows_total", "Connections rejected because the queue was full.", counter, func(s *Service) float64 { return float64(s.QueueOverflows) }},
	}
}

func backendMetrics() []metricInfo[Backend] {
	return []metricInfo[Backend]{
		{"weir_backend_up", "Whether the backend is healthy: 0 is down, 1 is up or not checked yet.", gauge, func(b *Backend) float64 { return boolValue(b.Health != "down") }},
		{"weir_backend_weight", "Current weight: set by an operator, or configured.", gauge, func(b *Backend) float64 { return float64(b.Weight) }},
		{"weir_backend_received_bytes_total", "Bytes received from clients and forwarded to the backend.", counter, func(b *Backend) float64 { return float64(b.BytesIn) }},
		{"weir_backend_sent_bytes_total", "Bytes sent from the backend to clients.", counter, func(b *Backend) float64 { return float64(b.BytesOut) }},
		{"weir_backend_health_checks_total", "Health checks.", counter, func(b *Backend) float64 { return float64(b.Checks) }},
		{"weir_backend_health_check_failures_total", "Failed health checks.", counter, func(b *Backend) float64 { return float64(b.CheckFailures) }},
		{"weir_backend_ejections_total", "Number of times the backend was ejected after failures.", counter, func(b *Backend) float64 { return float64(b.Ejections) }},
		{"weir_backend_ejected", "Whether the backend is ejected.", gauge, func(b *Backend) float64 { return boolValue(!b.EjectedUntil.IsZero()) }},
		{"weir_backend_draining", "Whether an operator drains the backend.", gauge, func(b *Backend) float64 { return boolValue(b.Draining) }},
	}
}

func backendConnectionMetrics() []metricInfo[Backend] {
	return []metricInfo[Backend]{
		{"weir_backend_active_connections", "Open connections.", gauge, func(b *Backend) float64 { return float64(b.Active) }},
		{"weir_backend_max_connections", "Limit of open connections; 0 means none.", gauge, func(b *Backend) float64 { return float64(b.Max) }},
		{"weir_backend_connections_total", "Connections to the backend.", counter, func(b *Backend) float64 { return float64(b.Connections) }},
		{"weir_backend_connect_failures_total", "Failed connects, including timeouts.", counter, func(b *Backend) float64 { return float64(b.ConnectFailures) }},
		{"weir_backend_connect_timeouts_total", "Connects that timed out.", counter, func(b *Backend) float64 { return float64(b.ConnectTimeouts) }},
		{"weir_backend_connect_duration_seconds", "Duration of the last connect.", gauge, func(b *Backend) float64 { return b.ConnectSeconds }},
	}
}

func boolValue(on bool) float64 {
	if on {
		return 1
	}
	return 0
}

// unixSeconds returns t as Unix time, 0 if t is zero.
func unixSeconds(t time.Time) float64 {
	if t.IsZero() {
		return 0
	}
	return float64(t.UnixMilli()) / 1000
}
