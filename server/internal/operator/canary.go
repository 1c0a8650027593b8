package operator

import (
	"cmp"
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
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/status"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

const (
	canaryPoll = 500 * time.Millisecond
	// canarySample is how many requests or connections must have ended before a condition can fail within a step. At its end, any number
	// counts.
	canarySample = 20
)

// canary raises the share of a backend, or of a service within a weighted one, step by step, and takes it back when that fails. It runs
// here and not in the command, so that a closed terminal does not leave a canary without anybody who watches it.
type canary struct {
	operator   *Operator
	order      admin.Order // with the final share
	steps      admin.Steps
	conditions []canaryCondition
	service    plan.ServiceKey // the service that the order names
	target     cluster.Target
	before     admin.Order // gives the target the weight that it had
}

var errNoLongerOurs = errors.New("another order has changed the weight")

// startCanary begins with the first step and returns when all nodes have it.
func (op *Operator) startCanary(ctx context.Context, o admin.Order) (admin.Ordered, error) {
	conditions, err := parseCondition(o.Steps.While)
	if err != nil {
		return admin.Ordered{}, fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	c := &canary{operator: op, order: o, steps: *o.Steps, conditions: conditions}
	c.order.Steps = nil
	share := 0.0
	if !op.loop.Do(ctx, func() { share, err = c.find() }) {
		return admin.Ordered{}, control.ErrStopping
	}
	if err != nil {
		return admin.Ordered{}, err
	}
	share = min(share+c.steps.By, o.Share)
	done, err := c.give(ctx, share)
	if err == nil {
		op.loop.Go(func() { c.run(op.loop.Context(), share) })
	}
	return done, err
}

// find looks up the target and its order in force, and returns the share that it has. It is called on Run's goroutine.
func (c *canary) find() (share float64, err error) {
	op, target := c.operator, cluster.OperatorOrder{}
	if c.service, _, err = op.resolveTarget(&target, c.order); err != nil {
		return 0, err
	}
	c.target = target.Target
	if len(c.backends()) == 0 {
		return 0, fmt.Errorf("%w: %s has no backend", admin.ErrNoSuch, c.order.Backend)
	}
	c.order.Service, c.order.Protocol, c.order.Backend = orderTarget(target)
	c.before = admin.Order{Service: c.order.Service, Protocol: c.order.Protocol, Backend: c.order.Backend, By: c.order.By, ResetWeight: true}
	if now := c.inForce(); now.On {
		if c.before.ResetWeight = false; now.Share > 0 {
			c.before.Share = float64(now.Share) / 100
		} else {
			c.before.Weight = &now.Value
		}
		share = float64(now.Share) / 100
	}
	return share, nil
}

// Current returns the order for the target's weight. It is called on Run's goroutine.
func (c *canary) inForce() (o cluster.OperatorOrder) {
	for _, by := range c.operator.topology.Overrides().Order(c.target.Service, c.target.Backend).By {
		if by.Aspect == cluster.Weight && by.Target == c.target {
			o = by
		}
	}
	return o
}

// give orders a share on all nodes.
func (c *canary) give(ctx context.Context, share float64) (admin.Ordered, error) {
	o := c.order
	o.Share = share
	return c.operator.Override(ctx, o)
}

// run takes the further steps.
func (c *canary) run(ctx context.Context, share float64) {
	op := c.operator
	for {
		err := c.watch(ctx, share)
		if err == nil && share >= c.order.Share {
			op.loop.Events.Info(c.event(fmt.Sprintf("%s%s has %g%% of the traffic", admin.StepsDone, c.order.Backend, share)))
			op.log.Info("canary done", "service", c.order.Service, "backend", c.order.Backend, "share", share)
			return
		}
		if err == nil {
			share = min(share+c.steps.By, c.order.Share)
			_, err = c.give(ctx, share)
		}
		switch {
		case ctx.Err() != nil:
			op.log.Warn("canary left as it is, because weir stops", "service", c.order.Service, "backend", c.order.Backend, "share", share)
			return
		case errors.Is(err, errNoLongerOurs):
			op.loop.Events.Info(c.event(admin.StepsDone + err.Error()))
			return
		case err != nil:
			c.takeBack(ctx, share, err)
			return
		}
	}
}

// backends returns the backends of the target: one, or all that a service has.
func (c *canary) backends() (all []topology.BackendView) {
	v := c.operator.topology.View()
	if !c.target.Backend.IsValid() {
		return v.ChildBackends(c.service, c.order.Backend)
	}
	for _, b := range v.Backends {
		if b.Service == c.service && b.Backend.Addr() == c.target.Backend {
			all = append(all, b)
		}
	}
	return all
}

// watch waits for a step's time, and for traffic that proves the target. It returns why the target must not keep its share.
func (c *canary) watch(ctx context.Context, share float64) error {
	before, end := c.totals(), time.Now().Add(time.Duration(c.steps.Every*float64(time.Second)))
	for {
		if err := backoff.Sleep(ctx, canaryPoll); err != nil {
			return err
		}
		ours := false
		if !c.operator.loop.Do(ctx, func() { ours = c.inForce().Share == shareOf(share) }) {
			return control.ErrStopping
		}
		now := c.totals()
		counted, over := now.Since(&before), !time.Now().Before(end)
		many, unusable := max(counted.Requests, counted.Connections), c.unusable()
		switch why := broken(c.conditions, &counted); {
		case !ours:
			return errNoLongerOurs
		case unusable != "":
			return errors.New(unusable)
		case why != "" && (many >= canarySample || over && many > 0):
			return errors.New(why)
		case over && many > 0:
			return nil
		}
	}
}

// unusable says why the target takes no traffic, and is empty if it does.
func (c *canary) unusable() (why string) {
	for _, b := range c.backends() {
		switch status := b.Backend.Status(); {
		case status.Health == upstream.Down:
			why = "the backend is down"
		case status.Ejected():
			why = "the backend was ejected, because connections failed"
		default:
			return ""
		}
	}
	if !c.target.Backend.IsValid() {
		return "the service has no usable backend"
	}
	return cmp.Or(why, "the backend was removed")
}

// totals returns the counters of the target.
func (c *canary) totals() (sum status.Totals) {
	for _, b := range c.backends() {
		one := status.BackendTotals(b, c.operator.topology.View())
		sum.Add(&one)
	}
	return sum
}

// takeBack gives the target the weight that it had.
func (c *canary) takeBack(ctx context.Context, share float64, why error) {
	op, text := c.operator, fmt.Sprintf("%s%s had %g%% of the traffic: %v", admin.StepsFailed, c.order.Backend, share, why)
	if _, err := op.Override(ctx, c.before); err != nil {
		text += "; but its weight could not be restored: " + err.Error()
	}
	op.loop.Events.Warning(c.event(text))
	op.log.Warn("canary taken back", "service", c.order.Service, "backend", c.order.Backend, "share", share, "reason", why)
}

func (c *canary) event(text string) admin.Event {
	return admin.Event{Kind: "order", Service: c.order.Service, Protocol: c.order.Protocol, Backend: c.order.Backend, Text: text, By: c.order.By}
}

// canaryCondition is a limit that the backend of a canary must stay below.
type canaryCondition struct {
	text  string
	limit float64 // a share, or seconds
	of    func(*status.Totals) float64
}

// parseCondition parses conditions such as "errors<1%, p99<300ms". Empty text is none.
func parseCondition(text string) (all []canaryCondition, err error) {
	if strings.TrimSpace(text) == "" {
		return nil, nil
	}
	for part := range strings.SplitSeq(text, ",") {
		part = strings.TrimSpace(part)
		name, limit, found := strings.Cut(part, "<")
		name, limit = strings.TrimSpace(name), strings.TrimSpace(limit)
		c := canaryCondition{text: name + "<" + limit}
		quantiles := map[string]float64{"p50": 0.5, "p90": 0.9, "p99": 0.99}
		switch q, latency := quantiles[name]; {
		case !found:
			return nil, fmt.Errorf("condition %q has no <: write errors<1%% or p99<300ms", part)
		case latency:
			var d time.Duration
			d, err = time.ParseDuration(limit)
			c.limit, c.of = d.Seconds(), func(t *status.Totals) float64 { return t.Latency.Quantiles(q)[0].Seconds() }
		case name == "errors":
			number, percent := strings.CutSuffix(limit, "%")
			if c.limit, err = strconv.ParseFloat(strings.TrimSpace(number), 64); err == nil && !percent {
				err = fmt.Errorf("%q is no percentage", limit)
			}
			c.limit, c.of = c.limit/100, (*status.Totals).ErrorShare
		default:
			return nil, fmt.Errorf("condition %q is about %q: it must be errors, p50, p90 or p99", part, name)
		}
		if err == nil && !(c.limit > 0) {
			err = fmt.Errorf("the limit must be above 0")
		}
		if err != nil {
			return nil, fmt.Errorf("condition %q: %w", part, err)
		}
		all = append(all, c)
	}
	return all, nil
}

// broken says which condition does not hold, and is empty if all do.
func broken(all []canaryCondition, counted *status.Totals) string {
	for _, c := range all {
		value := c.of(counted)
		if value < c.limit {
			continue
		}
		is := fmt.Sprintf("%.3g%%", 100*value)
		if !strings.HasPrefix(c.text, "errors") {
			is = time.Duration(value * float64(time.Second)).Round(time.Microsecond).String()
		}
		return fmt.Sprintf("%s does not hold: it is %s of %d", c.text, is, max(counted.Requests, counted.Connections))
	}
	return ""
}
