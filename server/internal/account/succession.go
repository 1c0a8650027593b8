package account

import (
	"context"
	"time"

	"github.com/weirlb/weir/server/internal/handover"
)

// ReportTo reports to the successor until ctx ends, which must happen if the upgrade is rolled back. It then takes back
// the slots of the successor. Call it on a goroutine of its own.
func (a *Account) ReportTo(ctx context.Context, successor *handover.Link) {
	a.reporter.run(ctx, successor)
	a.loop.Settle(a.loop.Context()) // nothing is being handed over anymore
	a.kernel.Recount(a.loop.Context())
	a.loop.Call(a.dropReservations)
}

// RollBack counts the offloaded connections of a successor that has died. Call it before the entrypoints resume.
func (a *Account) RollBack() {
	a.recounting = true
	a.kernel.AdoptOffloaded(time.Now())
}

// dropReservations keeps only the slots for the waiting clients of replaced processes.
func (a *Account) dropReservations() {
	if a.loop.Phase().Replaced() { // by another upgrade
		return
	}
	a.recounting = false
	for _, pool := range a.topology.Pools() {
		for _, b := range pool.Live().Backends() {
			change := -b.Reserved()
			for _, p := range a.processes {
				change += p.ledger.Waiting(pool.Live(), b)
			}
			pool.Live().Reserve(b, change)
		}
	}
}
