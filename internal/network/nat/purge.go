package nat

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/network/sweep"
)

// purgeDelay is how long flows outlive the removal of their address, because servers may still reply through this host.
const purgeDelay = 2 * time.Second

// purger deletes the flows to addresses that move between hosts.
type purger struct {
	kernel *kernel
	hooks  *Hooks
	rules  *ruleset
	report *reporter
	flows  *flowTable
	pins   *pins
	events *eventFeed

	bypassers *bypassers

	unpurged map[netip.Addr]time.Time // the added addresses that may still have stale flows
	purgeAt  time.Time                // when to purge flows to removed addresses; zero if none
}

// schedule plans a purge because this host has lost an address.
func (p *purger) schedule(now time.Time) { p.purgeAt = now.Add(purgeDelay) }

// purgeIfDue purges flows to addresses just added, or removed purgeDelay ago. It returns the time until the next call.
func (p *purger) purgeIfDue(now time.Time, added map[netip.Addr]time.Time) (wait time.Duration) {
	wait = checkInterval
	if !p.purgeAt.IsZero() && !p.pins.knowsServices() { // the flows of a previous process would get no pins
		p.schedule(now)
	}
	removed := !p.purgeAt.IsZero() && !now.Before(p.purgeAt)
	if removed {
		p.purgeAt = time.Time{}
	} else if !p.purgeAt.IsZero() {
		wait = p.purgeAt.Sub(now)
	}
	if !removed && len(added) == 0 {
		return wait
	}
	maps.Copy(p.unpurged, added)
	if err := p.purgeMovedFlows(removed, p.unpurged); err != nil {
		p.report.logError(fmt.Errorf("cannot forget flows to addresses of other machines: %w", err))
		if p.purgeAt.IsZero() {
			p.purgeAt = now.Add(retryDelay)
		}
		return p.purgeAt.Sub(now)
	}
	clear(p.unpurged)
	return wait
}

// purgeMovedFlows deletes flows to addresses that have moved to another host, where the flows can continue, or have
// just moved back. Conntrack has missed the packets in between, so it would consider further ones invalid.
func (p *purger) purgeMovedFlows(removed bool, added map[netip.Addr]time.Time) error {
	local, err := p.kernel.localAddrs()
	if err != nil {
		return err
	}
	p.rules.adoptMarks()
	isStale := func(fl *flow) bool {
		at, readded := added[fl.local.Addr()]
		return (readded && !p.flows.startedAfter(fl, at)) || (removed && !local[fl.local.Addr()])
	}
	var candidates []flow
	now := time.Now()
	err = p.kernel.eachFlow(func(fl *flow) {
		if fl.mark&keepClientFlag != 0 && p.rules.marks.has(fl.mark) && isStale(fl) {
			p.pins.observe(fl, false, now) // a flow without events may not have its pin yet
			candidates = append(candidates, *fl)
		}
	})
	if err != nil {
		return err
	}
	// A flow whose creation event is unread looks stale. If that event were read after the purge, it would also make the
	// pin local again, and the deletion event would then end the pin on all nodes.
	p.events.catchUp()
	var moved []tuple
	for i := range candidates {
		if fl := &candidates[i]; isStale(fl) {
			moved = append(moved, fl.tuple())
			p.reportMoved(fl)
		}
	}
	if len(moved) > 0 {
		p.pins.moved(moved, time.Now())
		_ = p.kernel.loadPins(p.pins) // first, because the address may be back; runPins logs errors
	}
	if err := p.kernel.deleteFlows(moved); err != nil {
		return err
	}
	return p.purgeUntranslated(added, local)
}

// purgeUntranslated deletes the TCP entries that would prevent the translation of a connection that moves here. They are
// from packets that this host routed on while it did not have the address, or from relayed connections that have ended.
//
// Connections that bypass the entrypoints may have used another gateway meanwhile, so their TCP windows are outdated.
// Their entries stay, because the added address may be unrelated, and a firewall may need them.
func (p *purger) purgeUntranslated(added map[netip.Addr]time.Time, local map[netip.Addr]bool) error {
	if len(added) == 0 {
		return nil
	}
	var routed, bypassing []tuple
	relayed := make(map[tuple]bool)
	entrypoints := movingAddrs(p.rules.loaded)
	bypassers := p.bypassers.load()
	err := p.kernel.eachMarked(0, func(fl *flow) {
		_, toAdded := added[fl.local.Addr()]
		_, fromAdded := added[fl.client.Addr()]
		switch {
		case fl.protocol != unix.IPPROTO_TCP:
		case toAdded && fl.status&(statusSeenReply|statusAssured|statusDNAT) == 0:
			routed = append(routed, fl.tuple())
		case bypassers[fl.client.Addr()] && !local[fl.local.Addr()]:
			bypassing = append(bypassing, fl.tuple())
		case fl.status&statusDNAT != 0:
		case toAdded && entrypoints.has(fl.local):
			relayed[fl.tuple()] = true
		case fromAdded && entrypoints.has(fl.client): // conntrack has seen a reply first
			relayed[tuple{fl.protocol, fl.local, fl.client}] = true
		}
	})
	if err != nil {
		return err
	}
	if err := p.kernel.ignoreWindows(bypassing); err != nil {
		return err
	}
	if err := p.kernel.deleteFlows(routed); err != nil {
		return err
	}
	return p.purgeEnded(relayed)
}

// purgeEnded deletes the entries of those relayed connections that have no socket. A socket that has lost its address
// cannot send a reset, so its entry stays established for days.
func (p *purger) purgeEnded(relayed map[tuple]bool) error {
	if len(relayed) == 0 {
		return nil
	}
	sockets, err := p.kernel.sockets(sweep.Unfinished, netip.Addr.IsValid)
	if err != nil {
		return err
	}
	for _, s := range sockets {
		delete(relayed, tuple{unix.IPPROTO_TCP, s.Peer, s.Local})
	}
	return p.kernel.deleteFlows(slices.Collect(maps.Keys(relayed)))
}

// movingAddrs returns the addresses of the services whose TCP connections move between nodes.
func movingAddrs(services []Service) addrSet {
	addrs := make(addrSet)
	for _, s := range services {
		if s.movesConnections() {
			maps.Copy(addrs, addrSetOf(s))
		}
	}
	return addrs
}

// reportMoved handles a flow that is deleted here because its address has moved.
func (p *purger) reportMoved(fl *flow) {
	if !fl.connected() || fl.masqueraded() {
		return
	}
	client, server := fl.ends()
	p.hooks.Lost(client)
	if fl.source != fl.client { // the kernel has changed a port that was in use, which no other node can repeat
		p.hooks.Stranded(server)
		return
	}
	server.Movable = true
	p.hooks.Lost(server)
}
