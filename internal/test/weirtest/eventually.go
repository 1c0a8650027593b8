package weirtest

import (
	"testing"
	"time"
)

// pollInterval is the shortest time between two checks of a condition.
const pollInterval = 5 * time.Millisecond

// Eventually fails the test unless cond becomes true within d. Use it for other processes and the kernel, where there is no
// event to wait for. Within a process, use a channel.
func Eventually(t testing.TB, d time.Duration, cond func() bool, msg string) {
	t.Helper()
	if !Poll(d, cond) {
		t.Fatalf("after %v still not: %s", d, msg)
	}
}

// Await is Eventually for expensive conditions, which it checks only twenty times a second. lacks returns what is still
// missing; empty = nothing.
func Await(t testing.TB, d time.Duration, lacks func() string) {
	t.Helper()
	for deadline := time.Now().Add(d); ; time.Sleep(10 * pollInterval) {
		late := time.Now().After(deadline)
		switch wrong := lacks(); {
		case wrong == "":
			return
		case late:
			t.Fatalf("after %v still: %s", d, wrong)
		}
	}
}

// Poll reports whether cond became true within d. It checks at once and, if needed, at the end. The checks
// become less frequent during a long wait, so that they do not take CPU time from the work that the test waits for.
func Poll(d time.Duration, cond func() bool) bool {
	began := time.Now()
	for !cond() {
		waited := time.Since(began)
		if waited > d {
			return cond()
		}
		time.Sleep(min(pollInterval+waited/10, 10*pollInterval))
	}
	return true
}
