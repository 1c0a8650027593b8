package weirtest

import "runtime"

// AddSpareProcessors raises GOMAXPROCS above the number of event loops that the tests of a package run at a time. Call it in
// TestMain. A loop keeps its processor while it waits in epoll_wait, so without a spare one the goroutines of the test wait
// up to 10 ms for the runtime to take it back, at every round trip. The server adds a processor for the same reason.
//
// The default of -test.parallel is set before TestMain runs and does not change.
func AddSpareProcessors() {
	const processors = 2*2 + 1 // two parallel tests with two loops each
	runtime.GOMAXPROCS(max(runtime.GOMAXPROCS(0), processors))
}

// AllocsPerRun is like testing.AllocsPerRun, but does not set GOMAXPROCS to 1. Use it if f waits for an event loop.
func AllocsPerRun(runs int, f func()) float64 {
	f() // warm up
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range runs {
		f()
	}
	runtime.ReadMemStats(&after)
	return float64((after.Mallocs - before.Mallocs) / uint64(runs))
}
