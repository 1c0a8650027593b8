package cadence

import (
	"testing"
	"testing/synctest"
	"time"
)

const ms = time.Millisecond

func TestNext(t *testing.T) {
	g := NewGrid()
	origin := *g.origin.Load()
	for after, want := range map[time.Duration]time.Duration{-60: -50, -50: 0, 0: 50, 49: 50, 50: 100, 1001: 1050} {
		if got := g.Next(origin.Add(after*ms), 50*ms).Sub(origin); got != want*ms {
			t.Errorf("after %v: got %v, want %v", after*ms, got, want*ms)
		}
	}
}

func TestWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewGrid()
		for _, tt := range []struct {
			grid                  *Grid
			phase, d, sleep, tick time.Duration
		}{
			{g, 0, 500 * ms, 500 * ms, 500 * ms},
			{g, 24 * ms, 500 * ms, 476 * ms, 476 * ms},
			{g, 480 * ms, 500 * ms, 520 * ms, 20 * ms},
			{g, 7 * ms, 20 * ms, 20 * ms, 13 * ms},
			{nil, 7 * ms, 500 * ms, 500 * ms, 500 * ms},
		} {
			g.Restart()
			time.Sleep(tt.phase)
			sleep, tick := tt.grid.Adjust(tt.d), tt.grid.UntilNext(tt.d)
			if sleep != tt.sleep || tick != tt.tick {
				t.Errorf("%+v: got a pause of %v, and the next tick in %v", tt, sleep, tick)
			}
		}
	})
}
