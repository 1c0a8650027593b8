package topology

import (
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/plan"
)

// ConnTargets returns a function that finds the objects for a connection from a replaced process.
func ConnTargets(t *Topology) func(*l4.PassedConn) l4.ConnTarget {
	return func(c *l4.PassedConn) l4.ConnTarget {
		target := l4.ConnTarget{Service: t.services[plan.TCP.Key(c.Service)]}
		target.Pool, target.Backend = t.LiveBackend(c.Backend)
		if e := t.entrypoints[c.Entrypoint]; e != nil {
			target.Entrypoint = e.live
		}
		return target
	}
}
