package rollout

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/history"
	"github.com/weirlb/weir/server/internal/reload"
)

// rollouts is what a node knows of the one configuration that it tries or expects. Its methods are safe for concurrent use.
type rollouts struct {
	mu      sync.Mutex
	current *reservation           // nil = none
	last    *reservation           // the one before
	answers map[string]chan answer // of other nodes, by rollout
	compile sync.Mutex             // held while an offered configuration is compiled, which takes memory
	taking  sync.Mutex             // held while an offered configuration is activated

}

// reservation keeps a node for one rollout.
type reservation struct {
	id      string
	node    string // that tries the configuration; empty without a cluster
	by      string
	sum     uint64            // ClusterSum of the configuration
	expires time.Time         // after that, its node is considered dead
	own     bool              // this node is the one that tries it
	asking  bool              // it has not begun, because it asks the others; under the lock
	ended   chan struct{}     // closed at the end
	err     error             // why it was not applied; valid after ended
	offered *reload.Candidate // of another node's rollout

	// The trial of another node's rollout, under the lock.
	commit chan *history.Revision // nil = there is none on this node
	result error                  // errPending while it runs
}

// busyError says that another rollout is under way.
type busyError struct{ *reservation }

func (e busyError) Error() string {
	where, by := "", ""
	if e.node != "" {
		where = " at " + e.node
	}
	if e.by != "" {
		by = " by " + e.by
	}
	return fmt.Sprintf("another configuration is being applied%s%s: wait for its end", by, where)
}

// errSilent ends a rollout whose node has died.
var errSilent = errors.New("the node that tried the configuration has not answered since, so no other node takes it")

// reserve begins a rollout. If two nodes begin at the same time, the one whose name comes first goes on.
func (x *rollouts) reserve(r *reservation, now time.Time) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	r.ended = make(chan struct{})
	if c := x.current; c != nil {
		switch {
		case now.After(c.expires):
			x.end(c, errSilent)
		case c.own && c.asking && !r.own && r.node < c.node:
			x.end(c, busyError{r})
		default:
			return busyError{c}
		}
	}
	x.current = r
	return nil
}

// begin ends the time in which another node can go first. It returns an error if one did.
func (x *rollouts) begin(r *reservation) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.current != r {
		return r.err
	}
	r.asking = false
	return nil
}

// finish ends a rollout. err is why the configuration was not applied.
func (x *rollouts) finish(r *reservation, err error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.current == r {
		x.end(r, err)
	}
}

// end is finish with the lock held.
func (x *rollouts) end(r *reservation, err error) {
	x.current, x.last, r.err = nil, r, err
	close(r.ended)
}

// nodeGone ends the rollout of a node that has failed or left.
func (x *rollouts) nodeGone(node string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if c := x.current; c != nil && !c.own && c.node == node {
		x.end(c, errSilent)
	}
}

// sameAs returns another node's rollout of the same configuration, under way or of the last minutes; nil if there is none.
func (x *rollouts) sameAs(sum uint64, now time.Time) *reservation {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, r := range []*reservation{x.current, x.last} {
		if r != nil && !r.own && r.sum == sum && now.Before(r.expires) {
			return r
		}
	}
	return nil
}

// find returns the current rollout if it is another node's with that identifier.
func (x *rollouts) find(id, node string) *reservation {
	x.mu.Lock()
	defer x.mu.Unlock()
	if c := x.current; c != nil && c.id == id && c.node == node && !c.own {
		return c
	}
	return nil
}

// dropped returns why the previous rollout was not applied, if it has this identifier.
func (x *rollouts) dropped(id string) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.last != nil && x.last.id == id && !errors.Is(x.last.err, control.ErrUpgrading) {
		return x.last.err
	}
	return nil
}

// overtaken ends the wait for a rollout whose configuration this node has fetched meanwhile.
func (x *rollouts) overtaken(sum uint64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if c := x.current; c != nil && !c.own && c.sum == sum {
		x.end(c, nil)
	}
}

// working reports whether this node leads a rollout or runs its trial.
func (x *rollouts) working() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.current != nil && (x.current.own || x.current.commit != nil)
}

// ErrRollingOut refuses an upgrade.
var ErrRollingOut = errors.New("a configuration is on trial or being rolled out: upgrade when that has ended, or raise --timeout")

// AwaitIdle waits until working is false. An upgrade calls it: the trial compares counters of one process, and only that process can roll back.
func (c *Coordinator) AwaitIdle(ctx context.Context, deadline time.Time) error {
	for c.Busy() {
		if time.Now().After(deadline) || backoff.Sleep(ctx, reload.TrialCheck) != nil {
			return ErrRollingOut
		}
	}
	return nil
}

// startTrial reports whether this is the first request for the trial. Otherwise it returns the result so far.
func (x *rollouts) startTrial(r *reservation) (first bool, result error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if first = r.commit == nil; first {
		r.commit, r.result = make(chan *history.Revision, 1), errPending
	}
	return first, r.result
}

func (x *rollouts) reportTrial(r *reservation, result error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	r.result = result
}

// commitTrial tells a trial on this node that the configuration stays. It returns false if there is no trial.
func (x *rollouts) commitTrial(r *reservation, at *history.Revision) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	select {
	case r.commit <- at:
	default:
	}
	return r.commit != nil
}

// listen returns a channel for the answers of other nodes, until forget is called.
func (x *rollouts) listen(id string, nodes int) (answers chan answer, forget func()) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.answers == nil {
		x.answers = make(map[string]chan answer)
	}
	answers = make(chan answer, 4*nodes+4)
	x.answers[id] = answers
	return answers, func() {
		x.mu.Lock()
		defer x.mu.Unlock()
		delete(x.answers, id)
	}
}

// answered passes on an answer. Those that nobody waits for are dropped.
func (x *rollouts) answered(id string, a answer) {
	x.mu.Lock()
	defer x.mu.Unlock()
	select {
	case x.answers[id] <- a:
	default:
	}
}
