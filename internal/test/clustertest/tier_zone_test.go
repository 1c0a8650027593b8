//go:build system && !race

package clustertest

import (
	"math/rand/v2"
	"slices"
)

func init() { dimensions["zones"] = drawZones }

// drawZones spreads the nodes over two zones with one server each. The third server is in neither, so it may get
// clients only while another server is unusable.
func drawZones(c *tier, _ *rand.Rand) *feature {
	if !c.clustered || c.uses("priorities") || c.uses("stickTable") {
		return nil
	}
	configureNode := func(_ *node, cfg object) {
		for i, name := range []string{"east", "west"} {
			nodes := []string{}
			for k := i; k < len(c.nodes); k += 2 {
				nodes = append(nodes, c.nodes[k].name)
			}
			section(cfg, "zones")[name] = object{"nodes": nodes, "networks": c.app.servers[i].addr.Addr()}
		}
	}
	configureService := func(s *service, lb object) {
		if s == c.app {
			lb["preferZone"] = true
		}
	}
	check := func() {
		var entries []entry
		c.record(func() { entries = slices.Clone(c.entries) })
		reasons := reasonsToMove(c, entries)
		c.record(func() {
			for _, a := range c.attempts {
				if a.server != c.app.servers[2] || a.err != nil || a.inSession || c.mayFail(a) {
					continue
				}
				if !slices.ContainsFunc(reasons, func(w *window) bool { return w.covers(nil, a.start, a.end) }) {
					c.violations = append(c.violations, violation{health, entry{a.start, a.String() + " left its zone"}})
				}
			}
		})
	}
	return &feature{configureNode: configureNode, configureService: configureService, check: check}
}
