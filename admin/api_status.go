package admin

import (
	"fmt"
	"time"
)

// Status is the summary for `weir status`.
type Status struct {
	Findings
	Primaries []Primary `json:"primaries,omitempty"`

	Version       string            `json:"version"`
	Commit        string            `json:"commit"`
	GoVersion     string            `json:"goVersion"`
	PID           int               `json:"pid"`
	Started       time.Time         `json:"started"`
	UptimeSeconds float64           `json:"uptimeSeconds"`
	Ready         bool              `json:"ready"`
	NotReady      []string          `json:"notReady,omitempty"`
	Forwarding    []string          `json:"forwarding,omitempty"` // firewall problems that affect kernel forwarding
	Generation    uint64            `json:"generation"`
	ConfigHash    string            `json:"configHash"`
	Reloads       Reloads           `json:"reloads"`
	LogLevel      string            `json:"logLevel"`
	Loops         []Loop            `json:"loops"`
	Connections   Connections       `json:"connections"`
	Kept          *KeptConnections  `json:"keptConnections,omitempty"`
	Flows         Flows             `json:"flows"`
	Memory        Memory            `json:"memory,omitzero"` // zero if there is no memory budget
	Ended         map[string]uint64 `json:"ended"`
	Requests      map[string]uint64 `json:"requests,omitempty"` // HTTP requests by class, as in HTTPStats; nil = no entrypoint serves HTTP
	HTTP2         *HTTP2Stats       `json:"http2,omitempty"`    // sum of all entrypoints; nil = none serves HTTP
	HTTP3         *HTTP3Stats       `json:"http3,omitempty"`    // likewise
	UDP           *UDPStats         `json:"udp,omitempty"`      // sum of all entrypoints; nil = none serves UDP
	AccessLog     AccessLog         `json:"accessLog"`
	Spans         Spans             `json:"spans"`
	Entrypoints   int               `json:"entrypoints"`
	Routers       int               `json:"routers"`
	Services      int               `json:"services"`
	Backends      BackendCount      `json:"backends"`
	RoleConflicts []string          `json:"roleConflicts,omitempty"` // servers that claim to be the primary and are not accepted
	Sources       *SourceCount      `json:"sources,omitempty"`       // nil = no discovery
	Cluster       *ClusterStatus    `json:"cluster,omitempty"`       // nil = not in a cluster
	BGP           []BGPSession      `json:"bgp,omitempty"`
	OldProcesses  []OldProcess      `json:"oldProcesses,omitempty"`
}

// BackendCount counts backends by state.
type BackendCount struct {
	Total    int `json:"total"`
	Up       int `json:"up"`
	Down     int `json:"down"`
	Unknown  int `json:"unknown"`
	Ejected  int `json:"ejected"`
	Draining int `json:"draining"`

	OtherRole       int `json:"otherRole,omitempty"`       // healthy servers in Down; see Backend.OtherRole
	UnusedPrimaries int `json:"unusedPrimaries,omitempty"` // the primaries in OtherRole
	FailedAddresses int `json:"failedAddresses,omitempty"` // distinct addresses in Down that are not in OtherRole
}

// status returns the summary of s.
func (s *State) status() *Status {
	out := &Status{
		Version: s.Version, Commit: s.Commit, GoVersion: s.GoVersion, PID: s.PID, OldProcesses: s.OldProcesses, BGP: s.BGP,
		Started: s.Started, UptimeSeconds: s.Now.Sub(s.Started).Seconds(),
		Ready: len(s.NotReady) == 0, NotReady: s.NotReady, Forwarding: s.Forwarding,
		Generation: s.Generation, ConfigHash: s.ConfigHash, Reloads: s.Reloads, LogLevel: s.LogLevel,
		Loops: notNil(s.Loops), Connections: s.Connections, Flows: s.Flows, Ended: s.Ended, AccessLog: s.AccessLog, Spans: s.Spans,
		Memory: s.Memory, Kept: s.Kept,
		Entrypoints: len(s.Entrypoints), Routers: max(len(s.Routers), s.TotalRouters), Services: max(len(s.Services), s.TotalServices),
	}
	if out.Ended == nil {
		out.Ended = map[string]uint64{}
	}
	for i := range s.Entrypoints {
		out.Requests = addRequests(out.Requests, s.Entrypoints[i].HTTP)
		out.HTTP2 = addHTTP2(out.HTTP2, s.Entrypoints[i].HTTP2)
		out.HTTP3 = addHTTP3(out.HTTP3, s.Entrypoints[i].HTTP3)
		out.UDP = addUDP(out.UDP, s.Entrypoints[i].UDP)
	}
	out.Backends = countBackends(s.Backends)
	out.Findings = Findings{Problems: []Finding{}, Notices: []Finding{}}
	out.Primaries = primaries(s.Backends)
	addFailovers(out.Primaries, s.Failovers)
	out.RoleConflicts = roleConflicts(s.Backends)
	out.Sources = countSources(s.Sources)
	out.Cluster = s.Cluster.Status()
	return out
}

