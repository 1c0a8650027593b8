package config

// Metrics selects the metrics of the admin endpoint.
type Metrics struct {
	Prometheus *PrometheusMetrics `yaml:"prometheus" toggle:"null" doc:"What /metrics has."`
}

// PrometheusMetrics leaves out metrics, which makes /metrics smaller for large configurations. The keys are Traefik's, except
// AddServersLabels.
type PrometheusMetrics struct {
	AddEntryPointsLabels bool `yaml:"addEntryPointsLabels" doc:"Metrics of entrypoints."`
	AddRoutersLabels     bool `yaml:"addRoutersLabels" doc:"Metrics of routers."`
	AddServicesLabels    bool `yaml:"addServicesLabels" doc:"Metrics of services, their servers and their discovery."`
	AddServersLabels     bool `yaml:"addServersLabels" doc:"Metrics of servers."`
}

func (p *PrometheusMetrics) setDefaults() { *p = PrometheusMetrics{true, true, true, true} }

// Selected returns the selection of metrics. m may be nil, which selects all.
func (m *Metrics) Selected() PrometheusMetrics {
	if m == nil || m.Prometheus == nil {
		return PrometheusMetrics{true, true, true, true}
	}
	return *m.Prometheus
}
