package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/weirlb/weir/bench/proc"
)

const (
	stopGrace   = 4 * time.Second        // time after which a program is killed if it does not exit
	reportGrace = 30 * time.Second       // how late a tool may report
	settleTime  = 300 * time.Millisecond // of the first warm-up, and before memory is measured
	// patience is the time after which a datagram counts as lost. It is long because the machine may be busy.
	patience = 500 * time.Millisecond
)

// errFailed is returned after a measurement has failed and the reason has been printed.
var errFailed = errors.New("not everything could be measured")

// errInterrupted is returned after an interrupt by the user.
var errInterrupted = errors.New("interrupted")

// A rival whose cost is more than distantFactor times the cheapest rival's stops after distantRounds. More rounds would
// not change the ranking.
const (
	distantFactor = 2
	distantRounds = 3
)

// runner measures entrants in scenarios.
type runner struct {
	machine  machine
	entrants []*entrant
	root     string // of the repository; empty = the working directory
	rounds   int
	duration time.Duration // of a turn
	profiles string        // directory for CPU profiles of weir; empty = none
}

// measure runs the scenarios and writes the results. After an interrupt, it reports only the completed scenarios.
func measure(ctx context.Context, o options, out, progress io.Writer) error {
	m, err := thisMachine()
	if err != nil {
		return err
	}
	if err := prepare(o.json); err != nil {
		return err
	}
	res := &results{Date: time.Now().UTC().Round(time.Second), Command: o.command, Machine: m, Rounds: o.rounds, Turn: o.duration}
	if res.Entrants, err = enter(ctx, o); err != nil {
		return err
	}
	fmt.Fprintln(progress, m)
	r := &runner{machine: m, entrants: res.Entrants, rounds: o.rounds, duration: o.duration, profiles: o.profiles}
	err = r.all(ctx, o.scenarios, res, progress)
	fmt.Fprint(out, summaryText(res))
	if o.json != "" {
		err = errors.Join(err, res.write(o.json))
	}
	if err == nil && res.failed() {
		return errFailed
	}
	return err
}

// all runs scenarios and adds their results to res.
func (r *runner) all(ctx context.Context, scenarios []scenario, res *results, progress io.Writer) error {
	for i, sc := range scenarios {
		began := time.Now()
		summary, err := r.record(ctx, sc, res)
		if ctx.Err() != nil {
			return errInterrupted
		}
		if err != nil {
			return fmt.Errorf("%s: %w", sc.name, err)
		}
		fmt.Fprintf(progress, "[%d/%d] %s, %.0f s: %s\n", i+1, len(scenarios), sc.name, time.Since(began).Seconds(), summary)
	}
	return nil
}

// record adds the results of a scenario to res unless it is interrupted, and returns a summary.
func (r *runner) record(ctx context.Context, sc scenario, res *results) (_ string, err error) {
	if sc.name == quietScenario {
		res.Quiet, err = measureQuiet(ctx, r)
		return "done", err
	}
	if sc.defaults != nil {
		got, err := measureDefaults(ctx, r, sc)
		res.Defaults = append(res.Defaults, got...)
		return "done", err
	}
	got, err := r.scenario(ctx, sc)
	if err != nil || ctx.Err() != nil {
		return "", err
	}
	res.Scenarios = append(res.Scenarios, got)
	return progressText(got), nil
}

// enter locates the programs.
func enter(ctx context.Context, o options) (all []*entrant, err error) {
	var own []balancer
	if o.weir != "" {
		own = append(own, weir(o.weir))
	}
	if o.baseline != "" {
		b := weir(o.baseline)
		b.name = baselineName
		own = append(own, b)
	}
	for _, b := range append(own, o.rivals...) {
		path, err := b.locate(ctx)
		if err != nil {
			return nil, err
		}
		b.dropLacking(ctx, path)
		all = append(all, &entrant{Name: b.name, Path: path, Version: b.versionOf(ctx, path), balancer: b})
	}
	return all, nil
}

// contestant is a running balancer with its results.
type contestant struct {
	instance
	row *row
}

// scenario measures all balancers in one scenario. The failure of a balancer is recorded in its row.
func (r *runner) scenario(ctx context.Context, sc scenario) (*outcome, error) {
	if sc.name == readmeScenario {
		return measureReadme(ctx, r, sc)
	}
	if sc.forwarding != "" {
		return measureSession(ctx, r, sc)
	}
	s, err := newStage(ctx, sc, r.machine)
	if err != nil {
		return nil, err
	}
	defer s.close()
	got := sc.newOutcome()
	var field []contestant
	for _, e := range r.entrants {
		if e.balancer.without(sc.shape) != "" {
			continue
		}
		row := got.add(e.Name)
		in, err := s.start(ctx, e)
		if err != nil {
			row.Failed = err.Error()
			continue
		}
		if sc.idle {
			row.record(s.hold(ctx, in, settleTime))
			in.process.Stop(0)
			continue
		}
		defer in.process.Stop(0)
		if err := s.warmUp(ctx, &in, settleTime); err != nil {
			row.Failed = e.balancer.explain(err, in.at).Error()
		}
		field = append(field, contestant{in, row})
	}
	if sc.rate > 0 {
		field = append(field, contestant{instance{at: site{Listen: s.origins[0]}}, got.add(directName)})
	}
	r.alternate(ctx, s, field, got)
	if r.profiles != "" && len(field) > 0 && field[0].row.Balancer == weirName {
		return got, profile(ctx, s, field[0].instance, r.profiles)
	}
	return got, nil
}

// alternate gives each contestant one turn in every round.
func (r *runner) alternate(ctx context.Context, s *stage, field []contestant, got *outcome) {
	rounds, turn := s.schedule(r.rounds, r.duration)
	for round := range rounds {
		if round == distantRounds {
			field = slices.DeleteFunc(slices.Clone(field), func(c contestant) bool { return got.distant(c.row) })
		}
		for _, i := range order(len(field), round) {
			if c := field[i]; c.row.Failed == "" {
				c.row.record(s.turn(ctx, c.instance, turn))
			}
		}
	}
}

// order returns the order of the balancers in a round.
func order(n, round int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i
		if round%2 == 1 {
			all[i] = n - 1 - i
		}
	}
	return all
}

// withExit adds the exit of the balancer to err, if it has exited.
func withExit(p *proc.Process, err error) error {
	select {
	case <-p.Done():
		return errors.Join(fmt.Errorf("exited during the measurement (%v)", p.Err()), err)
	default:
		return err
	}
}

func pause(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
