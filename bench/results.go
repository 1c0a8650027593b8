package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"
)

// The names of the rows that are not rivals.
const (
	weirName     = "weir"
	relayName    = "weir-relay" // the README's first command
	baselineName = "baseline"   // an earlier weir
	directName   = "direct"     // no balancer
)

// results is everything that a run found, as -json writes it.
type results struct {
	Date      time.Time     `json:"date"`
	Command   string        `json:"command"`
	Machine   machine       `json:"machine"`
	Rounds    int           `json:"rounds"`
	Turn      time.Duration `json:"turnNanoseconds"`
	Entrants  []*entrant    `json:"balancers"`
	Scenarios []*outcome    `json:"scenarios"`
	Defaults  []*outcome    `json:"defaults,omitempty"` // see measureDefaults
	Quiet     *quietResults `json:"quiet,omitempty"`
}

// entrant is a balancer in this run.
type entrant struct {
	Name    string `json:"name"`
	Version string `json:"version,omitempty"`
	Path    string `json:"-"`

	balancer balancer
}

// outcome is the result of a scenario.
type outcome struct {
	Name    string  `json:"name"`
	Title   string  `json:"title"`
	Unit    unit    `json:"unit,omitempty"`
	Pattern string  `json:"pattern,omitempty"` // of the traffic, with default settings
	Loops   int     `json:"loops,omitempty"`   // if they differ from the default settings
	Offered float64 `json:"offered,omitempty"` // exchanges per second, if the rate is fixed
	Target  float64 `json:"target,omitempty"`
	Rows    []*row  `json:"rows"` // of the balancers that support the scenario
}

// row is one balancer in one scenario.
type row struct {
	Balancer string   `json:"balancer"`
	Failed   string   `json:"failed,omitempty"`
	Samples  []sample `json:"samples,omitempty"` // by round; none after a failure
	Total    sample   `json:"total,omitzero"`    // of all rounds, with default settings
}

// sample is one turn of one balancer. Latencies are microseconds.
type sample struct {
	Cost   float64 `json:"cost"`
	Rate   float64 `json:"rate,omitempty"` // exchanges per second
	P50    int64   `json:"p50,omitempty"`
	P99    int64   `json:"p99,omitempty"`
	P999   int64   `json:"p999,omitempty"`
	Max    int64   `json:"max,omitempty"`
	Errors int     `json:"errors,omitempty"` // failed connections and lost datagrams
}

func (r *row) record(s sample, err error) {
	r.Samples = append(r.Samples, s)
	if err != nil {
		r.Failed, r.Samples = err.Error(), nil
	}
}

// values returns one figure of every sample.
func (r *row) values(figure func(sample) float64) (all []float64) {
	for _, s := range r.Samples {
		all = append(all, figure(s))
	}
	return all
}

func (r *row) costs() []float64 { return r.values(func(s sample) float64 { return s.Cost }) }

func isRival(name string) bool {
	return name != weirName && name != relayName && name != baselineName && name != directName
}

func (o *outcome) add(balancer string) *row {
	r := &row{Balancer: balancer}
	o.Rows = append(o.Rows, r)
	return r
}

// row returns the row of a balancer, or an empty one.
func (o *outcome) row(balancer string) *row {
	for _, r := range o.Rows {
		if r.Balancer == balancer {
			return r
		}
	}
	return new(row)
}

// overloaded reports whether a balancer did not sustain the fixed rate.
func (o *outcome) overloaded(r *row) bool {
	return median(r.values(func(s sample) float64 { return s.Rate })) < 0.9*o.Offered
}

// cheapest returns the rival with the lowest median cost, or an empty row.
func (o *outcome) cheapest() *row {
	best := new(row)
	for _, r := range o.Rows {
		if isRival(r.Balancer) && len(r.Samples) > 0 && !o.overloaded(r) &&
			(len(best.Samples) == 0 || median(r.costs()) < median(best.costs())) {
			best = r
		}
	}
	return best
}

