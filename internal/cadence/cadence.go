// Package cadence makes the periodic tasks of a process run at the same moments. Waking an idle Go process costs more
// than most of these tasks do, and timers that expire together share one wake-up.
package cadence

import (
	"sync/atomic"
	"time"
)

// step is the distance between the times that Round returns.
const step = 50 * time.Millisecond

// Grid counts intervals from a common origin. It is safe for concurrent use. A nil Grid aligns nothing.
type Grid struct{ origin atomic.Pointer[time.Time] }

// NewGrid returns a grid that begins now.
func NewGrid() *Grid {
	g := new(Grid)
	g.Restart()
	return g
}

// Restart makes the grid begin now, so that it matches tickers that have just been started without it.
func (g *Grid) Restart() { g.origin.Store(new(time.Now())) }

// Next returns the first multiple of interval after t, so at most one interval later.
func (g *Grid) Next(t time.Time, interval time.Duration) time.Time {
	if g == nil {
		return t.Add(interval)
	}
	elapsed := t.Sub(*g.origin.Load()) % interval
	if elapsed < 0 {
		elapsed += interval
	}
	return t.Add(interval - elapsed)
}

// UntilNext returns the time until the next multiple of interval. A timer that is reset to it whenever it expires acts
// like a ticker.
func (g *Grid) UntilNext(interval time.Duration) time.Duration {
	return time.Until(g.Next(time.Now(), interval))
}

// Round moves a deadline onto the grid, by at most 25 ms.
func (g *Grid) Round(deadline time.Time) time.Time {
	if g == nil {
		return deadline
	}
	return g.Next(deadline.Add(-step/2), step)
}

// Adjust rounds the end of a pause that begins now, unless the pause is shorter than 200 ms.
func (g *Grid) Adjust(pause time.Duration) time.Duration {
	if pause < 4*step {
		return pause
	}
	return time.Until(g.Round(time.Now().Add(pause)))
}
