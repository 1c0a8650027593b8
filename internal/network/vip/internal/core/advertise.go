package core

import (
	"slices"
	"time"

	"github.com/weirlb/weir/internal/network/vip/internal/wire"
)

// hasTable reports whether this node has more addresses than fit into a heartbeat.
func (e *Elector) hasTable() bool { return len(e.addrs) > wire.MaxInline }

// selectInline selects the addresses that heartbeats and reports list. A node with a table lists the addresses of peers
// without a table, which may run an older release. During startup, it assumes that such peers have its first addresses.
func (e *Elector) selectInline(now time.Time) {
	small := slices.DeleteFunc(slices.Clone(e.live()), func(p *peer) bool { return p.Table != nil })
	starting := len(small) == 0 && now.Sub(e.Resumed) < StartupDelay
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
		if (a.counted || starting) && len(e.inline) < wire.MaxInline {
			e.inline = append(e.inline, a)
		}
		if a.counted && !slices.ContainsFunc(e.live(), a.unknownTo) {
			e.common = append(e.common, a)
		}
	}
}

// Heartbeat returns the next heartbeat to send.
func (e *Elector) Heartbeat(now time.Time) *wire.Heartbeat {
	e.seq++
	hb := &wire.Heartbeat{
		Epoch: e.epoch, Seq: e.seq, Ready: e.status.Ready, Health: wire.NeutralHealth, View: uint16(e.view(now)),
	}
	for _, a := range e.addrs {
		// The previous owner must keep answering while this node is still taking the address, so only Pending shows that.
		if !a.Advertised.IP.IsValid() || !a.taking() {
			a.Advertised = e.entryOf(a, now)
		}
		a.Advertised.Pending = a.taking() || a.pending()
	}
	if e.hasTable() {
		e.table.update(e.addrs, e.seq)
		hb.Digest = e.table.digest
	}
	for i, a := range e.inline {
		hb.Claims = append(hb.Claims, a.Advertised.Claim)
		if a.Advertised.Pending {
			hb.Pending |= 1 << i
		}
		if a.Advertised.Drain != (wire.MAC{}) {
			hb.AddDrain(i, a.Advertised.Drain)
		}
	}
	for _, p := range e.live() {
		if !hb.PeersFull() {
			hb.Peers = append(hb.Peers, p.ID)
		}
	}
	hb.Move = e.Moves.next(e, now)
	return hb
}

// nextVersion returns a version that follows all heartbeats so far.
func (e *Elector) nextVersion() wire.Version {
	e.seq++
	return wire.Version{Epoch: e.epoch, Seq: e.seq}
}

// entryOf returns this node's state for an address, except for Pending.
func (e *Elector) entryOf(a *address, now time.Time) wire.Entry {
	out := wire.Entry{
		Claim: wire.Claim{IP: a.IP, Role: a.role(), Term: a.Term}, Report: a.report(), Exclusive: a.exclusive(),
	}
	if !a.holds() {
		if a.Ownership.State == AddressUnavailable {
			out.Role = wire.Unavailable
		}
		if p, _ := e.owner(a); p != nil {
			out.Node = p.ID
		}
	} else {
		out.Age = max(now.Sub(a.Since), 0)
	}
	if a.leaves() {
		out.Node = wire.IDOf(a.Successor)
	}
	if a.leaves() || a.Drain.active() || a.Former.hasForwarded(a.IP) || e.survivesCrash(a, now) {
		out.Drain = a.mac
	}
	return out
}

// Messages returns the messages of one heartbeat. The report goes first, so that peers never act on a heartbeat alone.
// upgrading announces that this process is about to be replaced.
func (e *Elector) Messages(upgrading bool, now time.Time) (all [][]byte) {
	if s := e.status.Services; len(e.addrs) > 0 || (s != nil && s.Announces) {
		r := e.Report()
		r.Upgrading, r.Hosts = upgrading, e.Survey.Witnesses.proposals(now)
		r.Trim()
		all = append(all, r.Encode())
	}
	if len(e.addrs) > 0 {
		hb := e.Heartbeat(now)
		all = append(append(all, e.updates(now)...), hb.Encode())
	}
	return all
}
