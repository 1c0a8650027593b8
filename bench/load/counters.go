package load

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// tally has the counters shared by the goroutines of a client.
type tally struct {
	mu      sync.Mutex
	slots   []int // exchanges per slot
	latency Histogram
	res     Result
	begun   time.Time // start of the measurement
	over    bool
}

func newTally(slots int) *tally { return &tally{slots: make([]int, slots), begun: time.Now()} }

// begin resets the counters.
func (t *tally) begin() {
	t.mu.Lock()
	defer t.mu.Unlock()
	clear(t.slots)
	t.latency.Reset()
	t.res = Result{}
	t.begun = time.Now()
}

// count records an exchange. It returns false, and records nothing, after the end of the measurement.
func (t *tally) count(slot int, took time.Duration, bytes int) (more bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.over {
		return false
	}
	t.latency.Add(took)
	t.slots[slot]++
	t.res.Exchanges++
	t.res.Bytes += int64(bytes)
	return true
}

// fault records a failed connection.
func (t *tally) fault(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.over {
		t.res.fault(err)
	}
}

// checkErrors returns ErrTooManyErrors after too many errors.
func (t *tally) checkErrors() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.res.checkErrors()
}

// wait returns after d, when stop is set, or when there are too many errors.
func (t *tally) wait(stop *atomic.Bool, d time.Duration) error {
	tick := time.NewTicker(min(max(d, time.Millisecond), 20*time.Millisecond))
	defer tick.Stop()
	for until := time.Now().Add(d); time.Now().Before(until) && !stop.Load(); <-tick.C {
		if err := t.checkErrors(); err != nil {
			return err
		}
	}
	return t.checkErrors()
}

// firstLimit is how long a measurement goes on if it has no exchange yet: on a busy machine, a short one would have none.
const firstLimit = 20 * time.Second

// measure measures for d after a warm-up, or until the first exchange. It calls measuring in between.
func (t *tally) measure(stop *atomic.Bool, warm, d time.Duration, measuring func()) (Result, error) {
	err := t.wait(stop, warm)
	for limit := time.Now().Add(connectLimit); err == nil && !t.connected() && !stop.Load() && time.Now().Before(limit); {
		err = t.wait(stop, time.Millisecond)
	}
	if err == nil {
		measuring()
		t.begin()
		err = t.wait(stop, d)
	}
	for limit := time.Now().Add(firstLimit); err == nil && t.empty() && !stop.Load() && time.Now().Before(limit); {
		err = t.wait(stop, d/10)
	}
	return t.end(), err
}

// connectLimit is how long a warm-up is extended, so that the first handshakes do not count as the cost of requests.
const connectLimit = 2 * time.Second

// connected reports whether every slot has had an exchange, or there was an error.
func (t *tally) connected() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.res.Errors > 0 || !slices.Contains(t.slots, 0)
}

// empty reports whether there has been no exchange.
func (t *tally) empty() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.res.Exchanges == 0
}

// end ends the measurement and returns its result.
func (t *tally) end() Result {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.over = true
	res := t.res
	res.Elapsed = time.Since(t.begun)
	res.setLatencies(&t.latency)
	for _, n := range t.slots {
		if n == 0 {
			res.Stalled++
		}
	}
	return res
}
