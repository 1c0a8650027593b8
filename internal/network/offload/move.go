package offload

import (
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/network/offload/translator"
)

const (
	// resyncInterval is how often stale peers are probed. Linux responds to at most two probes per second.
	resyncInterval = 600 * time.Millisecond
	// arrivalGap spreads the first checks of flows from another node, which create their sockets. The checks
	// leave time for all flows to be adopted first.
	arrivalGap = 200 * time.Microsecond
)

// Import turns other nodes' records into orphans, which get no packets until Conn.Activate. It skips records whose
// addresses and ports are in use, and counts those for which the table has no room.
func (e *Engine) Import(records []*Record) (all []Orphan, dropped int) {
	seen := make(map[translator.Key]bool, 2*len(records))
	for _, r := range records {
		a, b := &r.Peers[client], &r.Peers[server]
		front, back := translator.KeyOf(a.Remote, a.Local), translator.KeyOf(b.Remote, b.Local)
		if seen[front] || seen[back] || e.translator.Find(&front) != nil || e.translator.Find(&back) != nil {
			continue
		}
		seen[front], seen[back] = true, true
		slot, ok := e.allocate(e.workers[0].owner)
		if !ok {
			dropped++
			continue
		}
		r.restore(&e.translator.Flows[slot])
		all = append(all, Orphan{
			Label: r.Label, Peer: a.Remote, Local: a.Local, SourcePort: b.Local.Port(), slot: slot, sockets: [2]int{-1, -1},
			Imported: true, delay: time.Duration(len(records)/2+len(all)) * arrivalGap,
		})
	}
	return all, dropped
}

// Translates reports whether this node translates the packets of a record's flow, which may have closed recently.
func (e *Engine) Translates(r *Record) bool {
	id := r.ID()
	f := e.translator.Find(&id.key)
	return f != nil && idOf(f) == id
}

// Activate begins to translate the packets of an imported flow. If it fails, the caller must stop the connection.
func (c *Conn) Activate() bool {
	return !c.imported || (c.followRoutes() && c.worker.engine.translator.Index(c.slot))
}

// Resync makes the flows of some virtual IPs learn their progress again, because another node may have served them.
func (e *Engine) Resync(match func(called netip.Addr) bool) {
	e.eachMovable(func(c *Conn, nth int) {
		if !match(c.flow.Peers[client].Key.Local().Addr()) {
			return
		}
		c.flow.Peers[server].Window.Or(translator.Stale)
		c.flow.Peers[client].Window.Or(translator.Stale)
		c.worker.loop.Arm(&c.timer, firstCheck+time.Duration(nth)*arrivalGap, c)
	})
}

// HasMovable reports whether some virtual IPs have a movable flow.
func (e *Engine) HasMovable(match func(called netip.Addr) bool) bool {
	for slot := range e.occupancy.slots() {
		if e.version(slot) != 0 && match(e.translator.Flows[slot].Peers[client].Key.Local().Addr()) {
			return true
		}
	}
	return false
}

// Yield drops the flows that another node has taken over, without a packet to their peers.
func (e *Engine) Yield(taken map[ID]bool) {
	e.eachMovable(func(c *Conn, _ int) {
		if !taken[idOf(c.flow)] || !c.mayHaveMoved() || c.mayDrawResets() {
			return
		}
		c.detach()
		c.worker.conntrack.untrack(c.flow)
		c.count()
		c.handler.Yielded()
		c.worker.free(c.slot)
		c.recycle()
	})
}

// mayDrawResets reports whether this host would reset the packets of a dropped flow. A former owner moves the address
// off its network interface only after it has loaded the rules that forward such packets.
func (c *Conn) mayDrawResets() bool {
	index := c.worker.kernel.interfaceOf(c.flow.Peers[client].Key.Local().Addr(), 0)
	return index != 0 && index != translator.Loopback
}

// eachMovable visits the active, movable connections on their event loops, which serve others in between.
func (e *Engine) eachMovable(visit func(c *Conn, nth int)) {
	byOwner, visited := make(map[uint32][]uint32), 0
	for slot := range e.occupancy.slots() {
		if e.version(slot) != 0 {
			owner := e.translator.Flows[slot].Owner.Load()
			byOwner[owner] = append(byOwner[owner], slot)
		}
	}
	for _, w := range e.workers {
		for batch := range slices.Chunk(byOwner[w.owner], 256) {
			_ = w.loop.Call(func() { // fails only if the loop has ended
				for _, slot := range batch {
					if c := w.conns[slot]; c != nil && e.version(slot) != 0 {
						visit(c, visited)
						visited++
					}
				}
			})
		}
	}
}

func (c *Conn) stale() bool { return c.flow.Peers[client].IsStale() || c.flow.Peers[server].IsStale() }

// probeStale makes idle peers reveal their progress. The program needs the server's first.
func (c *Conn) probeStale() {
	for _, side := range [...]int{server, client} {
		if c.flow.Peers[side].IsStale() && !c.mayHaveMoved() {
			c.worker.kernel.probe(c.flow, side)
		}
	}
}
