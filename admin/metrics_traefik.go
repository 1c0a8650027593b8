package admin

import (
	"slices"
	"strconv"
	"strings"
)

// traefikFamilies returns the metrics with Traefik's names. They have no series unless State.Traefik is set.
func traefikFamilies() []family {
	all := slices.Concat(
		traefikRequestFamilies("entrypoint", func(m *TraefikMetrics) []TraefikSeries { return m.Entrypoints }),
		traefikRequestFamilies("router", func(m *TraefikMetrics) []TraefikSeries { return m.Routers }),
		traefikRequestFamilies("service", func(m *TraefikMetrics) []TraefikSeries { return m.Services }),
		[]family{
			{"traefik_config_reloads_total", "Configurations activated, including the first.", counter,
				func(w *metricWriter, s *snapshot) { w.Sample(nil, float64(s.Generation)) }},
			{"traefik_config_last_reload_success", "Time of the last successful load, as Unix time.", gauge,
				func(w *metricWriter, s *snapshot) { w.Sample(nil, float64(s.Traefik.ReloadedAt.Unix())) }},
			{"traefik_open_connections", "Open client connections.", gauge, writeOpenConnections},
			{"traefik_tls_certs_not_after", "Expiry of the certificate, as Unix time.", gauge, writeNotAfter},
			{"traefik_service_retries_total", "Attempts of HTTP requests after the first.", counter, writeRetries},
			{"traefik_service_server_up", "Whether the server passes its health check.", gauge, writeServerUp},
		},
	)
	for i, f := range all {
		all[i].write = func(w *metricWriter, s *snapshot) {
			if s.Traefik != nil {
				f.write(w, s)
			}
		}
	}
	return all
}

func writeOpenConnections(w *metricWriter, s *snapshot) {
	for _, e := range s.Entrypoints {
		if e.Protocol != udp {
			w.Sample(labelsOf("entrypoint", e.Name, "protocol", "TCP"), float64(e.Active))
		}
	}
}

func writeNotAfter(w *metricWriter, s *snapshot) {
	for _, c := range label(s.Traefik.Certificates, func(c *TraefikCertificate) labels {
		return labelsOf("cn", c.CommonName, "sans", strings.Join(c.Names, ","), "serial", c.Serial)
	}) {
		w.Sample(c.labels, float64(c.v.NotAfter.Unix()))
	}
}

func writeRetries(w *metricWriter, s *snapshot) {
	for _, v := range s.Traefik.Services {
		w.Sample(labelsOf("service", v.Name), float64(v.Retries))
	}
}

// writeServerUp writes one series for each URL. A name with several addresses is up if any of them is.
func writeServerUp(w *metricWriter, s *snapshot) {
	up := make(map[[2]string]bool)
	for _, v := range s.Traefik.Servers {
		key := [2]string{v.Service, v.URL}
		up[key] = up[key] || v.Up
	}
	for _, v := range label(s.Traefik.Servers, func(v *TraefikServer) labels {
		return labelsOf("service", v.Service, "url", v.URL)
	}) {
		w.Sample(v.labels, boolValue(up[[2]string{v.v.Service, v.v.URL}]))
	}
}

// traefikRequestFamilies returns the metrics of the requests of one kind of object.
func traefikRequestFamilies(kind string, list func(*TraefikMetrics) []TraefikSeries) []family {
	with := func(o *TraefikSeries, pairs ...string) labels {
		pairs = append(pairs, kind, o.Name)
		if kind == "router" {
			pairs = append(pairs, "service", o.Service)
		}
		all := labelsOf(pairs...)
		slices.Sort(all)
		return all
	}
	each := func(write func(*metricWriter, labels, *TraefikRequests)) func(*metricWriter, *snapshot) {
		return func(w *metricWriter, s *snapshot) {
			for _, o := range list(s.Traefik) {
				for _, r := range label(o.Requests, func(r *TraefikRequests) labels {
					return with(&o, "code", strconv.Itoa(r.Code), "method", r.Method, "protocol", r.Protocol)
				}) {
					write(w, r.labels, r.v)
				}
			}
		}
	}
	prefix := "traefik_" + kind + "_"
	return []family{
		{prefix + "requests_total", "Ended HTTP requests.", counter,
			each(func(w *metricWriter, l labels, r *TraefikRequests) {
				total := uint64(0)
				for _, n := range r.Duration.Counts {
					total += n
				}
				w.Sample(l, float64(total))
			})},
		{prefix + "request_duration_seconds", "Duration of HTTP requests.", histogram,
			each(func(w *metricWriter, l labels, r *TraefikRequests) { writeHistogram(w, l, &r.Duration) })},
		{prefix + "requests_bytes_total", "Body bytes of HTTP requests.", counter,
			each(func(w *metricWriter, l labels, r *TraefikRequests) { w.Sample(l, float64(r.BytesIn)) })},
		{prefix + "responses_bytes_total", "Body bytes of HTTP responses.", counter,
			each(func(w *metricWriter, l labels, r *TraefikRequests) { w.Sample(l, float64(r.BytesOut)) })},
		{prefix + "requests_tls_total", "Ended HTTP requests over TLS.", counter, func(w *metricWriter, s *snapshot) {
			for _, o := range list(s.Traefik) {
				for _, t := range label(o.TLS, func(t *TraefikTLSRequests) labels {
					return with(&o, "tls_cipher", t.Cipher, "tls_version", t.Version)
				}) {
					w.Sample(t.labels, float64(t.v.Requests))
				}
			}
		}},
	}
}
