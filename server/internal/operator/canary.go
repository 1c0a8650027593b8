package operator

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/status"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

const (
	canaryPollInterval = 500 * time.Millisecond
	// minCanarySample is how many requests or connections must have ended before a condition can fail during a step. At
	// the end of a step, any number is enough.
	minCanarySample = 20
)

// canary raises the traffic share of a backend, or of a weighted service's child, in steps, and rolls it back after a
// failure. It runs in the server rather than in the command, so that a closed terminal does not leave it unwatched.
type canary struct {
	operator   *Operator
	request    admin.Order // has the final share, and no steps
	steps      admin.Steps
	conditions []canaryCondition
	target     target
	restore    admin.Order // gives the target its previous weight
}

var errSuperseded = errors.New("another command has changed the weight")

// startCanary takes the first step, and returns when all nodes have applied it.
func (op *Operator) startCanary(ctx context.Context, req admin.Order) (admin.Ordered, error) {
	conditions, err := parseConditions(req.Steps.While)
	if err != nil {
		return admin.Ordered{}, fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	c := &canary{operator: op, request: req, steps: *req.Steps, conditions: conditions}
	c.request.Steps = nil
	if err := op.do(ctx, c.resolve); err != nil {
		return admin.Ordered{}, err
	}
	share := min(c.restore.Share+c.steps.By, req.Share)
	result, err := c.setShare(ctx, share)
	if err == nil {
		op.loop.Go(func() { c.run(op.loop.Context(), share) })
	}
	return result, err
}

// resolve finds the target, and remembers its current weight. It runs on the control goroutine.
func (c *canary) resolve() (err error) {
	req := &c.request
	if c.target, err = c.operator.resolve(*req); err != nil {
		return err
	}
	if len(c.backends()) == 0 {
		return fmt.Errorf("%w: %s has no backend", admin.ErrNoSuch, req.Backend)
	}
	req.Service, req.Protocol, req.Backend = targetNames(c.target.Target)
	c.restore = admin.Order{Service: req.Service, Protocol: req.Protocol, Backend: req.Backend, By: req.By}
	switch o := c.weightOverride(); {
	case !o.On:
		c.restore.ResetWeight = true
	case o.Share > 0:
		c.restore.Share = float64(o.Share) / 100
	default:
		c.restore.Weight = &o.Value
	}
	return nil
}

// weightOverride returns the override of the target's weight, which may be zero. It runs on the control goroutine.
func (c *canary) weightOverride() (last cluster.OperatorOrder) {
	for _, o := range c.operator.topology.Overrides().Order(c.target.Service, c.target.Backend).By {
		if o.Aspect == cluster.Weight && o.Target == c.target.Target {
			last = o
		}
	}
	return last
}

// setShare sets the target's share on all nodes.
func (c *canary) setShare(ctx context.Context, share float64) (admin.Ordered, error) {
	req := c.request
	req.Share = share
	return c.operator.Override(ctx, req)
}

// run takes the steps after the first one, and reports the outcome.
func (c *canary) run(ctx context.Context, share float64) {
	err := c.watchStep(ctx, share)
	for err == nil && share < c.request.Share {
		share = min(share+c.steps.By, c.request.Share)
		if _, err = c.setShare(ctx, share); err == nil {
			err = c.watchStep(ctx, share)
		}
	}
	req, events := c.request, &c.operator.loop.Events
	log := c.operator.log.With("service", req.Service, "backend", req.Backend, "share", share)
	e := admin.Event{Kind: "order", Service: req.Service, Protocol: req.Protocol, Backend: req.Backend, By: req.By}
	switch {
	case err == nil:
		e.Text = fmt.Sprintf("%s%s has %g%% of the traffic", admin.StepsDone, req.Backend, share)
		events.Info(e)
		log.Info("canary done")
	case ctx.Err() != nil:
		log.Warn("canary keeps its current share, because weir is stopping")
	case errors.Is(err, errSuperseded):
		e.Text = admin.StepsDone + err.Error()
		events.Info(e)
	default:
		e.Text = fmt.Sprintf("%s%s had %g%% of the traffic: %v", admin.StepsFailed, req.Backend, share, err)
		if _, err := c.operator.Override(ctx, c.restore); err != nil {
			e.Text += "; but its weight could not be restored: " + err.Error()
		}
		events.Warning(e)
		log.Warn("canary rolled back", "reason", err)
	}
}

// backends returns the target backend, or all backends of the target service.
func (c *canary) backends() (all []topology.BackendView) {
	v := c.operator.topology.View()
	if !c.target.Backend.IsValid() {
		return v.ChildBackends(c.target.key, c.request.Backend)
	}
	for _, b := range v.Backends {
		if b.Service == c.target.key && b.Backend.Addr() == c.target.Backend {
			all = append(all, b)
		}
	}
	return all
}

// watchStep waits until the step's time is over and the target has had traffic. It returns an error if the target must
// not keep its share.
func (c *canary) watchStep(ctx context.Context, share float64) error {
	start, end := c.totals(), time.Now().Add(time.Duration(c.steps.Every*float64(time.Second)))
	for backoff.Sleep(ctx, canaryPollInterval) == nil {
		superseded := false
		if !c.operator.loop.Do(ctx, func() { superseded = c.weightOverride().Share != basisPoints(share) }) {
			return control.ErrStopping
		}
		step := c.totals().Since(start)
		sample, unusable := max(step.Requests, step.Connections), c.unusable()
		complete := sample > 0 && !time.Now().Before(end)
		switch violated := violation(c.conditions, &step); {
		case superseded:
			return errSuperseded
		case unusable != "":
			return errors.New(unusable)
		case violated != "" && (sample >= minCanarySample || complete):
			return errors.New(violated)
		case complete:
			return nil
		}
	}
	return ctx.Err()
}

// unusable returns why the target gets no traffic, or "".
func (c *canary) unusable() string {
	reason := "the backend was removed"
	for _, b := range c.backends() {
		switch s := b.Backend.Status(); {
		case s.Health == upstream.Down:
			reason = "the backend is down"
		case s.Ejected():
			reason = "the backend was ejected, because connections failed"
		default:
			return ""
		}
	}
	if !c.target.Backend.IsValid() {
		return "the service has no usable backend"
	}
	return reason
}

// totals returns the sum of the target's counters.
func (c *canary) totals() *status.Totals {
	var sum status.Totals
	for _, b := range c.backends() {
		t := status.BackendTotals(b, c.operator.topology.View())
		sum.Add(&t)
	}
	return &sum
}

// canaryCondition is a limit that a canary must stay below.
type canaryCondition struct {
	text     string
	quantile float64 // of the latency; zero means that the condition limits the share of errors
	limit    float64 // in seconds, or a share from 0 to 1
}

var quantiles = map[string]float64{"p50": 0.5, "p90": 0.9, "p99": 0.99}

// parseConditions parses a list such as "errors<1%, p99<300ms", which may be empty.
func parseConditions(text string) (all []canaryCondition, err error) {
	if strings.TrimSpace(text) == "" {
		return nil, nil
	}
	for part := range strings.SplitSeq(text, ",") {
		part = strings.TrimSpace(part)
		name, limit, found := strings.Cut(part, "<")
		name, limit = strings.TrimSpace(name), strings.TrimSpace(limit)
		c := canaryCondition{text: name + "<" + limit, quantile: quantiles[name]}
		switch {
		case !found:
			return nil, fmt.Errorf("condition %q has no <: write errors<1%% or p99<300ms", part)
		case c.quantile > 0:
			var d time.Duration
			d, err = time.ParseDuration(limit)
			c.limit = d.Seconds()
		case name == "errors":
			number, percent := strings.CutSuffix(limit, "%")
			if c.limit, err = strconv.ParseFloat(strings.TrimSpace(number), 64); err == nil && !percent {
				err = fmt.Errorf("%q is not a percentage", limit)
			}
			c.limit /= 100
		default:
			return nil, fmt.Errorf("condition %q is about %q: it must be errors, p50, p90 or p99", part, name)
		}
		if err == nil && !(c.limit > 0) { // also rejects NaN
			err = errors.New("the limit must be above 0")
		}
		if err != nil {
			return nil, fmt.Errorf("condition %q: %w", part, err)
		}
		all = append(all, c)
	}
	return all, nil
}

// violation describes the first condition that does not hold, or returns "".
func violation(conditions []canaryCondition, t *status.Totals) string {
	for _, c := range conditions {
		value, text := t.ErrorShare(), fmt.Sprintf("%.3g%%", 100*t.ErrorShare())
		if c.quantile > 0 {
			latency := t.Latency.Quantiles(c.quantile)[0]
			value, text = latency.Seconds(), latency.Round(time.Microsecond).String()
		}
		if value >= c.limit {
			return fmt.Sprintf("%s does not hold: it is %s of %d", c.text, text, max(t.Requests, t.Connections))
		}
	}
	return ""
}
