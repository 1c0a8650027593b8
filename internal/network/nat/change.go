package nat

import "context"

// Change stands for all calls of Set and EndFlows up to some moment.
type Change struct {
	applied chan struct{}
	stopped <-chan struct{}
}

// Change returns the Change for the calls so far.
func (f *Forwarder) Change() *Change {
	var change *Change
	f.inbox.post(func(r *requests) {
		if r.change == nil {
			r.change = &Change{applied: make(chan struct{}), stopped: f.done}
		}
		change = r.change
	})
	return change
}

// Wait waits until the forwarder has applied the change, or until ctx ends. It also returns if the forwarder has failed
// to apply the change, has postponed its first rules for a firewall probe, is suspended, or has stopped.
func (c *Change) Wait(ctx context.Context) {
	select {
	case <-c.applied:
	case <-c.stopped:
	case <-ctx.Done():
	}
}

// finish ends the waits for a change, which may be nil.
func (c *Change) finish() {
	if c != nil {
		close(c.applied)
	}
}
