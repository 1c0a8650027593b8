package admin

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/weirlb/weir/admin/internal/promtext"
)

// maxScrapes limits the concurrent requests for metrics.
const maxScrapes = 4

// metricsHandler serves /metrics. It uses client_golang only for the Go runtime and the process, because that library
// needs many times more CPU time for a large configuration.
type metricsHandler struct {
	snapshot func() *snapshot
	families []family
	runtime  *prometheus.Registry
	slots    chan struct{}
	failed   func(error)
}

func newMetricsHandler(snapshot func() *snapshot, failed func(error)) *metricsHandler {
	runtime := prometheus.NewRegistry()
	runtime.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	all := slices.Concat(traefikFamilies(), families())
	return &metricsHandler{snapshot, all, runtime, make(chan struct{}, maxScrapes), failed}
}

// ServeHTTP responds in the format and encoding that the client prefers. ?name[]= selects metrics.
func (m *metricsHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	select {
	case m.slots <- struct{}{}:
		defer func() { <-m.slots }()
	default:
		http.Error(w, fmt.Sprintf("limit of %d concurrent requests reached, try again later", maxScrapes), http.StatusServiceUnavailable)
		return
	}
	format := expfmt.NegotiateAccept(r.Header, expfmt.DefaultOpenMetricsAcceptedFormats()...)
	h := w.Header()
	h.Set("Content-Type", string(format))
	h.Add("Vary", "Accept, Accept-Encoding")
	var out io.Writer = w
	if acceptsGzip(r.Header.Get("Accept-Encoding")) {
		h.Set("Content-Encoding", "gzip")
		// The text is repetitive, so the fastest level compresses almost as well as the best.
		z, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // fails only for unknown levels
		defer z.Close()
		out = z
	}
	if err := m.write(out, format, r.URL.Query()["name[]"]); err != nil {
		m.failed(err)
	}
}

// acceptsGzip reports whether a value of Accept-Encoding allows gzip.
func acceptsGzip(accepted string) bool {
	for part := range strings.SplitSeq(accepted, ",") {
		coding, weight, _ := strings.Cut(strings.ReplaceAll(part, " ", ""), ";q=")
		if strings.EqualFold(coding, "gzip") {
			q, err := strconv.ParseFloat(weight, 64)
			return weight == "" || (err == nil && q > 0)
		}
	}
	return false
}

// write writes the metrics with these names, or all if there are none.
func (m *metricsHandler) write(out io.Writer, format expfmt.Format, names []string) error {
	selected := func(name string) bool { return len(names) == 0 || slices.Contains(names, name) }
	runtime, err := m.runtime.Gather()
	if err != nil {
		return err
	}
	enc := expfmt.NewEncoder(out, format)
	for _, f := range runtime {
		if selected(f.GetName()) {
			if err := enc.Encode(f); err != nil {
				return err
			}
		}
	}
	switch format.FormatType() {
	case expfmt.TypeTextPlain, expfmt.TypeOpenMetrics:
		w := promtext.NewWriter(out, format.FormatType() == expfmt.TypeOpenMetrics)
		m.writeFamilies(w, selected)
		if err := w.Err(); err != nil {
			return err
		}
	default:
		if err := m.convert(enc, selected); err != nil {
			return err
		}
	}
	if c, ok := enc.(expfmt.Closer); ok {
		return c.Close() // the last line of OpenMetrics
	}
	return nil
}

func (m *metricsHandler) writeFamilies(w *metricWriter, selected func(string) bool) {
	s := m.snapshot()
	for i := range m.families {
		if f := &m.families[i]; selected(f.name) {
			w.Begin(f.name, f.help, f.kind)
			f.write(w, s)
		}
	}
	w.Flush()
}

// convert writes the metrics in a format that metricWriter does not have, such as protocol buffers, which is slow.
func (m *metricsHandler) convert(enc expfmt.Encoder, selected func(string) bool) error {
	var text bytes.Buffer
	m.writeFamilies(promtext.NewWriter(&text, false), selected)
	parser := expfmt.NewTextParser(model.LegacyValidation)
	parsed, err := parser.TextToMetricFamilies(&text)
	if err != nil {
		return err
	}
	for i := range m.families {
		if f := parsed[m.families[i].name]; f != nil {
			if err := enc.Encode(f); err != nil {
				return err
			}
		}
	}
	return nil
}