// distant reports whether a rival is far behind the cheapest one.
func (o *outcome) distant(r *row) bool {
	return isRival(r.Balancer) && compare(r.costs(), o.cheapest().costs()).Median > distantFactor
}

// ratioTo compares weir with another balancer.
func (o *outcome) ratioTo(other *row) ratio {
	if own := o.row(weirName); !o.overloaded(own) && !o.overloaded(other) {
		return compare(own.costs(), other.costs())
	}
	return ratio{}
}

// score returns weir's ratio to the cheapest rival, rounded as it is shown, or 0.
func (o *outcome) score() float64 { return math.Round(100*o.ratioTo(o.cheapest()).Median) / 100 }

// latencyFigure is a percentile that samples have.
type latencyFigure struct {
	name string
	of   func(sample) float64
}

var percentiles = []latencyFigure{
	{"p50", func(s sample) float64 { return float64(s.P50) }},
	{"p99", func(s sample) float64 { return float64(s.P99) }},
	{"p99.9", func(s sample) float64 { return float64(s.P999) }},
}

// direct returns a latency without a balancer, or 0 if it was not measured.
func (o *outcome) direct(p latencyFigure) float64 { return median(o.row(directName).values(p.of)) }

// added returns what a balancer adds to a latency of the same round without a balancer, but at least the resolution, 1 µs.
func (o *outcome) added(r *row, p latencyFigure) (all []float64) {
	direct := o.row(directName).Samples
	for i := range min(len(r.Samples), len(direct)) {
		all = append(all, max(p.of(r.Samples[i])-p.of(direct[i]), 1))
	}
	return all
}

// latencyRatio compares the latency that weir adds with the rival that adds the least. It ignores rivals that have
// stopped early, because a few rounds do not resolve a percentile.
func (o *outcome) latencyRatio(p latencyFigure) (rival string, _ ratio) {
	own := o.row(weirName)
	var best []float64
	for _, r := range o.Rows {
		if !isRival(r.Balancer) || len(r.Samples) < len(own.Samples) || o.overloaded(r) {
			continue
		}
		if added := o.added(r, p); best == nil || median(added) < median(best) {
			rival, best = r.Balancer, added
		}
	}
	return rival, compare(blockMedians(o.added(own, p)), blockMedians(best))
}

// failed reports whether a balancer could not be measured.
func (r *results) failed() bool {
	return slices.ContainsFunc(r.Scenarios, func(o *outcome) bool {
		return slices.ContainsFunc(o.Rows, func(r *row) bool { return r.Failed != "" })
	})
}

var indentedSample = regexp.MustCompile(`\{\s+"cost":[^}]*\}`)

// write saves the results with one line for each sample.
func (r *results) write(path string) error {
	text, err := json.MarshalIndent(r, "", " ")
	if err != nil {
		return fmt.Errorf("results: %w", err)
	}
	text = indentedSample.ReplaceAllFunc(text, func(s []byte) []byte { return bytes.Join(bytes.Fields(s), nil) })
	return writeWhole(path, append(text, '\n'))
}

func readResults(path string) (*results, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("results: %w", err)
	}
	var r results
	if err := json.Unmarshal(text, &r); err != nil {
		return nil, fmt.Errorf("results %s: %w", path, err)
	}
	if r.Turn == 0 || len(r.Scenarios) == 0 {
		return nil, fmt.Errorf("%s has no results of `go run ./bench`", path)
	}
	return &r, nil
}

// prepare makes the directory that results will go to, before they have taken
// their time.
func prepare(pattern string) error {
	if pattern == "" {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(pattern), 0o755); err != nil {
		return fmt.Errorf("results: %w", err)
	}
	return nil
}

// save writes results to a file, whole or not at all.
func save(path string, results any) error {
	text, err := json.MarshalIndent(results, "", "  ")
	if err != nil {
		return fmt.Errorf("results: %w", err)
	}
	return writeWhole(path, append(text, '\n'))
}

// writeWhole writes a file, whole or not at all.
func writeWhole(path string, text []byte) error {
	part := path + ".part"
	if err := os.WriteFile(part, text, 0o644); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	if err := os.Rename(part, path); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}
