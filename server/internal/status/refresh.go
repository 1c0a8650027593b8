package status

import (
	"sync"
	"time"
)

// counterRefresher collects the byte counters of the event loops before they are shown. It limits how often that is done, and how
// long a caller waits for a busy loop.
type counterRefresher struct {
	mu      sync.Mutex
	last    time.Time
	running chan struct{} // closed at the end of the refresh in progress; nil = none
}

const (
	countersTTL  = 50 * time.Millisecond  // how long counters count as current
	countersWait = 100 * time.Millisecond // how long a caller waits for a refresh
)

func (f *counterRefresher) refresh(sync func(), now time.Time) {
	f.mu.Lock()
	if f.running == nil {
		if now.Sub(f.last) < countersTTL {
			f.mu.Unlock()
			return
		}
		done := make(chan struct{})
		f.running = done
		go func() {
			sync()
			f.mu.Lock()
			f.last, f.running = time.Now(), nil
			f.mu.Unlock()
			close(done)
		}()
	}
	running := f.running
	f.mu.Unlock()
	timer := time.NewTimer(countersWait)
	defer timer.Stop()
	select {
	case <-running:
	case <-timer.C:
	}
}
