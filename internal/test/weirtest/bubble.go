package weirtest

import (
	"runtime"
	"testing"
	"testing/synctest"
)

// Bubble runs f with virtual time, as synctest.Test does, on one processor. With several, timers of a bubble can fire on
// two threads at once and crash the race detector (golang/go#78156). The order of events at the same virtual time is
// undefined anyway.
func Bubble(t *testing.T, f func(*testing.T)) {
	t.Helper()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, f)
}
