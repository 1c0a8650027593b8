package operator

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/server/internal/status"
)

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
