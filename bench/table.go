package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// tolerance is how far a ratio may be from 1 for two balancers to count as level.
const tolerance = 0.03

// displayName returns the name of a balancer as its makers spell it.
func displayName(name string) string {
	return cmp.Or(map[string]string{"haproxy": "HAProxy", "traefik": "Traefik", "caddy": "Caddy"}[name], name)
}

// progressText has the costs of one scenario.
func progressText(o *outcome) string {
	var parts []string
	for _, r := range o.Rows {
		if r.Balancer != directName {
			parts = append(parts, r.Balancer+" "+costCell(o, r))
		}
	}
	return strings.Join(parts, ", ")
}

// summaryText has all results of a run, for a terminal.
func summaryText(r *results) string {
	var b strings.Builder
	costs := costTable(r.Scenarios, r.Entrants)
	costs[0] = append(costs[0], "Target")
	for i, o := range r.Scenarios {
		costs[i+1] = append(costs[i+1], targetCell(o))
	}
	light, busy := defaultsTables(r)
	for _, t := range [][][]string{
		light, busy, defaultsBaselineTable(r.Defaults), quietTable(r.Quiet),
		costs, queryTable(r.Scenarios), latencyTable(r.Scenarios, r.Entrants), baselineTable(r.Scenarios),
	} {
		if len(t) > 1 {
			b.WriteString("\n" + columns(t))
		}
	}
	return b.String() + problems(r.Scenarios)
}

func namesOf(entrants []*entrant) (names []string) {
	for _, e := range entrants {
		names = append(names, displayName(e.Name))
	}
	return names
}

func costTable(outcomes []*outcome, entrants []*entrant) [][]string {
	t := [][]string{slices.Concat([]string{"Work", "Unit"}, namesOf(entrants), []string{"Ratio"})}
	for _, o := range outcomes {
		line := []string{o.Title, string(o.Unit)}
		for _, e := range entrants {
			line = append(line, costCell(o, o.row(e.Name)))
		}
		t = append(t, append(line, o.ratioTo(o.cheapest()).String()))
	}
	return t
}

func latencyTable(outcomes []*outcome, entrants []*entrant) [][]string {
	t := [][]string{slices.Concat([]string{"Work", "Percentile", "Without a balancer"}, namesOf(entrants), []string{"Ratio"})}
	for _, o := range outcomes {
		for _, p := range percentiles {
			if o.direct(p) == 0 {
				continue
			}
			line := []string{o.Title, p.name, fmt.Sprintf("%.0f", o.direct(p))}
			for _, e := range entrants {
				r := o.row(e.Name)
				line = append(line, cmp.Or(absence(o, r), fmt.Sprintf("%+.0f", median(o.added(r, p)))))
			}
			_, ratio := o.latencyRatio(p)
			t = append(t, append(line, ratio.String()))
		}
	}
	return t
}

// layer4Table has the costs of the TCP and UDP scenarios, and then their added p50 and p99 latency.
func layer4Table(outcomes []*outcome) [][]string {
	costs := [][]string{{"Work", "Measure", "Best rival", "Ratio", "weir is"}}
	var latencies [][]string
	for _, o := range outcomes {
		isLayer4 := strings.HasPrefix(o.Name, "tcp-") || strings.HasPrefix(o.Name, "udp-")
		if !isLayer4 || o.Unit == perIdle || o.score() == 0 {
			continue
		}
		line := func(measure, rival string, r ratio) []string {
			words := [...]string{ahead: "ahead", level: "level", behind: "behind"}
			return []string{o.Title, measure, displayName(rival), r.String(), words[r.verdict()]}
		}
		measure := "CPU time"
		if o.Name == readmeScenario {
			measure = "Added time per query"
		}
		costs = append(costs, line(measure, o.cheapest().Balancer, o.ratioTo(o.cheapest())))
		for _, p := range percentiles[:2] {
			if rival, r := o.latencyRatio(p); o.direct(p) > 0 && rival != "" {
				latencies = append(latencies, line("Added "+p.name+" latency", rival, r))
			}
		}
	}
	return append(costs, latencies...)
}

