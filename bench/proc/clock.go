package proc

import (
	"maps"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// Clock measures the CPU time of all processes of this machine, threads of the kernel included. It is exact to the nanosecond, where Busy
// counts ticks, but knows only the processes that existed when it was made.
type Clock struct {
	last map[int]time.Duration // by PID
}

// NewClock returns a clock that starts now.
func NewClock() (*Clock, error) {
	all, err := readStats()
	if err != nil {
		return nil, err
	}
	return ClockOf(slices.Collect(maps.Keys(all))), nil
}

// ClockOf returns a clock that starts now and measures only the given processes.
func ClockOf(pids []int) *Clock {
	c := &Clock{last: make(map[int]time.Duration, len(pids))}
	for _, pid := range pids {
		c.last[pid] = 0
	}
	c.Lap()
	return c
}

// Lap returns the CPU time since the last call.
func (c *Clock) Lap() (used time.Duration) {
	for pid, before := range c.last {
		const scheduled = 2 // CPUCLOCK_SCHED; the ID is that of clock_getcpuclockid(3)
		var now unix.Timespec
		if unix.ClockGettime(int32(^pid<<3|scheduled), &now) != nil {
			delete(c.last, pid) // it has exited
			continue
		}
		c.last[pid] = time.Duration(now.Nano())
		used += max(0, c.last[pid]-before)
	}
	return used
}
