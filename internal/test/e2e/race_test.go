//go:build race

package e2e_test

// raceMemory is the factor by which the race detector increases the memory of a program.
const raceMemory = 10

// bulkMiB is the size of large transfers. They show races with less, and what memory they take without the race detector.
const bulkMiB = 64
