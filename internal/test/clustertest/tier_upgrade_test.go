//go:build system && !race

package clustertest

import (
	"math/rand/v2"
	"time"
)

// In all other setups, an upgrade moves the relayed connections.
const drainingUpgrades = "upgradeDrain"

func init() {
	dimensions[drainingUpgrades] = func(*tier, *rand.Rand) *feature {
		return &feature{configureNode: func(_ *node, cfg object) { section(cfg, "engine")["upgradeConnections"] = "drain" }}
	}
}

// oldProcessTime covers the probation and two rounds of moving connections. The clients' connections last longer.
const oldProcessTime = 3 * time.Second

// awaitOneProcess checks that the old processes of upgraded nodes exit.
func (a *action) awaitOneProcess(nodes ...*node) {
	if a.uses(drainingUpgrades) || a.overlaps() {
		return
	}
	deadline := time.Now().Add(a.limit(oldProcessTime))
	for _, n := range nodes {
		for ; ; time.Sleep(requestInterval) {
			var status struct{ OldProcesses []object }
			if !a.must(n.call("status", "", &status)) || len(status.OldProcesses) == 0 || a.stalled.Load() {
				break
			}
			if time.Now().After(deadline) {
				a.violate(invisible, "%s still has the old processes %v", n.name, status.OldProcesses)
				break
			}
		}
	}
}
