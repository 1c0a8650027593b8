package control

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestEveryFollowsTheGrid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := NewLoop(nil, false), time.Now()
		time.Sleep(30 * time.Millisecond)
		var calls []int64
		l.Every(200*time.Millisecond, func(time.Time) {
			calls = append(calls, time.Since(began).Milliseconds())
			if len(calls) == 2 {
				time.Sleep(310 * time.Millisecond)
			}
		})
		time.Sleep(1200 * time.Millisecond)
		l.Close()
		if want := []int64{250, 450, 760, 950, 1150}; !slices.Equal(calls, want) {
			t.Errorf("got calls at %v ms, want %v", calls, want)
		}
	})
}
