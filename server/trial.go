package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirlb/weir/l7/exchange"
)

const (
	// defaultBaseline is how long outcomes are counted before the trial, at most half as long as the trial.
	defaultBaseline = 3 * time.Second
	// trialCheck is how often they are compared during the trial.
	trialCheck = 100 * time.Millisecond
)

var errReplacedInTrial = errors.New("another configuration was loaded during the trial")

// try activates a configuration for a trial. It passes the result to decide, which may wait for other nodes and set l.revision. If decide
// returns nil, the configuration stays active; otherwise it is rolled back.
func (s *Server) try(ctx context.Context, l *loadResult, trial time.Duration, decide func(result error) error) error {
	old := s.view.Load()
	start, usable := s.countOutcomes(old, nil), old.usable()
	if pause(ctx, min(cmp.Or(s.options.baseline, defaultBaseline), trial/2)) != nil {
		return decide(context.Cause(ctx))
	}
	usual := s.countOutcomes(s.view.Load(), nil).since(start)
	tried := *l
	tried.trial = true
	before, err := s.putInForce(ctx, &tried, trial)
	if err != nil {
		return decide(err)
	}
	s.log.Info("trying a configuration", "origin", l.origin, "by", l.by, "config", l.hash[:12], "for", trial.String())
	err = decide(s.watchTrial(ctx, l, trial, usual, usable, old.http.routers))
	ended := s.do(s.lifetime, func() {
		s.trialEnd = time.Time{}
		switch {
		case s.stop.begun || s.replaced():
			err = errStopping
		case s.reload.hash != l.hash:
			err = errReplacedInTrial
		case err == nil:
			s.remember(*l, changesOf(before.plan, l.plan))
			s.publish()
			s.log.Info("the configuration has passed its trial", "config", l.hash[:12])
		default:
			before.number = s.loadCount.Add(1)
			err = errors.Join(err, s.applyLoad(*before))
			s.noteFailure(l.origin, err)
		}
	})
	if !ended {
		return errStopping
	}
	return err
}

// watchTrial returns an error as soon as clients fare worse than usual.
func (s *Server) watchTrial(ctx context.Context, l *loadResult, trial time.Duration, usual outcomes, usable map[string]bool, routers map[string]*exchange.Counters) error {
	start := s.countOutcomes(s.view.Load(), routers)
	for end := time.Now().Add(trial); ; {
		if pause(ctx, trialCheck) != nil {
			return fmt.Errorf("taken back, because the rollout was cancelled during the trial: %w", context.Cause(ctx))
		}
		v, atEnd := s.view.Load(), time.Now().After(end)
		if v.hash != l.hash {
			return errReplacedInTrial
		}
		if worse := s.countOutcomes(v, routers).since(start).worse(usual, atEnd); worse != "" {
			return errors.New("taken back after the trial on one node: " + worse)
		}
		if !atEnd {
			continue
		}
		if lost := v.lostServers(usable); len(lost) > 0 {
			return errors.New("taken back after the trial on one node: no usable server is left for " + someOf(lost))
		}
		return nil
	}
}

func (s *Server) countOutcomes(v *view, gone map[string]*exchange.Counters) outcomes {
	s.counters.refresh(v.syncCounters, time.Now())
	return v.clientOutcomes(gone)
}
