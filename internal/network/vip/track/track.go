// Package track checks the conditions for having a virtual IP.
package track

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/internal/panics"
)

// Condition is checked periodically. Its first success counts at once.
type Condition struct {
	Name       string // such as "interface eth1"
	Check      func(context.Context) error
	Interval   time.Duration
	Fall, Rise int    // consecutive results that change the state
	Penalty    uint16 // if not zero, a failure only lowers the node's preference

	state atomic.Pointer[vip.Conditions] // nil until it is known
}

// Run checks the condition until ctx ends. It calls changed when the condition fails, and with an empty failure when the
// condition is met again.
func (c *Condition) Run(ctx context.Context, changed func(failure string)) {
	failed, contrary := false, 0
	for {
		err := panics.Call("virtual IP condition", c.Name, func() error { return c.Check(ctx) })
		if ctx.Err() != nil {
			return
		}
		contrary++
		if (err != nil) == failed {
			contrary = 0
		}
		switch {
		case !failed && err == nil:
			c.state.Store(new(vip.Conditions))
		case !failed && contrary >= c.Fall, failed && contrary >= c.Rise:
			var state vip.Conditions
			failed, contrary = !failed, 0
			if failed {
				state.Failure = "the condition on " + c.Name + " has failed: " + err.Error()
			}
			c.state.Store(&state)
			changed(state.Failure)
		}
		if backoff.Sleep(ctx, c.Interval) != nil {
			return
		}
	}
}

// All is the conditions of one address.
type All []*Condition

// State returns the combined state. It is safe for concurrent use.
func (all All) State() (sum vip.Conditions) {
	for _, c := range all {
		switch s := c.state.Load(); {
		case s == nil:
			sum.Unknown = true
		case s.Failure != "" && c.Penalty > 0:
			sum.Penalty += c.Penalty
		case s.Failure != "":
			return *s
		}
	}
	return sum
}
