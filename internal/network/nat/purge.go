package nat

import (
	"fmt"
	"maps"
	"net/netip"
	"time"
)

// purgeDelay is how long flows outlive the removal of their address, because servers may still reply through this host.
const purgeDelay = 2 * time.Second

// purgeIfDue purges flows to addresses just added, or removed purgeDelay ago. It returns the time until the next call.
func (f *Forwarder) purgeIfDue(now time.Time, added map[netip.Addr]time.Time) (wait time.Duration) {
	wait = checkInterval
	removed := !f.purgeAt.IsZero() && !now.Before(f.purgeAt)
	if removed {
		f.purgeAt = time.Time{}
	} else if !f.purgeAt.IsZero() {
		wait = f.purgeAt.Sub(now)
	}
	if !removed && len(added) == 0 {
		return wait
	}
	maps.Copy(f.unpurged, added)
	if err := f.purgeMovedFlows(removed, f.unpurged); err != nil {
		f.logError(fmt.Errorf("cannot forget flows to addresses of other machines: %w", err))
		if f.purgeAt.IsZero() {
			f.purgeAt = now.Add(retryDelay)
		}
		return f.purgeAt.Sub(now)
	}
	clear(f.unpurged)
	return wait
}

// purgeMovedFlows deletes flows to addresses that have moved to another host, where the flows can continue, or have
// just moved back. Conntrack has missed the packets in between, so it would consider further ones invalid.
func (f *Forwarder) purgeMovedFlows(removed bool, added map[netip.Addr]time.Time) error {
	local, err := f.kernel.localAddrs()
	if err != nil {
		return err
	}
	f.adoptMarks()
	isStale := func(fl *flow) bool {
		at, readded := added[fl.local.Addr()]
		return readded && !f.flows.startedAfter(fl, at) || removed && !local[fl.local.Addr()]
	}
	var candidates []flow
	now := time.Now()
	err = f.kernel.eachFlow(func(fl *flow) {
		if fl.mark&keepClientFlag != 0 && f.marks.has(fl.mark) && isStale(fl) {
			f.pins.observe(fl, false, now) // a flow without events may not have its pin yet
			candidates = append(candidates, *fl)
		}
	})
	if err != nil {
		return err
	}
	// A flow whose creation event is unread looks stale. If that event were read after the purge, it would also make the
	// pin local again, and the deletion event would then end the pin on all nodes.
	f.reader.catchUp()
	var moved []tuple
	for i := range candidates {
		if fl := &candidates[i]; isStale(fl) {
			moved = append(moved, fl.tuple())
			f.reportMoved(fl)
		}
	}
	if len(moved) > 0 {
		f.pins.moved(moved, time.Now())
		_ = f.kernel.loadPins(f.pins) // first, because the address may be back; runPins logs errors
	}
	return f.kernel.deleteFlows(moved)
}

// reportMoved handles a flow that is deleted here because its address has moved.
func (f *Forwarder) reportMoved(fl *flow) {
	if fl.connected() && !fl.masqueraded() {
		client, server := fl.ends()
		server.Movable = true
		f.hooks.Lost(client)
		f.hooks.Lost(server)
	}
}
