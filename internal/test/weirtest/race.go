//go:build race

package weirtest

// raceEnabled is what Raced returns.
const raceEnabled = true

// Raced reports whether tests, and the programs that they build, use the race detector.
func Raced() bool { return raceEnabled }
