package upstream

import (
	"testing"
	"time"
)

func TestBriefSilenceOfActiveServerIsNoFailure(t *testing.T) {
	backends := backendsOf(1, 1)
	active := backends[0]
	p := poolOf(Options{ActiveStandby: true, Active: active}, backends...)
	ignore := func(from, to time.Duration) int {
		for at := from; at <= to; at += 500 * time.Millisecond {
			p.Unanswered(active, start.Add(at), start.Add(at+time.Second))
		}
		return p.ConnResults(active).Failures
	}
	if got := ignore(time.Second, 3*time.Second); got != 0 {
		t.Errorf("got %d failures in 2 s, want none", got)
	}
	p.Succeeded(active, start.Add(5*time.Second))
	if got := ignore(6*time.Second, 9*time.Second); got != 2 {
		t.Errorf("got %d failures in 3 s, want 2", got)
	}
}
