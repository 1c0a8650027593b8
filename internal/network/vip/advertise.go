package vip

import (
	"slices"
	"time"
)

// hasTable reports whether this node has more addresses than fit into a heartbeat.
func (e *Elector) hasTable() bool { return len(e.addrs) > maxInline }

// selectInline selects the addresses that heartbeats and reports list. A node with a table lists the addresses of peers
// without a table, which may run an older release. During startup, it assumes that such peers have its first addresses.
func (e *Elector) selectInline(now time.Time) {
	small := slices.DeleteFunc(slices.Clone(e.live(now)), func(p *peer) bool { return p.table != nil })
	starting := len(small) == 0 && now.Sub(e.listenStart) < startupDelay
	for _, a := range e.addrs {
		a.counted = !e.hasTable()
	}
	for _, p := range small {
		for _, c := range p.Claims {
			if a := e.find(c.IP); a != nil {
				a.counted = true
			}
		}
	}
	e.inline, e.common = e.inline[:0], e.common[:0]
	for _, a := range e.addrs {
		if (a.counted || starting) && len(e.inline) < maxInline {
			e.inline = append(e.inline, a)
		}
		if a.counted && !slices.ContainsFunc(e.live(now), a.unknownTo) {
			e.common = append(e.common, a)
		}
	}
}

// Heartbeat returns the next heartbeat to send.
func (e *Elector) Heartbeat(now time.Time) *Heartbeat {
	e.seq++
	hb := &Heartbeat{
		Epoch: e.epoch, Seq: e.seq, Ready: e.status.Ready, Health: e.legacyHealth(now), View: uint16(e.view(now)),
	}
	for _, a := range e.addrs {
		// The previous owner must keep answering while this node is still taking the address.
		if !a.advertised.IP.IsValid() || !e.taking(a.IP) {
			a.advertised = e.entryOf(a, now)
		}
	}
	if e.hasTable() {
		e.table.update(e.addrs, e.seq)
		hb.Digest = e.table.digest
	}
	for i, a := range e.inline {
		hb.Claims = append(hb.Claims, a.advertised.Claim)
		if a.advertised.pending {
			hb.Pending |= 1 << i
		}
		if a.advertised.drain != (macAddr{}) {
			hb.addDrain(i, a.advertised.drain)
		}
	}
	for _, p := range e.live(now) {
		if !hb.peersFull() {
			hb.Peers = append(hb.Peers, p.id)
		}
	}
	hb.Move = e.moves.next(e, now)
	return hb
}

// nextVersion returns a version that follows all heartbeats so far.
func (e *Elector) nextVersion() version {
	e.seq++
	return version{e.epoch, e.seq}
}

// entryOf returns this node's state for an address.
func (e *Elector) entryOf(a *address, now time.Time) entry {
	out := entry{
		Claim: Claim{IP: a.IP, Role: a.role, Term: a.term}, report: a.report(), pending: a.pending(),
		exclusive: a.exclusive(),
	}
	if a.role == Standby {
		if !a.available(now) {
			out.Role = Unavailable
		}
		if p, _ := e.owner(a, now); p != nil {
			out.Node = p.id
		}
	} else {
		out.Age = max(now.Sub(a.since), 0)
	}
	if a.role == Leaving {
		out.Node = idOf(a.successor)
	}
	if a.role == Leaving || a.drain.active() || a.former.hasForwarded(a.IP) || e.survivesCrash(a, now) {
		out.drain = a.mac
	}
	return out
}
