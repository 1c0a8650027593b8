package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

func sampleRate(s sample) float64 { return s.Rate }

// bestRival returns the rival with the lowest figure over all requests, or an empty row.
func bestRival(o *outcome, figure func(sample) float64) *row {
	best := new(row)
	for _, r := range o.Rows {
		if isRival(r.Balancer) && (best.Balancer == "" || figure(r.Total) < figure(best.Total)) {
			best = r
		}
	}
	return best
}

// timeRatio returns a percentile of weir's request times divided by the best rival's, or 0.
func timeRatio(o *outcome, p latencyFigure) float64 {
	return over(p.of(o.row(weirName).Total), p.of(bestRival(o, p.of).Total))
}

// rateRatio compares weir's throughput with another balancer's.
func rateRatio(o *outcome, other *row) ratio {
	return compare(o.row(weirName).values(sampleRate), other.values(sampleRate))
}

func patternTitle(o *outcome) string {
	if o.Loops > 0 {
		return fmt.Sprintf("%s, %d loops", o.Pattern, o.Loops)
	}
	return o.Pattern
}

// defaultsTables returns the request times of the light patterns, and the results at saturation.
func defaultsTables(r *results) (light, busy [][]string) {
	names := []string{directName}
	for _, e := range r.Entrants {
		if slices.ContainsFunc(r.Defaults, func(o *outcome) bool { return o.row(e.Name).Balancer != "" }) {
			names = append(names, e.Name)
		}
	}
	light, busy = [][]string{{"Work", "Traffic"}}, [][]string{{"Work", "Measure"}}
	for _, name := range names {
		light[0], busy[0] = append(light[0], displayName(name)), append(busy[0], displayName(name))
	}
	light[0], busy[0] = append(light[0], "Ratio"), append(busy[0], "Ratio")
	for _, o := range r.Defaults {
		line := func(label, ratio string, cell func(sample) string) []string {
			cells := []string{o.Title, label}
			for _, name := range names {
				cells = append(cells, cmp.Or(absence(o, o.row(name)), cell(o.row(name).Total)))
			}
			return append(cells, ratio)
		}
		if o.Pattern != saturated.name {
			ratios := fmt.Sprintf("%.2f / %.2f", timeRatio(o, percentiles[0]), timeRatio(o, percentiles[1]))
			light = append(light, line(patternTitle(o), ratios, func(s sample) string { return fmt.Sprint(s.P50, " / ", s.P99) }))
			continue
		}
		fastest := bestRival(o, func(s sample) float64 { return -s.Rate })
		slowest := latencyFigure{of: func(s sample) float64 { return float64(s.Max) / 1000 }}
		busy = append(busy,
			line("requests per second", rateRatio(o, fastest).String(), func(s sample) string { return thousands(s.Rate) }),
			line("slowest request, ms", figure(timeRatio(o, slowest)), func(s sample) string { return figure(slowest.of(s)) }))
	}
	return light, busy
}

// defaultsBaselineTable compares weir's throughput with an earlier weir's.
func defaultsBaselineTable(all []*outcome) [][]string {
	t := [][]string{{"Scenario", "Throughput, ratio to the baseline"}}
	for _, o := range all {
		if r := rateRatio(o, o.row(baselineName)); o.Pattern == saturated.name && r.Median > 0 {
			t = append(t, []string{o.Name, r.String()})
		}
	}
	return t
}

// defaultsSection returns a section of the manual's page, or "".
func defaultsSection(r *results) string {
	if len(r.Defaults) == 0 {
		return ""
	}
	light, busy := defaultsTables(r)
	return paragraphs("## Default settings",
		wrap("", "Here, weir has its default settings, HAProxy and nginx have a thread per CPU, and nothing is pinned. "+
			"The table shows the whole time of a request in microseconds, as p50 / p99. The ratios divide weir's time by "+
			"the best rival's. *Sparse* is about ten requests per second, *bursts* are four requests every 20 ms, and "+
			"*serial* is one request after another. Sparse traffic and bursts have a few hundred requests, so their p99 "+
			"varies widely between runs."),
		markdownTable(light),
		wrap("", fmt.Sprintf("At saturation, %d clients share the CPUs with the balancer and the server. For requests per "+
			"second, a higher ratio is better.", busyClients)),
		markdownTable(busy))
}

// defaultsItem returns a list item for the README with the range of the ratios at p50 and two examples, or "".
func defaultsItem(all []*outcome) string {
	p50 := percentiles[0]
	all = slices.DeleteFunc(slices.Clone(all), func(o *outcome) bool { return o.Loops > 0 || o.Pattern == saturated.name })
	if len(all) == 0 {
		return ""
	}
	times := func(o *outcome) string {
		rival := bestRival(o, p50.of)
		return fmt.Sprintf("%d µs (%s: %d µs)", o.row(weirName).Total.P50, displayName(rival.Balancer), rival.Total.P50)
	}
	headlines := map[string]string{"default-postgres-pool": "a pooled PostgreSQL query", "default-dns": "a DNS query"}
	var examples []string
	for _, o := range all {
		if work := headlines[o.Name]; work != "" && o.Pattern == bursts.name {
			examples = append(examples, work+" takes "+times(o))
		}
	}
	slices.SortFunc(all, func(a, b *outcome) int { return cmp.Compare(timeRatio(a, p50), timeRatio(b, p50)) })
	return wrap("- ", fmt.Sprintf("**Median latency with default settings:** In %d light workloads, a request takes %.2f to "+
		"%.2f of its time through the best rival. In short bursts, %s.",
		len(all), timeRatio(all[0], p50), timeRatio(all[len(all)-1], p50), strings.Join(examples, ", and ")))
}
