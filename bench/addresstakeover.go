package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// One trial cannot compare takeovers, because the outage depends on when the fault hits between two heartbeats or
// checks. These trials are therefore repeated, with faults spread evenly over the longest period.
const (
	takeoverRounds   = 12
	takeoverPeriod   = time.Second
	takeoverInterval = 10 * time.Millisecond // between new clients during the outage
	takeoverWatch    = 4 * time.Second
)

var takeoverFaults = []struct {
	name, title string
	target      float64 // for weir's outage divided by the rivals'
}{
	{"pause", "The host dies", 1},
	{"kill", "`kill -9` of the balancer", 0.5},
}

// benchTakeovers returns a table that compares the outages of weir and of the rivals with the same heartbeat interval.
func benchTakeovers(ctx context.Context, common trial, rounds int) (string, error) {
	cells := [][]string{{"Fault of the owner", "weir", "Rivals with weir's timers", "Ratio", "Target"}}
	for _, f := range takeoverFaults {
		common.Row = faultRow{ownerTarget, f.name, forGood}
		var own, rivals outages
		for round := range rounds {
			t := common
			t.Takeover = takeoverPeriod * time.Duration(round+1) / time.Duration(rounds)
			t.Logs = filepath.Join(t.Logs, fmt.Sprint("takeover-", round+1))
			var ownErr, rivalErr error
			var both sync.WaitGroup
			both.Go(func() { ownErr = own.measure(ctx, t, weirName) })
			both.Go(func() { rivalErr = rivals.measure(ctx, t, fastRival) })
			both.Wait()
			if err := errors.Join(ownErr, rivalErr); err != nil {
				return "", err
			}
		}
		ratio := fmt.Sprintf("%.2f", own.mean()/rivals.mean())
		cells = append(cells, []string{f.title, own.String(), rivals.String(), ratio, fmt.Sprintf("%.1f", f.target)})
	}
	intro := fmt.Sprintf("Mean outage of new clients in %d trials, with its range, in seconds.", rounds)
	return paragraphs("### Takeover", wrap("", intro), markdownTable(cells)), nil
}

// outages holds the results of one contestant, in seconds.
type outages []float64

func (o *outages) measure(ctx context.Context, t trial, keeper string) error {
	t.Keeper = keeper
	r := t.runIsolated(ctx)
	if r.Error != "" || r.Ongoing {
		return fmt.Errorf("%s, %s: %s", t.Row, keeper, r)
	}
	*o = append(*o, r.Outage.Seconds())
	return nil
}

func (o outages) mean() (mean float64) {
	for _, seconds := range o {
		mean += seconds / float64(len(o))
	}
	return mean
}

func (o outages) String() string {
	return fmt.Sprintf("%.2f (%.2f to %.2f)", o.mean(), slices.Min(o), slices.Max(o))
}

// measureTakeover injects the fault, and measures the outage that follows.
func (s *addressScene) measureTakeover() (result trialResult, err error) {
	time.Sleep(s.Takeover)
	if _, err := s.Row.fault().begin(s, s.target()); err != nil {
		return result, err
	}
	watch, cancel := context.WithTimeout(context.Background(), takeoverWatch)
	defer cancel()
	result.Outage, result.Ongoing = measureOutage(watch, s.client, takeoverInterval, nil)
	return result, nil
}
