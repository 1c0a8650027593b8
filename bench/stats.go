package main

import "slices"

// median returns the middle value, or the mean of the two middle ones, or 0 for no values.
func median(values []float64) float64 {
	if len(values) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(values))
	half := len(sorted) / 2
	if len(sorted)%2 == 1 {
		return sorted[half]
	}
	return (sorted[half-1] + sorted[half]) / 2
}

// latencyBlocks is the number of blocks of rounds in which latencies are compared.
const latencyBlocks = 7

// blockMedians returns the medians of up to latencyBlocks runs of consecutive values. One pause of the machine decides
// the p99 of a turn, so the ratios of single rounds vary widely however many there are. The ratios of blocks converge.
func blockMedians(values []float64) []float64 {
	medians := make([]float64, min(len(values), latencyBlocks))
	for i := range medians {
		from := i * len(values) / len(medians)
		to := (i + 1) * len(values) / len(medians)
		medians[i] = median(values[from:to])
	}
	return medians
}

// ratio compares the costs of two balancers round by round. It is zero if they have no round in common.
type ratio struct {
	Median    float64
	Low, High float64 // the quartiles
}

// compare returns the ratio of two balancers' costs, which are in order of the rounds.
func compare(own, other []float64) ratio {
	n := min(len(own), len(other))
	if n == 0 {
		return ratio{}
	}
	ratios := make([]float64, n)
	for i := range ratios {
		ratios[i] = over(own[i], other[i])
	}
	slices.Sort(ratios)
	return ratio{median(ratios), ratios[n/4], ratios[n-1-n/4]}
}

// The verdicts on a ratio.
const (
	ahead = iota
	level
	behind
)

// verdict counts a ratio as a lead only if its quartiles, as they are shown, exclude 1. A loss needs only the median.
func (r ratio) verdict() int {
	switch {
	case r.Median < 1-tolerance && r.High < 0.995:
		return ahead
	case r.Median > 1+tolerance:
		return behind
	}
	return level
}
