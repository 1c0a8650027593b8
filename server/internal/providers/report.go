package providers

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/provider/inventory"
	"github.com/weirlb/weir/server/internal/topology"
)

// sources returns the providers, and what is left out of what they have found, as discovery sources.
func (p *Manager) sources() (all []admin.Source) {
	f := p.found.Load()
	if f == nil {
		return nil
	}
	for _, a := range f.answers {
		provider, refused := a.source(), p.leftOut(a)
		if a.content != nil {
			provider.Endpoints = len(a.content.items) + len(a.content.refused) - len(refused)
			provider.Objects = provider.Endpoints
		}
		all = append(append(all, provider), a.sourcesLeftOut("failed", refused)...)
		if a.content != nil {
			all = append(all, a.sourcesLeftOut("empty", a.content.idle)...)
		}
	}
	return all
}

// source shows the provider itself.
func (a *providerAnswer) source() admin.Source {
	s := admin.Source{
		Source: a.provider + " " + a.endpoint, Outcome: "ok", Asked: a.asked, Answered: a.answered,
		Attempts: map[string]uint64{"ok": a.ok, "failed": a.failed},
	}
	switch {
	case a.err != nil:
		s.Outcome, s.Error, s.Stale = "failed", a.err.Error(), !a.answered.IsZero()
	case a.asked.IsZero(): // known from before the start
		s.Outcome, s.Stale = "unasked", true
	}
	return s
}

// sourcesLeftOut shows what is left out of the answer, each object once.
func (a *providerAnswer) sourcesLeftOut(outcome string, refused []Rejection) (all []admin.Source) {
	seen := make(map[string]bool)
	for _, r := range refused {
		name := r.File + ": " + r.Path
		if seen[name] {
			continue
		}
		seen[name] = true
		protocol, _, _ := strings.Cut(r.Path, ".")
		if protocol != "http" && protocol != "tcp" && protocol != "udp" {
			protocol = ""
		}
		all = append(all, admin.Source{
			Protocol: protocol, Source: name, Outcome: outcome, Error: r.Message, Asked: a.asked, Attempts: map[string]uint64{},
		})
	}
	return all
}

// Report implements status.Reporter. Providers come first among the sources.
func (p *Manager) Report(out *admin.State, _ *topology.View, parts admin.Part) {
	if parts&admin.Sources != 0 {
		out.Sources = slices.Concat(p.sources(), p.containers.sources(out.Now), out.Sources)
	}
}

// sources returns the containers of the other nodes as discovery sources.
func (c *sharedContainers) sources(now time.Time) (all []admin.Source) {
	if status := c.status.Load(); status != nil {
		for _, n := range *status {
			all = append(all, nodeSource(n, now))
		}
	}
	return all
}

func nodeSource(n inventory.Status, now time.Time) admin.Source {
	s := admin.Source{
		Source: "docker at " + n.Node, Outcome: "ok", Endpoints: n.Containers, Asked: n.Changed, Answered: n.Changed, Attempts: map[string]uint64{},
	}
	switch {
	case !n.Silent.IsZero():
		s.Outcome, s.Stale = "failed", true
		s.Error = fmt.Sprintf("the node has told nothing for %s; its containers stay in use while they accept connections: %d of %d do not",
			now.Sub(n.Silent).Round(time.Second), n.Unreachable, n.Containers)
		if n.Left {
			s.Error = "the node was stopped; its containers are forgotten after a minute"
		}
	case n.Fault != "":
		s.Outcome, s.Stale, s.Error = "failed", true, "cannot read what the node says: "+n.Fault
	}
	return s
}
