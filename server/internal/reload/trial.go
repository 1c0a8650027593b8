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
	// defaultBaseline is how long outcomes are counted before the trial, at most half as long as the trial.
	defaultBaseline = 3 * time.Second
	// TrialCheck is how often they are compared during the trial.
	TrialCheck = 100 * time.Millisecond
)

var errReplacedInTrial = errors.New("another configuration was loaded during the trial")

// Try activates a configuration for a trial. It passes the result to decide, which may wait for other nodes and set l.revision. If decide
// returns nil, the configuration stays active; otherwise it is rolled back.
func (r *Reloader) Try(ctx context.Context, l *Candidate, trial time.Duration, decide func(result error) error) error {
	old := r.topology.View()
	start, usable := r.options.Status.CountOutcomes(old, nil), status.UsableServices(old)
	if backoff.Sleep(ctx, min(cmp.Or(r.options.Baseline, defaultBaseline), trial/2)) != nil {
		return decide(context.Cause(ctx))
	}
	usual := r.options.Status.CountOutcomes(r.topology.View(), nil).Since(start)
	tried := *l
	tried.trial = true
	before, err := r.Activate(ctx, &tried, trial)
	if err != nil {
		return decide(err)
	}
	r.log.Info("trying a configuration", "origin", l.Origin, "by", l.By, "config", l.Hash[:12], "for", trial.String())
	err = decide(r.watchTrial(ctx, l, trial, usual, usable, old.HTTP.Routers))
	ended := r.loop.Call(func() {
		r.topology.SetTrialEnd(time.Time{})
		switch {
		case r.loop.Phase().Ending():
			err = control.ErrStopping
		case r.hash != l.Hash:
			err = errReplacedInTrial
		case err == nil:
			r.remember(*l, plan.ChangesOf(before.Plan, l.Plan))
			r.publish()
			r.log.Info("the configuration has passed its trial", "config", l.Hash[:12])
		default:
			before.number = r.loadCount.Add(1)
			err = errors.Join(err, r.applyLoad(*before))
			r.noteFailure(l.Origin, err)
		}
	})
	if !ended {
		return control.ErrStopping
	}
	return err
}

// watchTrial returns an error as soon as clients fare worse than usual.
func (r *Reloader) watchTrial(ctx context.Context, l *Candidate, trial time.Duration, usual status.Outcomes, usable map[plan.ServiceKey]bool, routers map[string]*exchange.Counters) error {
	start := r.options.Status.CountOutcomes(r.topology.View(), routers)
	for end := time.Now().Add(trial); ; {
		if backoff.Sleep(ctx, TrialCheck) != nil {
			return fmt.Errorf("taken back, because the rollout was cancelled during the trial: %w", context.Cause(ctx))
		}
		v, atEnd := r.topology.View(), time.Now().After(end)
		if v.Config.Hash != l.Hash {
			return errReplacedInTrial
		}
		if worse := r.options.Status.CountOutcomes(v, routers).Since(start).Worse(usual, atEnd); worse != "" {
			return errors.New("taken back after the trial on one node: " + worse)
		}
		if !atEnd {
			continue
		}
		if lost := status.LostServers(v, usable); len(lost) > 0 {
			return errors.New("taken back after the trial on one node: no usable server is left for " + plan.Summarize(lost))
		}
		return nil
	}
}

// Activate applies a configuration, for good if trial is 0, and returns the one before.
func (r *Reloader) Activate(ctx context.Context, l *Candidate, trial time.Duration) (before *Candidate, err error) {
	err = control.ErrStopping
	r.loop.Do(ctx, func() {
		if r.loop.Phase().Ending() {
			return
		}
		before = &Candidate{Origin: "end of a trial", custom: r.custom, Confirmed: true, trial: true, Config: r.current, Plan: r.topology.Plan(), Hash: r.hash}
		before.found, before.refused = r.options.Providers.ActiveResults()
		l.number = r.loadCount.Add(1)
		r.topology.SetTrialEnd(time.Now().Add(trial))
		if l.RollsBack {
			r.options.History.MarkBad()
		}
		err = r.applyLoad(*l)
	})
	return before, err
}

// needsTrial reports whether changed files are to be tried by one node first.
func (r *Reloader) needsTrial(l *Candidate) bool {
	return l.err == nil && l.files != nil && l.ignored == nil && !l.Confirmed && l.Config.Rollout.Trial > 0 && l.Hash != r.hash &&
		!r.loop.Phase().Stopping() && !r.loop.Phase().Replaced() && !r.loop.Phase().HandingOver()
}

// RecordFailure records why changed files are not in force, unless that was done already.
func (r *Reloader) RecordFailure(l *Candidate, err error) {
	if err == nil {
		return
	}
	r.loop.Call(func() {
		if r.last.Error != err.Error() {
			r.noteFailure(l.Origin, err)
		}
	})
}
