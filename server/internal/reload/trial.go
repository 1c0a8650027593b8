package reload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/status"
)

const (
	// defaultBaseline is how long outcomes are counted before a trial, unless half the trial is shorter.
	defaultBaseline = 3 * time.Second
	// TrialPollInterval is how often a trial compares its outcomes with the baseline.
	TrialPollInterval = 100 * time.Millisecond
)

var errReplacedInTrial = errors.New("another configuration was loaded during the trial")

// Try activates a candidate for a trial, and passes the result to decide, which may wait for other nodes and set
// c.Revision. The candidate stays active if decide returns nil, and is rolled back otherwise. The control goroutine
// must not call Try.
func (r *Reloader) Try(ctx context.Context, c *Candidate, trial time.Duration, decide func(result error) error) error {
	old := r.topology.View()
	start, usable := r.options.Status.CountOutcomes(old, nil), status.UsableServices(old)
	if backoff.Sleep(ctx, min(cmp.Or(r.options.Baseline, defaultBaseline), trial/2)) != nil {
		return decide(context.Cause(ctx))
	}
	b := baseline{r.options.Status.CountOutcomes(r.topology.View(), nil).Since(start), usable, old.HTTP.Routers}
	onTrial := *c
	onTrial.transient = true
	previous, err := r.Activate(ctx, &onTrial, trial)
	if err != nil {
		return decide(err)
	}
	r.log.Info("trying a configuration", "origin", c.Origin, "by", c.By, "config", c.Hash[:12], "for", trial.String())
	err = decide(r.watchTrial(ctx, c.Hash, trial, b))
	finish := func() {
		r.topology.SetTrialEnd(time.Time{})
		switch {
		case r.loop.Phase().Ending():
			err = control.ErrStopping
		case r.hash != c.Hash:
			err = errReplacedInTrial
		case err == nil:
			r.addToHistory(c, plan.ChangesOf(previous.Plan, c.Plan))
			r.publish()
			r.log.Info("the configuration has passed its trial", "config", c.Hash[:12])
		default:
			previous.number = r.loadCount.Add(1)
			err = errors.Join(err, r.apply(previous))
			r.recordFailure(c.Origin, err)
		}
	}
	var finished bool
	if err == nil {
		finished = r.loop.Call(finish)
	} else {
		finished = r.catchUpAndDo(r.loop.Context(), previous, finish)
	}
	if !finished {
		return control.ErrStopping
	}
	r.loop.Settle(r.loop.Context()) // ctx has ended if the trial has failed
	return err
}

// baseline is the state before a trial.
type baseline struct {
	outcomes status.Outcomes
	usable   map[plan.ServiceKey]bool // the services that had a usable server
	routers  map[string]*exchange.Counters
}

// watchTrial returns an error as soon as clients get worse outcomes than in the baseline.
func (r *Reloader) watchTrial(ctx context.Context, hash string, trial time.Duration, b baseline) error {
	const failed = "rolled back after the trial on one node: "
	start := r.options.Status.CountOutcomes(r.topology.View(), b.routers)
	for end := time.Now().Add(trial); backoff.Sleep(ctx, TrialPollInterval) == nil; {
		v, atEnd := r.topology.View(), time.Now().After(end)
		if v.Config.Hash != hash {
			return errReplacedInTrial
		}
		outcomes := r.options.Status.CountOutcomes(v, b.routers).Since(start)
		if worse := outcomes.Regression(b.outcomes, atEnd); worse != "" {
			return errors.New(failed + worse)
		}
		if !atEnd {
			continue
		}
		if lost := status.NewlyUnusable(v, b.usable); len(lost) > 0 {
			return errors.New(failed + "no usable server is left for " + plan.Summarize(lost))
		}
		return nil
	}
	return fmt.Errorf("rolled back, because the rollout was cancelled during the trial: %w", context.Cause(ctx))
}

// Activate applies a candidate, permanently if trial is zero, and returns the previous configuration. The control
// goroutine must not call it.
func (r *Reloader) Activate(ctx context.Context, c *Candidate, trial time.Duration) (previous *Candidate, err error) {
	err = control.ErrStopping
	r.catchUpAndDo(ctx, c, func() {
		if r.loop.Phase().Ending() {
			return
		}
		previous = r.activeCandidate("end of a trial")
		c.number = r.loadCount.Add(1)
		r.topology.SetTrialEnd(time.Now().Add(trial))
		if c.IsRollback {
			r.options.History.MarkRolledBack()
		}
		err = r.apply(c)
	})
	r.loop.Settle(ctx)
	return previous, err
}

// RecordFailure records why changed files are not active, unless err is nil or was just recorded. The control goroutine
// must not call it.
func (r *Reloader) RecordFailure(c *Candidate, err error) {
	r.loop.Call(func() {
		if err != nil && r.reloads.Last.Error != err.Error() {
			r.recordFailure(c.Origin, err)
		}
	})
}