func countBackends(all []Backend) (c BackendCount) {
	failed := make(map[string]bool)
	for i := range all {
		b := &all[i]
		c.add(b)
		if b.Health == "down" && !b.OtherRole {
			failed[b.Address] = true
		}
	}
	c.FailedAddresses = len(failed)
	return c
}

func (c *BackendCount) add(b *Backend) {
	c.Total++
	switch b.Health {
	case "up":
		c.Up++
	case "down":
		c.Down++
		if b.OtherRole {
			c.OtherRole++
		}
		if b.OtherRole && b.Role == "primary" {
			c.UnusedPrimaries++
		}
	default:
		c.Unknown++
	}
	if !b.EjectedUntil.IsZero() {
		c.Ejected++
	}
	if b.Draining {
		c.Draining++
	}
}

// Findings are the current problems of a node, worst first, and its notices.
type Findings struct {
	Problems []Finding `json:"problems"`
	Notices  []Finding `json:"notices"`
	Omitted  int       `json:"omittedProblems,omitempty"` // problems beyond the limit of the list

	// Implied are problems that one of Problems fully explains. Only the metrics show them.
	Implied []Finding `json:"-"`
}

// Finding is a problem, or a notice about an unusual state that needs no action.
type Finding struct {
	Code     string            `json:"code"`     // stable; the manual's troubleshooting page lists all codes
	Severity string            `json:"severity"` // critical, warning or notice
	State    string            `json:"state"`    // one word, such as down
	Object   string            `json:"object"`   // such as "server 10.0.0.1:80"; unique for each code
	Subject  string            `json:"subject"`  // Object for display, with the affected services
	Services []AffectedService `json:"services,omitempty"`
	Since    time.Time         `json:"since"`
	Reason   string            `json:"reason,omitempty"`
	Hint     string            `json:"hint,omitempty"` // the next step
}

// AffectedService is a service that a Finding affects.
type AffectedService struct {
	Service  string `json:"service"`
	Protocol string `json:"protocol"`
}

// roleConflicts describes the servers that claim to be the primary and are not accepted.
func roleConflicts(backends []Backend) (all []string) {
	for i := range backends {
		if b := &backends[i]; b.RoleConflict {
			all = append(all, fmt.Sprintf("service %s, server %s: %s", b.Service, named(b.Address, b.Name), b.LastCheckError))
		}
	}
	return all
}

// Primary describes a service that sends all clients to one server: a database's primary, or the active server.
type Primary struct {
	Service    string  `json:"service"`
	Protocol   string  `json:"protocol"`
	Address    string  `json:"address,omitempty"` // empty if the service has no such server now
	Name       string  `json:"name,omitempty"`
	Standbys   int     `json:"standbys"`             // healthy servers that could take over
	LagSeconds float64 `json:"lagSeconds,omitempty"` // of the standby that is furthest behind

	Since    time.Time `json:"since,omitzero"`     // when the server was chosen
	Changes  int64     `json:"changes,omitempty"`  // that this node has seen since its start
	Previous string    `json:"previous,omitempty"` // address and name of the server before the last change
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
			if b.ReplicationError == "" {
				p.Standbys++
			}
			p.LagSeconds = max(p.LagSeconds, b.LagSeconds)
		} else if b.Health == "up" || (b.WantedRole == "active" && b.Health != "down") {
			p.Address, p.Name = b.Address, b.Name
		}
	}
	return all
}
