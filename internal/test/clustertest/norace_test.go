//go:build system && !race

package clustertest

// raceEnabled reports whether the race detector is on.
const raceEnabled = false

// clusterDelay multiplies the time limits, because the clusters share the CPUs with other tests.
const clusterDelay = 2
