package providers

import (
	"fmt"
	"strings"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/provider/inventory"
	"github.com/weirlb/weir/server/internal/topology"
)

// Report implements status.Reporter. It inserts the providers, their rejected objects and the other nodes' containers
// before the discovery sources.
func (m *Manager) Report(out *admin.State, _ *topology.View, parts admin.Part) {
	if parts&admin.Sources == 0 {
		return
	}
	out.AddressPools = m.Services.pools()
	var all []admin.Source
	for _, r := range m.Latest().all() {
		source := r.source()
		var rejected, idle []Rejection
		if shown := m.shown.Load().of(r.provider); shown != nil && shown.content != nil {
			rejected, idle = m.rejections(shown), shown.content.idle
			usable := len(shown.content.items) + len(shown.content.rejected) - len(rejected)
			source.Endpoints, source.Objects = usable, usable
		}
		all = append(all, source)
		all = append(all, r.rejectedSources("failed", rejected)...)
		all = append(all, r.rejectedSources("empty", idle)...)
	}
	if status := m.containers.status.Load(); status != nil {
		for _, n := range *status {
			all = append(all, nodeSource(n, out.Now))
		}
	}
	out.Sources = append(all, out.Sources...)
}

// source describes the provider itself.
func (r *result) source() admin.Source {
	s := admin.Source{
		Source: r.provider + " " + r.endpoint, Outcome: "ok", Asked: r.attempted, Answered: r.succeeded,
		Attempts: map[string]uint64{"ok": r.successes, "failed": r.failures},
	}
	switch {
	case r.err != nil:
		s.Outcome, s.Error, s.Stale = "failed", r.err.Error(), !r.succeeded.IsZero()
	case r.attempted.IsZero(): // a saved result
		s.Outcome, s.Stale = "unasked", true
	}
	return s
}

// rejectedSources describes each rejected object once.
func (r *result) rejectedSources(outcome string, rejected []Rejection) (all []admin.Source) {
	seen := make(map[string]bool)
	for _, rejection := range rejected {
		name := rejection.File + ": " + rejection.Path
		if seen[name] {
			continue
		}
		seen[name] = true
		protocol, _, _ := strings.Cut(rejection.Path, ".")
		if protocol != "http" && protocol != "tcp" && protocol != "udp" {
			protocol = ""
		}
		all = append(all, admin.Source{
			Protocol: protocol, Source: name, Outcome: outcome, Error: rejection.Message, Asked: r.attempted,
			Attempts: map[string]uint64{},
		})
	}
	return all
}

// nodeSource describes the containers of another node.
func nodeSource(n inventory.Status, now time.Time) admin.Source {
	s := admin.Source{
		Source: "docker at " + n.Node, Outcome: "failed", Stale: true, Endpoints: n.Containers,
		Asked: n.Changed, Answered: n.Changed, Attempts: map[string]uint64{},
	}
	switch {
	case !n.Silent.IsZero() && n.Left:
		s.Error = "the node was stopped; its containers are forgotten after a minute"
	case !n.Silent.IsZero():
		s.Error = fmt.Sprintf("the node has been silent for %s; its containers stay in use while they accept "+
			"connections: %d of %d do not", now.Sub(n.Silent).Round(time.Second), n.Unreachable, n.Containers)
	case n.Fault != "":
		s.Error = "cannot read the node's containers: " + n.Fault
	default:
		s.Outcome, s.Stale = "ok", false
	}
	return s
}
