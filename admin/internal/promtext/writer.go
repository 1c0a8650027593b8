// Package promtext encodes metrics in the text formats of Prometheus and OpenMetrics.
package promtext

import (
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Kind is the type of a metric.
type Kind string

// The kinds, as Prometheus names them.
const (
	Counter   Kind = "counter"
	Gauge     Kind = "gauge"
	Histogram Kind = "histogram"
)

type family struct {
	name, help string
	kind       Kind
}

// Writer streams metric families through a small buffer, because ten thousand services have a million series.
type Writer struct {
	out         io.Writer
	buf         []byte
	err         error // the first error from out; later output is discarded
	openMetrics bool
	family      family
	headed      bool // the family's HELP and TYPE lines have been written
}

const bufferSize = 32 << 10

// NewWriter returns a Writer for the format of Prometheus, or else of OpenMetrics.
func NewWriter(out io.Writer, openMetrics bool) *Writer {
	return &Writer{out: out, buf: make([]byte, 0, bufferSize+4<<10), openMetrics: openMetrics}
}

// Flush writes the buffer.
func (w *Writer) Flush() {
	if w.err == nil && len(w.buf) > 0 {
		_, w.err = w.out.Write(w.buf)
	}
	w.buf = w.buf[:0]
}

// Begin begins a family. Without series, nothing is written.
func (w *Writer) Begin(name, help string, kind Kind) {
	w.family = family{name, help, kind}
	w.headed = false
}

// Err returns the first error of the output.
func (w *Writer) Err() error { return w.err }

func (w *Writer) head() {
	w.headed = true
	name, escape := w.family.name, helpEscapes
	if w.openMetrics {
		escape = labelEscapes
		if w.family.kind == Counter {
			name = strings.TrimSuffix(name, "_total")
		}
	}
	w.buf = append(append(w.buf, "# HELP "...), name...)
	w.buf = append(append(w.buf, ' '), escape.Replace(w.family.help)...)
	w.buf = append(append(w.buf, "\n# TYPE "...), name...)
	w.buf = append(append(append(w.buf, ' '), w.family.kind...), '\n')
}

// name begins a line, up to the labels.
func (w *Writer) name(suffix string) {
	if !w.headed {
		w.head()
	}
	if len(w.buf) >= bufferSize {
		w.Flush()
	}
	w.buf = append(append(w.buf, w.family.name...), suffix...)
}

// labels writes a label set and the space after it.
func (w *Writer) labels(all Labels) {
	if len(all) == 0 {
		w.buf = append(w.buf, ' ')
		return
	}
	between := byte('{')
	for _, l := range all {
		w.buf = append(append(w.buf, between), l...)
		between = ','
	}
	w.buf = append(w.buf, '}', ' ')
}

// Sample writes a series.
func (w *Writer) Sample(of Labels, v float64) {
	w.name("")
	w.labels(of)
	w.value(v)
}

// SampleWith writes a series with an additional label, which it inserts in sorted order.
func (w *Writer) SampleWith(of Labels, name, value string, v float64) {
	w.name("")
	between, written := byte('{'), false
	further := func() {
		w.buf = append(append(append(w.buf, between), name...), '=', '"')
		w.buf = append(append(w.buf, escaped(value)...), '"')
		between, written = ',', true
	}
	for _, l := range of {
		if !written && name < l {
			further()
		}
		w.buf = append(append(w.buf, between), l...)
		between = ','
	}
	if !written {
		further()
	}
	w.buf = append(w.buf, '}', ' ')
	w.value(v)
}

// Reasons writes a series for each reason, with - replaced by _: client_abort for client-abort. If sparse is set, it
// omits the reasons that have not occurred.
func (w *Writer) Reasons(of Labels, byReason map[string]uint64, sparse bool) {
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		if n := byReason[reason]; n > 0 || !sparse {
			w.SampleWith(of, "reason", strings.ReplaceAll(reason, "-", "_"), float64(n))
		}
	}
}

// Histogram writes the series of a histogram. counts is not cumulative.
func (w *Writer) Histogram(of Labels, bounds []float64, counts []uint64, sum float64) {
	total := uint64(0)
	bucket := func(bound float64) {
		w.name("_bucket")
		w.labels(of)
		if len(of) == 0 {
			w.buf[len(w.buf)-1] = '{'
		} else {
			w.buf = append(w.buf[:len(w.buf)-len("} ")], ',')
		}
		w.buf = append(w.appendFloat(append(w.buf, `le="`...), bound), `"} `...)
		w.count(total)
	}
	for i, bound := range bounds {
		if i < len(counts) {
			total += counts[i]
		}
		bucket(bound)
	}
	for i := len(bounds); i < len(counts); i++ {
		total += counts[i]
	}
	bucket(math.Inf(1))
	w.name("_sum")
	w.labels(of)
	w.value(sum)
	w.name("_count")
	w.labels(of)
	w.count(total)
}

// value ends a line.
func (w *Writer) value(v float64) { w.buf = append(w.appendFloat(w.buf, v), '\n') }

// count ends a line with a number of observations, which is an integer in OpenMetrics.
func (w *Writer) count(n uint64) {
	if w.openMetrics {
		w.buf = append(strconv.AppendUint(w.buf, n, 10), '\n')
		return
	}
	w.value(float64(n))
}

func (w *Writer) appendFloat(dst []byte, v float64) []byte {
	const short = 1_000_000 // from here on, the format 'g' has an exponent
	if v == math.Trunc(v) && math.Abs(v) < short {
		dst = strconv.AppendInt(dst, int64(v), 10)
		if w.openMetrics {
			dst = append(dst, ".0"...)
		}
		return dst
	}
	return strconv.AppendFloat(dst, v, 'g', -1, 64)
}

// Characters that both formats escape in help texts and in label values. OpenMetrics escapes the same in both.
var (
	helpEscapes  = strings.NewReplacer(`\`, `\\`, "\n", `\n`)
	labelEscapes = strings.NewReplacer(`\`, `\\`, "\n", `\n`, `"`, `\"`)
)

// escaped escapes a label value. Invalid UTF-8 is replaced.
func escaped(value string) string {
	for i := range len(value) {
		if c := value[i]; c == '\\' || c == '\n' || c == '"' || c >= 0x80 {
			return labelEscapes.Replace(strings.ToValidUTF8(value, "\ufffd"))
		}
	}
	return value
}

// Labels is a sorted list of encoded labels, such as service="shop".
type Labels []string

// LabelsOf encodes alternating names and values. The names must be sorted.
func LabelsOf(pairs ...string) Labels {
	all := make(Labels, 0, len(pairs)/2)
	for i := 0; i < len(pairs); i += 2 {
		all = append(all, pairs[i]+`="`+escaped(pairs[i+1])+`"`)
	}
	return all
}
