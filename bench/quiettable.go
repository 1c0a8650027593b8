package main

import (
	"cmp"
	"fmt"
	"slices"
)

var quietTitles = map[string]string{
	usualRival: "HAProxy and keepalived, usual timers",
	fastRival:  "HAProxy and keepalived, weir's timers",
}

// quietTable returns a line for each node, or nil if nothing was measured.
func quietTable(r *quietResults) [][]string {
	if r == nil {
		return nil
	}
	t := [][]string{{"Pair", "Node", "CPU %, no traffic", "CPU %, light traffic", "MB, no traffic", "MB, light traffic"}}
	for _, p := range r.Pairs {
		title := cmp.Or(quietTitles[p.Name], p.Name)
		t = append(t, quietLine(title, "Owner", p.Idle.Owner, p.Light.Owner))
		t = append(t, quietLine(title, "Standby", p.Idle.Standby, p.Light.Standby))
	}
	return t
}

func quietLine(title, node string, idle, light nodeUsage) []string {
	return []string{title, node, idle.cpuText(), light.cpuText(), idle.memoryText(), light.memoryText()}
}

func (u nodeUsage) cpuText() string { return fmt.Sprintf("%.2f", u.CPU) }

func (u nodeUsage) memoryText() string {
	return fmt.Sprintf("%.0f (%.0f)", float64(u.Resident)/1e6, float64(u.Anonymous)/1e6)
}

// quietSection returns a section of the manual's page, without the baseline, or "".
func quietSection(r *quietResults) string {
	if r == nil {
		return ""
	}
	pairs := slices.DeleteFunc(slices.Clone(r.Pairs), func(p quietPair) bool { return p.Name == baselineName })
	return paragraphs("## Quiet nodes",
		wrap("", fmt.Sprintf("Two nodes run the [README's tier command](../../../README.md#three-jobs) in front of two "+
			"PostgreSQL servers, with default settings and on all CPUs. Light traffic is %d queries per second on a "+
			"pool of %d sessions, and one new client per second. Each load lasts %.0f s.",
			lightQueries, sessionCount, r.Period.Seconds())),
		markdownTable(quietTable(&quietResults{Pairs: pairs})),
		wrap("", "CPU time is in percent of one core. It covers a node's processes, including keepalived's check "+
			"script, but not the packets that the kernel forwards for weir. Memory is resident memory, with the "+
			"anonymous part in parentheses. The rest is mapped program files and weir's table of offloaded flows."))
}
