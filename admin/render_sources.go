package admin

import (
	"fmt"
	"strings"
	"time"
)

// sourceStatusRows returns the row of `weir status` for discovery, such as "5 sources: 4 ok, 1 failed (held)", or nil
// if c is nil.
func sourceStatusRows(c *SourceCount) [][]string {
	if c == nil {
		return nil
	}
	var parts []string
	for _, outcome := range sourceOutcomes {
		n, held := c.Outcomes[outcome], c.Held[outcome]
		part := fmt.Sprintf("%d %s", n, outcome)
		switch {
		case n == 0:
			continue
		case held == n:
			part += " (held)"
		case held > 0:
			part += fmt.Sprintf(" (%d held)", held)
		}
		parts = append(parts, part)
	}
	return [][]string{{"discovery", amount(c.Total, "source") + ": " + strings.Join(parts, ", ")}}
}

// sourceHeading has the column names for sourceRow.
const sourceHeading = "SERVICE\tPROTOCOL\tSOURCE\tOUTCOME\tENDPOINTS\tAGE\tTTL\tNEXT\tHELD/STALE\tERROR"

func sourceRow(s *Source, now time.Time) []string {
	age, ttl := "-", "-"
	if !s.Answered.IsZero() {
		age = since(s.Answered, now)
	}
	if s.TTLSeconds > 0 {
		ttl = duration(s.TTLSeconds)
	}
	return []string{
		orDash(s.Service), orDash(s.Protocol), s.title(), s.Outcome, s.found(), age, ttl, s.next(now), s.kept(), orDash(shorten(s.Error)),
	}
}

func (s *Source) next(now time.Time) string {
	switch {
	case s.Next.IsZero():
		return "-"
	case !s.Next.After(now):
		return "now"
	}
	return since(now, s.Next)
}

func (s *Source) kept() string {
	switch {
	case s.Unconfirmed > 0:
		return "unconfirmed"
	case s.Held && s.Stale:
		return "held,stale"
	case s.Held:
		return "held"
	case s.Stale:
		return "stale"
	}
	return "-"
}
