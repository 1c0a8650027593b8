package admin

import (
	"cmp"
	"fmt"
)

// Primary describes a service that sends all clients to one server: a database's primary, or the active server.
type Primary struct {
	Service    string  `json:"service"`
	Protocol   string  `json:"protocol"`
	Address    string  `json:"address,omitempty"` // empty if the service has no such server now
	Name       string  `json:"name,omitempty"`
	Standbys   int     `json:"standbys"`             // healthy servers that could take over
	LagSeconds float64 `json:"lagSeconds,omitempty"` // of the standby that is furthest behind
}

// onStandby reports whether a server is healthy, but gets no clients because of its role.
func (b *Backend) onStandby() bool { return b.OtherRole || (b.Standby && b.Health != "down") }

// primaries summarizes backends that are sorted by service.
func primaries(backends []Backend) (all []Primary) {
	var p *Primary
	for i := range backends {
		b := &backends[i]
		if b.WantedRole != "primary" && b.WantedRole != "active" {
			continue
		}
		if p == nil || p.Service != b.Service || p.Protocol != b.Protocol {
			all = append(all, Primary{Service: b.Service, Protocol: b.Protocol})
			p = &all[len(all)-1]
		}
		if b.onStandby() {
			p.Standbys++
			p.LagSeconds = max(p.LagSeconds, b.LagSeconds)
		} else if b.Health == "up" || (b.WantedRole == "active" && b.Health != "down") {
			p.Address, p.Name = b.Address, b.Name
		}
	}
	return all
}

// primaryRows returns the rows of `weir status` for primaries.
func primaryRows(all []Primary) (rows [][]string) {
	const maxRows = 20
	for _, p := range all[:min(len(all), maxRows)] {
		text := fmt.Sprintf("%s: %s, %s", p.Service, cmp.Or(p.Address, "none"), amount(p.Standbys, "standby"))
		rows = append(rows, []string{"primary", text})
	}
	return rows
}

// roleCells returns the role and the lag of a server, or nil if it has no role.
func roleCells(role string, lagSeconds float64) []string {
	if role == "" {
		return nil
	}
	return []string{role, quantile(lagSeconds)}
}

func roleFamilies() []family {
	all := metricsOf(backendsOf, func(b *Backend) bool { return b.WantedRole != "" }, []metricInfo[Backend]{
		{"weir_backend_standby", "Whether the server is healthy, but unused because of its role.", gauge,
			func(b *Backend) float64 { return boolValue(b.onStandby()) }},
		{"weir_backend_replication_lag_seconds", "Lag of a replica; 0 if it is unknown.", gauge,
			func(b *Backend) float64 { return b.LagSeconds }},
	})
	roles := func(w *metricWriter, s *snapshot) {
		for _, b := range s.backends {
			if b.v.Role != "" {
				w.SampleWith(b.labels, "role", b.v.Role, 1)
			}
		}
	}
	return append(all, family{"weir_backend_role", "Always 1; the label has the role of a database.", gauge, roles})
}