// baselineTable compares weir with an earlier weir: all costs, and p99.9 at fixed rates.
func baselineTable(outcomes []*outcome) [][]string {
	t := [][]string{{"Scenario", "Ratio to the baseline", ""}}
	add := func(name string, r ratio) {
		switch {
		case r.Median > 1+tolerance && r.Low > 1:
			t = append(t, []string{name, r.String(), "worse"})
		case r.Median > 1+tolerance:
			t = append(t, []string{name, r.String(), "worse, but the rounds disagree"})
		case r.Median > 0:
			t = append(t, []string{name, r.String(), ""})
		}
	}
	tail := func(s sample) float64 { return float64(s.P999) }
	for _, o := range outcomes {
		base := o.row(baselineName)
		add(o.Name, o.ratioTo(base))
		if o.Offered > 0 {
			add(o.Name+" p99.9", compare(o.row(weirName).values(tail), base.values(tail)))
		}
	}
	return t
}

// problems lists the failures and errors of all balancers.
func problems(outcomes []*outcome) string {
	var b strings.Builder
	for _, o := range outcomes {
		for _, r := range o.Rows {
			count := 0
			for _, s := range r.Samples {
				count += s.Errors
			}
			if r.Failed != "" {
				fmt.Fprintf(&b, "- %s: %s failed: %s\n", o.Title, displayName(r.Balancer), r.Failed)
			} else if count > 0 {
				fmt.Fprintf(&b, "- %s: %s had %d failed exchanges.\n", o.Title, displayName(r.Balancer), count)
			}
		}
	}
	return b.String()
}

// absence says why a row has no figures, or returns "".
func absence(o *outcome, r *row) string {
	switch {
	case r.Failed != "":
		return "failed"
	case len(r.Samples) == 0:
		return "-"
	case o.overloaded(r):
		return "overloaded"
	}
	return ""
}

func costCell(o *outcome, r *row) string { return cmp.Or(absence(o, r), figure(median(r.costs()))) }

func targetCell(o *outcome) string {
	switch score := o.score(); {
	case o.Target == 0 || score == 0:
		return "-"
	case score <= o.Target:
		return fmt.Sprintf("%.2f, met", o.Target)
	}
	return fmt.Sprintf("%.2f, missed", o.Target)
}

func (r ratio) String() string {
	switch {
	case r.Median == 0:
		return "-"
	case r.Low == r.High:
		return fmt.Sprintf("%.2f", r.Median)
	}
	return fmt.Sprintf("%.2f (%.2f-%.2f)", r.Median, r.Low, r.High)
}

// figure shows a cost with three significant digits or more.
func figure(v float64) string {
	switch {
	case v >= 100:
		return fmt.Sprintf("%.0f", v)
	case v >= 10:
		return fmt.Sprintf("%.1f", v)
	default:
		return fmt.Sprintf("%.2f", v)
	}
}

// thousands shows a rate: large ones whole and in groups of three digits.
func thousands(v float64) string {
	if v < 1000 {
		return figure(v)
	}
	digits := strconv.Itoa(int(v + 0.5))
	var b strings.Builder
	for i, d := range digits {
		if i > 0 && (len(digits)-i)%3 == 0 {
			b.WriteByte(',')
		}
		b.WriteRune(d)
	}
	return b.String()
}

// columns aligns cells: the first column and the last to the left, those
// between to the right.
func columns(table [][]string) string {
	widths := make([]int, len(table[0]))
	for _, line := range table {
		for i, cell := range line {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	var b strings.Builder
	for _, line := range table {
		var text strings.Builder
		for i, cell := range line {
			width := widths[i]
			if i == 0 || i == len(line)-1 {
				width = -width
			}
			fmt.Fprintf(&text, "  %*s", width, cell)
		}
		b.WriteString(strings.TrimRight(text.String(), " ") + "\n")
	}
	return b.String()
}
