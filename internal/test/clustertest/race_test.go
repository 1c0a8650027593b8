//go:build system && race

package clustertest

// raceEnabled reports whether the race detector is on, which makes weir slower.
const raceEnabled = true

// clusterDelay multiplies the time limits, because the clusters share the CPUs with other tests, and the race detector makes
// them slower.
const clusterDelay = 4
