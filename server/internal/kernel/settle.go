package kernel

import (
	"context"
	"sync"
	"time"
)

// confirmWait limits the wait for a change. The rules are loaded first, but the confirmation also takes a dump of all
// flows, which is slow and rate-limited if there are many.
const confirmWait = time.Second

// change is an update of the rules that has been passed to package nat.
type change struct {
	confirm func(done func()) // requests a confirmation
	once    sync.Once
	done    <-chan struct{}
}

// wait requests the confirmation on its first call, so that a change costs no dump unless somebody waits for it.
func (c *change) wait(ctx context.Context) {
	c.once.Do(func() {
		confirmed, cancel := context.WithTimeout(context.Background(), confirmWait)
		c.done = confirmed.Done()
		c.confirm(cancel)
	})
	select {
	case <-c.done:
	case <-ctx.Done():
	}
}

// Settle implements control.Settler. It does not wait for the continuous adjustment of shares.
func (k *Forwarder) Settle(ctx context.Context) {
	if c := k.lastChange.Load(); c != nil {
		c.wait(ctx)
	}
}
