package server

import (
	"fmt"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/provider/inventory"
)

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
