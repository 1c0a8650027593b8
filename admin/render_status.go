package admin

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// memoryStatusRows returns the row of `weir status` for the memory budget, if there is a budget.
func memoryStatusRows(m Memory) [][]string {
	if m.Limit == 0 {
		return nil
	}
	limit := "limit " + size(uint64(m.Limit))
	if m.Source != "" {
		limit += " (" + m.Source + ")"
	}
	return [][]string{{"memory", strings.Join([]string{m.Usage(), limit, "level " + m.Level}, ", ")}}
}

// oldProcessRows returns the rows of `weir status` for old processes.
func oldProcessRows(s *Status) [][]string {
	var rows [][]string
	now := s.Started.Add(time.Duration(s.UptimeSeconds * float64(time.Second)))
	for _, p := range s.OldProcesses {
		rows = append(rows, []string{"old process", fmt.Sprintf("PID %d, version %s, started %s ago, %d connections left",
			p.PID, p.Version, duration(now.Sub(p.Started).Seconds()), p.Connections)})
	}
	return rows
}

func statusRows(s *Status) [][]string {
	ready := "yes"
	if !s.Ready {
		ready = "no: " + strings.Join(s.NotReady, "; ")
	}
	rows := [][]string{
		{"version", fmt.Sprintf("%s (%s)", s.Version, s.GoVersion)},
		{"up for", duration(s.UptimeSeconds)},
		{"ready", ready},
		{"configuration", fmt.Sprintf("generation %d, %s", s.Generation, orDash(s.ConfigHash))},
		{"last load", lastLoad(s.Reloads)},
	}
	if s.Reloads.IgnoredFiles != "" {
		rows = append(rows, []string{"files", s.Reloads.IgnoredFiles})
	}
	rows = append(rows, [][]string{
		{"event loops", strconv.Itoa(len(s.Loops))},
		{"connections", ofMax(s.Connections.Active, s.Connections.Max)},
		{"entrypoints", strconv.Itoa(s.Entrypoints)},
		{"routers", strconv.Itoa(s.Routers)},
		{"services", strconv.Itoa(s.Services)},
		{"backends", backendCounts(s.Backends)},
	}...)
	rows = append(rows, primaryRows(s.Primaries)...)
	rows = append(rows, memoryStatusRows(s.Memory)...)
	for _, problem := range s.Forwarding {
		rows = append(rows, []string{"forwarding", problem})
	}
	for _, conflict := range s.RoleConflicts {
		rows = append(rows, []string{"role conflict", conflict})
	}
	rows = append(rows, oldProcessRows(s)...)
	rows = append(rows, sourceStatusRows(s.Sources)...)
	rows = append(rows, clusterStatusRows(s.Cluster)...)
	rows = append(rows, keptStatusRows(s.Kept)...)
	rows = append(rows, bgpStatusRows(s.BGP)...)
	rows = append(rows, []string{"log level", orDash(s.LogLevel)})
	if s.Requests != nil {
		rows = append(rows, []string{"requests", requestCounts(s.Requests)})
	}
	rows = append(rows, http2StatusRows(s.HTTP2)...)
	rows = append(rows, http3StatusRows(s.HTTP3)...)
	if l := s.AccessLog; l != (AccessLog{}) {
		rows = append(rows, []string{"access log", fmt.Sprintf("%d records, %d dropped, %d errors", l.Written, l.Dropped, l.Errors)})
	}
	if p := s.Spans; p != (Spans{}) {
		rows = append(rows, []string{"spans", fmt.Sprintf("%d exported, %d failed, %d dropped", p.Exported, p.Failed, p.Dropped)})
	}
	rows = append(rows, reasonRows("connections ended: ", s.Ended)...)
	return append(rows, udpStatusRows(s)...)
}

func lastLoad(r Reloads) string {
	switch {
	case r.Last.At.IsZero():
		return "-"
	case r.Last.OK:
		return "ok at " + r.Last.At.Format(time.RFC3339)
	}
	return "failed at " + r.Last.At.Format(time.RFC3339) + ": " + strings.ReplaceAll(r.Last.Error, "\n", "; ") // an error in each line
}

func backendCounts(c BackendCount) string {
	parts := []string{fmt.Sprintf("%d: %d up", c.Total, c.Up)}
	for _, p := range []struct {
		n    int
		what string
	}{
		{c.OtherRole - c.UnusedPrimaries, "standby"}, {c.UnusedPrimaries, "unused"},
		{c.Down - c.OtherRole, "down"}, {c.Unknown, "not checked"}, {c.Ejected, "ejected"},
		{c.Draining, "draining"},
	} {
		if p.n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", p.n, p.what))
		}
	}
	return strings.Join(parts, ", ")
}

// primaryRows returns the rows of `weir status` for primaries.
func primaryRows(all []Primary) (rows [][]string) {
	const maxRows = 20
	for _, p := range all[:min(len(all), maxRows)] {
		text := fmt.Sprintf("%s: %s, %s", p.Service, cmp.Or(named(p.Address, p.Name), "none"), amount(p.Standbys, "standby"))
		if !p.Since.IsZero() {
			text += ", since " + p.Since.Format(time.RFC3339)
		}
		if p.Previous != "" {
			text += ", previously " + p.Previous
		}
		rows = append(rows, []string{"primary", text})
	}
	return rows
}

// roleHeading has the column names for roleCells.
const roleHeading = "ROLE\tLAG"

// roleCells returns the role and the lag of a server, or nil if it has no role.
func roleCells(role string, lagSeconds float64) []string {
	if role == "" {
		return nil
	}
	return []string{role, quantile(lagSeconds)}
}
