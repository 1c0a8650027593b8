//go:build system && !race

package clustertest

import (
	"math/rand/v2"
	"slices"
	"time"
)

// protectionTime is how long a connection may take to reach the other nodes.
const protectionTime = time.Second + slack

// The name sorts after the dimensions that also choose the forwarding.
func init() { dimensions["takeover"] = drawKeepConnections }

// drawKeepConnections sets keepConnections. Besides the relay's guarantees, sessions must outlive their node.
func drawKeepConnections(c *tier, r *rand.Rand) *feature {
	if !c.relays() || c.bgp || c.size == 1 || !c.handsOn() || c.uses("switch-path") || c.uses("hundreds") {
		return nil
	}
	return expectOffloads(c, &feature{
		start: func() {
			if !c.uses("offload") && !c.uses("plain-offload") {
				addChecksums(c)
			}
		},
		configureNode: func(_ *node, cfg object) {
			virtualIPIn(cfg)["with"] = c.site.gateway
			for _, s := range c.services() {
				if s.network == "tcp" {
					section(cfg, "entryPoints", s.name)["keepConnections"] = true
					delete(section(cfg, "entryPoints", s.name), "forwarding")
				}
			}
		},
		addSteps: func(steps []func() *step) []func() *step {
			return append(steps,
				func() *step { return c.stepAt(r, keeping(c.drawEvent(r, ownerFaults()))) },
				func() *step { return c.stepAt(r, keeping(formerOwnerUpgrade)) })
		},
	})
}

var formerOwnerUpgrade = &event{name: "upgrade of a former owner", class: processChange, run: func(a *action) {
	const emptyDrainTime = 4 * time.Second // after which a process that lists no session has ended its drain
	move(a)
	a.must(a.owner.run("upgrade", "--probation", "1s"))
	a.awaitOneProcess(a.owner)
	time.Sleep(emptyDrainTime)
}}

func ownerFaults() []*event {
	names := []string{"kill", "crash with a quick restart", "freeze", "power failure", "link down", "isolation", "restart"}
	return slices.DeleteFunc(slices.Clone(nodeFaults), func(e *event) bool { return !slices.Contains(names, e.name) })
}

// keeping returns a fault of the owner that idle sessions must survive, whatever windows the fault opens.
func keeping(fault *event) *event {
	e := *fault
	e.run = func(a *action) {
		var kept []*waiter
		for _, t := range slices.Repeat(a.targets(), 3) {
			if w := a.greeted(t); w != nil && w.works() && w.works() { // a request offloads the connection
				kept = append(kept, w)
			}
		}
		time.Sleep(protectionTime)
		fault.run(a)
		if len(kept) == 0 && !a.disturbed() {
			a.violate(liveness, "no session could be opened")
		}
		for _, w := range kept {
			if !w.works() && !a.disturbed() {
				a.violate("sessions outlive their node", "%v was lost", w)
			}
		}
	}
	return &e
}
