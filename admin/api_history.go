package admin

import (
	"strconv"
	"time"
)

// BackendHistory is the past of a backend on this node. It outlasts reloads and upgrades.
type BackendHistory struct {
	StateSince      time.Time `json:"stateSince,omitzero"`       // when it went up, down or on standby, or was drained
	DowntimeSeconds float64   `json:"downtimeSeconds,omitempty"` // total time that it was down or ejected
	Peak            int64     `json:"peak,omitempty"`            // most connections at once
}

// historyHeading has the column names for BackendHistory.cells.
const historyHeading = "FOR\tDOWNTIME\tPEAK"

// cells returns nil for an earlier release, which has no history.
func (h *BackendHistory) cells(now time.Time) []string {
	if h.StateSince.IsZero() {
		return nil
	}
	downtime := "-"
	if h.DowntimeSeconds > 0 {
		downtime = duration(h.DowntimeSeconds)
	}
	return []string{duration(max(now.Sub(h.StateSince).Seconds(), 0)), downtime, strconv.FormatInt(h.Peak, 10)}
}

// peakCells returns nil for a service that has had no connection, and for an earlier release.
func peakCells(s *Service) []string {
	if s.Peak == 0 {
		return nil
	}
	return []string{strconv.FormatInt(s.Peak, 10)}
}

// Failovers is the past of a service's primary or active server. See Primary for the fields.
type Failovers struct {
	Service, Protocol string
	Since             time.Time
	Changes           int64
	Previous          string
}

// addFailovers adds their past to the primaries.
func addFailovers(primaries []Primary, all []Failovers) {
	byService := make(map[AffectedService]Failovers)
	for _, f := range all {
		byService[AffectedService{f.Service, f.Protocol}] = f
	}
	for i := range primaries {
		p := &primaries[i]
		f := byService[AffectedService{p.Service, p.Protocol}]
		p.Changes = f.Changes
		if p.Address != "" {
			p.Since, p.Previous = f.Since, f.Previous
		}
	}
}
