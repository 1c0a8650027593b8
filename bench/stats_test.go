package main

import (
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func near(a, b float64) bool { return math.Abs(a-b) < 1e-9 }

func TestMedian(t *testing.T) {
	for want, values := range map[float64][]float64{0: nil, 7: {7}, 10: {12, 8, 10}, 2.5: {4, 1, 3, 2}} {
		if got := median(values); got != want {
			t.Errorf("median(%v) = %v, want %v", values, got, want)
		}
	}
}

func TestBlockMedians(t *testing.T) {
	for _, tt := range []struct{ values, want []float64 }{
		{nil, nil},
		{[]float64{3, 900}, []float64{3, 900}},
		{[]float64{1, 2, 3, 4, 5, 6, 7, 9}, []float64{1, 2, 3, 4, 5, 6, 8}},
		{slices.Repeat([]float64{4, 900, 3}, 7), slices.Repeat([]float64{4}, 7)},
	} {
		if got := blockMedians(tt.values); !slices.Equal(got, tt.want) {
			t.Errorf("blockMedians(%v) = %v, want %v", tt.values, got, tt.want)
		}
	}
}

func TestCompare(t *testing.T) {
	tests := []struct {
		name       string
		own, other []float64
		want       ratio
	}{
		{name: "half", own: []float64{5, 5}, other: []float64{10, 10}, want: ratio{0.5, 0.5, 0.5}},
		{name: "a slow round for both", own: []float64{5, 10, 5}, other: []float64{10, 20, 10}, want: ratio{0.5, 0.5, 0.5}},
		{name: "one round the other way", own: []float64{8, 12, 9}, other: []float64{10, 10, 10}, want: ratio{0.9, 0.8, 1.2}},
		{name: "outliers", own: []float64{1, 16, 9, 30, 90}, other: []float64{10, 20, 10, 30, 10}, want: ratio{0.9, 0.8, 1}},
		{name: "no rival", own: []float64{8}, want: ratio{}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got := compare(tt.own, tt.other)
			if !near(got.Median, tt.want.Median) || !near(got.Low, tt.want.Low) || !near(got.High, tt.want.High) {
				t.Errorf("%+v, want %+v", got, tt.want)
			}
		})
	}
}

// A balancer that costs k times as much in every round has a ratio of k, whatever the differences between rounds.
func TestCompareFindsTheFactor(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		k := rapid.Float64Range(0.01, 100).Draw(t, "k")
		other := rapid.SliceOfN(rapid.Float64Range(0.1, 1000), 1, 9).Draw(t, "other")
		own := make([]float64, len(other))
		for i := range other {
			own[i] = k * other[i]
		}
		got := compare(own, other)
		for _, r := range []float64{got.Median, got.Low, got.High} {
			if math.Abs(r/k-1) > 1e-9 {
				t.Errorf("%+v, want %v", got, k)
			}
		}
	})
}
