package admin

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
)

// TestMetricsInAllFormats compares the formats with what Prometheus's own library makes of the text format.
func TestMetricsInAllFormats(t *testing.T) {
	for _, tt := range []struct{ accept, contentType string }{
		{"application/openmetrics-text;version=1.0.0", "application/openmetrics-text; version=1.0.0; charset=utf-8"},
		{"application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited", "application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited"},
		{"text/plain;version=0.0.4", "text/plain; version=0.0.4; charset=utf-8"},
	} {
		t.Run(tt.accept, func(t *testing.T) {
			state := busyUDP()
			state.Entrypoints[0].Name = "odd \"\\\n\u00e9"
			s := New(Options{Weir: &fixed{state: state}})
			only := []string{"/metrics?"}
			for _, f := range families() {
				only = append(only, "name[]="+f.name)
			}
			path := strings.Replace(strings.Join(only, "&"), "?&", "?", 1) // without those of the runtime, which change
			text := call(t, s, "GET", path, "").Body
			parser := expfmt.NewTextParser(model.LegacyValidation)
			parsed, err := parser.TextToMetricFamilies(text)
			if err != nil {
				t.Fatal(err)
			}
			rec := call(t, s, "GET", path, "", "Accept", tt.accept)
			if got := rec.Header().Get("Content-Type"); !strings.HasPrefix(got, tt.contentType) {
				t.Errorf("Content-Type %s", got)
			}
			var want bytes.Buffer
			enc := expfmt.NewEncoder(&want, expfmt.Format(rec.Header().Get("Content-Type")))
			for _, f := range families() {
				if parsed[f.name] == nil {
					continue
				}
				if err := enc.Encode(parsed[f.name]); err != nil {
					t.Fatal(err)
				}
			}
			if c, ok := enc.(expfmt.Closer); ok {
				if err := c.Close(); err != nil {
					t.Fatal(err)
				}
			}
			if diff := cmp.Diff(want.String(), rec.Body.String()); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
		})
	}
}

func TestMetricsEncoding(t *testing.T) {
	s := New(Options{Weir: &fixed{state: busy()}})
	for accepted, want := range map[string]string{
		"": "", "gzip": "gzip", "deflate, GZIP;q=0.5": "gzip", "gzip;q=0": "", "gzip; q=0.0": "", "br": "", "identity": "",
	} {
		rec := call(t, s, "GET", "/metrics", "", "Accept-Encoding", accepted)
		if got := rec.Header().Get("Content-Encoding"); got != want {
			t.Errorf("%q: encoding %q, want %q", accepted, got, want)
		}
		var body io.Reader = rec.Body
		if want == "gzip" {
			z, err := gzip.NewReader(body)
			if err != nil {
				t.Fatal(err)
			}
			body = z
		}
		if text, err := io.ReadAll(body); err != nil || !strings.Contains(string(text), "\nweir_ready 1\n") {
			t.Errorf("%q: %v, %d bytes", accepted, err, len(text))
		}
	}
}

func TestMetricsSelection(t *testing.T) {
	weir := &fixed{state: busyUDP()}
	s := New(Options{Weir: weir})
	has := func() map[string]bool {
		found := map[string]bool{}
		for name := range series(t, call(t, s, "GET", "/metrics?name[]=weir_ready&name[]=weir_entrypoint_sent_bytes_total&name[]=weir_router_http_requests_total"+
			"&name[]=weir_service_backends&name[]=weir_backend_up&name[]=weir_http_backend_connections", "").Body.String()) {
			name, _, _ = strings.Cut(name, "{")
			found[strings.SplitN(name, "_", 3)[1]] = true
		}
		return found
	}
	for _, tt := range []struct {
		name    string
		m       MetricsSelection
		without []string
	}{
		{"all", MetricsSelection{}, nil},
		{"no entrypoints", MetricsSelection{NoEntrypoints: true}, []string{"entrypoint"}},
		{"no routers", MetricsSelection{NoRouters: true}, []string{"router"}},
		{"no services", MetricsSelection{NoServices: true}, []string{"service", "backend"}},
		{"no backends", MetricsSelection{NoBackends: true}, []string{"backend"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s.SetMetrics(tt.m)
			want := map[string]bool{"ready": true, "entrypoint": true, "router": true, "service": true, "backend": true, "http": true}
			for _, kind := range tt.without {
				delete(want, kind)
			}
			if diff := cmp.Diff(want, has()); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
		})
	}
}

// More scrapes at the same time than maxScrapes are refused.
func TestScrapesAreLimited(t *testing.T) {
	begun, goOn := make(chan struct{}), make(chan struct{})
	m := newMetricsHandler(func() *snapshot {
		begun <- struct{}{}
		<-goOn
		return newSnapshot(&State{})
	}, func(err error) { t.Error(err) })
	done := make(chan int)
	scrape := func() {
		rec := httptest.NewRecorder()
		m.ServeHTTP(rec, httptest.NewRequest("GET", "/metrics", nil))
		done <- rec.Code
	}
	for range maxScrapes {
		go scrape()
		<-begun
	}
	go scrape()
	if code := <-done; code != 503 {
		t.Errorf("one more: status %d", code)
	}
	close(goOn)
	for range maxScrapes {
		if code := <-done; code != 200 {
			t.Errorf("status %d", code)
		}
	}
}

func TestIdleSeriesAreOmitted(t *testing.T) {
	state := busyUDP()
	unused := &HTTPStats{Requests: map[string]uint64{"2xx": 0}, Duration: Histogram{Bounds: []float64{1}}}
	state.Routers = append(state.Routers, Router{Name: "unused", Protocol: "http", HTTP: unused})
	state.Services = append(state.Services, Service{Name: "unused", Protocol: "http", HTTP: unused})
	state.Backends = append(state.Backends, Backend{
		Service: "unused", Protocol: "http", Address: "10.0.0.9:80", Health: "down", Draining: true, HTTP: unused,
	})
	weir := &fixed{state: state}
	all := series(t, scrape(t, weir))
	s := New(Options{Weir: weir, Metrics: MetricsSelection{NoIdle: true}})
	got := series(t, call(t, s, "GET", "/metrics", "").Body.String())
	var ofUnused []string
	for name, want := range all {
		value, exported := got[name]
		family, _, _ := strings.Cut(name, "{")
		ofObject := strings.Contains(name, `service="`) || strings.Contains(name, `router="`)
		outcome := strings.Contains(name, `code="`) || strings.Contains(name, `reason="`) || strings.Contains(name, `status="`)
		switch {
		case value != want, !exported && !ofObject, exported && ofObject && outcome && value == 0:
			t.Errorf("%s is %v (exported: %v), and %v among all series", name, value, exported, want)
		case exported && strings.Contains(name, `"unused"`):
			ofUnused = append(ofUnused, family)
		}
	}
	slices.Sort(ofUnused)
	want := []string{"weir_backend_draining", "weir_backend_up", "weir_backend_weight", "weir_service_backends", "weir_service_backends_in_use"}
	if diff := cmp.Diff(want, ofUnused); diff != "" {
		t.Errorf("series without traffic (-want +got):\n%s", diff)
	}
	if _, ok := got[`weir_service_queue_overflows_total{protocol="tcp",service="orders"}`]; !ok {
		t.Error("a service with traffic lacks a counter that is still zero")
	}
}
