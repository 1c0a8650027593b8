package main

import (
	"testing"

	"github.com/weirlb/weir/bench/load"
)

// The added latency is the difference of two curves at a quantile, or at the next one recorded.
func TestAdded(t *testing.T) {
	s := sample{
		Capacity: 1000, Offered: 700,
		Latencies: []load.Point{{Quantile: 0.5, MS: 3}, {Quantile: 0.99, MS: 10}, {Quantile: 1, MS: 50}},
		Direct:    []load.Point{{Quantile: 0.5, MS: 1}, {Quantile: 0.99, MS: 4}, {Quantile: 0.999, MS: 20}, {Quantile: 1, MS: 25}},
	}
	for q, want := range map[float64]float64{0.5: 2, 0.99: 6, 0.999: 30} {
		if got := added(s, q); !near(got, want) {
			t.Errorf("added at %v: %v ms, want %v", q, got, want)
		}
	}
	r := &row{Balancer: "weir", Samples: []sample{s}}
	if got, want := addition(r), "weir adds 2.000 at p50, 6.000 at p99, 30.000 at p99.9 ms, at 700 of at most 1,000 a second"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if got := addition(&row{Samples: []sample{{}}}); got != "" {
		t.Errorf("%q of a scenario that does not ask", got)
	}
}
