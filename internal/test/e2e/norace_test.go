//go:build !race

package e2e_test

// raceMemory is the factor by which the race detector increases the memory of a program.
const raceMemory = 1

// bulkMiB is the size of large transfers. It is far above the memory that weir may take.
const bulkMiB = 256
