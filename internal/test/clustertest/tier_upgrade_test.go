//go:build system && !race

package clustertest

import (
	"math/rand/v2"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// In all other setups, an upgrade moves the relayed connections.
const drainingUpgrades = "upgradeDrain"

func init() {
	dimensions[drainingUpgrades] = func(*tier, *rand.Rand) *feature {
		return &feature{configureNode: func(_ *node, cfg object) { section(cfg, "engine")["upgradeConnections"] = "drain" }}
	}
}

// oldProcessTime covers the probation and two rounds of moving connections.
const oldProcessTime = 3 * time.Second

// awaitOneProcess checks that the old processes of upgraded nodes exit.
func (a *action) awaitOneProcess(nodes ...*node) {
	if a.uses(drainingUpgrades) || a.overlaps() {
		return
	}
	a.keepConnections.Store(true) // otherwise a process that fails to move them would exit too
	defer a.keepConnections.Store(false)
	deadline := time.Now().Add(timeLimit(a.limit(oldProcessTime), soon))
	for _, n := range nodes {
		var old []object
		exited := func() bool {
			var status struct{ OldProcesses []object }
			a.must(n.call("status", "", &status))
			old = status.OldProcesses
			return len(old) == 0 || (exactTimes && a.stalledSince(a.created))
		}
		if !weirtest.Poll(time.Until(deadline), exited) {
			a.violate(invisible, "%s still has the old processes %v", n.name, old)
		}
	}
}
