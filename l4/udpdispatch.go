package l4

import (
	"bytes"
	"math/bits"
	"time"

	"github.com/weirlb/weir/internal/quic"
	"github.com/weirlb/weir/l4/flow"
)

// dispatch forwards a datagram at an entrypoint whose routes have rules.
func (f *flowForwarder) dispatch(key flow.Key, p []byte, now time.Time) {
	fl := f.table.Find(key, 0)
	if fl != nil && f.continues(fl, p) {
		f.execute(f.table.FromClientOf(fl, len(p), now, f.actions), p, now)
		return
	}
	if fl == nil && f.shared.find(key) == nil { // the table's cheap checks come first
		if actions := f.table.FromClient(key, len(p), now, f.actions); actions[0].Kind != flow.Undecided {
			f.execute(actions, p, now)
			return
		}
	}
	switch {
	case !f.routes.table.needsHello || !quic.IsLong(p):
		f.forwardByID(key, p, now)
	case quic.IsHandshake(p):
		f.forwardHandshake(key, p, now)
	default: // another protocol, or a version of QUIC whose name weir cannot read
		route := f.routes.unnamed(key)
		f.forwardTo(choice{route: route}, key, p, now)
		if fl := f.laneOf(key, route); route != nil && fl != nil && fl.Socket != nil {
			fl.Socket.(*flowSocket).unnamed = true
		}
	}
}

// continues reports whether a datagram evidently belongs to the first lane of its client's socket.
func (f *flowForwarder) continues(fl *flow.Flow, p []byte) bool {
	switch w, ok := fl.Socket.(*flowSocket); {
	case !ok:
		return false
	case quic.IsLong(p):
		return (w.unnamed || !f.routes.table.needsHello) && !quic.IsHandshake(p)
	case w.id.size == 0:
		return f.shared.find(fl.Key) == nil
	default:
		id, _ := quic.ShortID(p, int(w.id.size))
		return bytes.Equal(id, w.id.bytes[:w.id.size])
	}
}

// forwardByID forwards a datagram that cannot begin a connection. Servers issue further connection IDs in encrypted
// packets, so a new ID may belong to any lane of the client's socket. Each lane then gets a copy, which only the
// connection's own server can read.
func (f *flowForwarder) forwardByID(key flow.Key, p []byte, now time.Time) {
	r := &f.routes
	var all uint32 // a bit for each lane
	recent := true // no lane can have expired since the client has this address
	for fl := range f.lanes(key) {
		all |= 1 << fl.PayloadKey
		recent = recent && now.Sub(f.table.Record(fl).Start) < f.listener.settings.IdleTimeout
	}
	owners, id := r.ids.find(p, key.Client.Addr(), all != 0)
	var own uint32
	for s := owners; s != nil; s = s.next {
		if route := r.byName[s.router]; route != nil {
			if fl := f.laneOf(key, route); fl != nil {
				own |= 1 << fl.PayloadKey
			}
		}
	}
	opened := (own == 0 || recent) && f.openOwners(owners, all != 0, key, p, now)
	if all == 0 {
		if !opened {
			f.forwardTo(choice{route: r.unnamed(key)}, key, p, now)
		}
		return
	}
	if own == 0 { // also if the ID has led elsewhere: a short one can do so by chance
		own, id = all, f.learnShared(key, p)
	}
	if !opened && bits.OnesCount32(own) == 1 {
		if fl := f.table.Find(key, uint64(bits.TrailingZeros32(own))); fl != nil {
			f.execute(f.table.FromClientOf(fl, len(p), now, f.actions), p, now)
		}
		return
	}
	f.copyTo(own, key, id, p, now)
}

// openOwners forwards a datagram on new lanes to the servers that have none. It reports whether there are any.
func (f *flowForwarder) openOwners(owners *quicServer, hasLanes bool, key flow.Key, p []byte, now time.Time) (opened bool) {
	r := &f.routes
	r.ids.ambiguous = hasLanes || (owners != nil && owners.next != nil)
	for s := owners; s != nil; s = s.next {
		if route := r.byName[s.router]; route != nil && f.laneOf(key, route) == nil {
			f.forwardTo(choice{route: route, known: s, id: quicID{size: s.idSize}}, key, p, now)
			opened = true
		}
	}
	r.ids.ambiguous = false
	return opened
}

// learnShared remembers that the connection ID of a datagram belongs to one of several lanes, and returns the ID.
func (f *flowForwarder) learnShared(key flow.Key, p []byte) []byte {
	if f.shared.find(key) == nil {
		return nil
	}
	var owners *quicServer
	size := uint8(quic.MaxID)
	for fl := range f.lanes(key) {
		if w, ok := fl.Socket.(*flowSocket); ok {
			owners = f.routes.ids.serverOf(w, owners)
			if w.id.size > 0 {
				size = min(size, w.id.size)
			}
		}
	}
	id, ok := quic.ShortID(p, int(size))
	if ok && owners != nil {
		f.routes.ids.setOwners(id, key.Client.Addr(), owners)
	}
	return id
}

// copyTo sends a datagram on several lanes. It skips a server that has long ignored the client's current burst.
func (f *flowForwarder) copyTo(lanes uint32, key flow.Key, id, p []byte, now time.Time) {
	at := now.Sub(sourceEpoch)
	start := at
	if s := f.shared.find(key); s != nil {
		start = s.bursts.add(id, at)
	}
	f.routes.ids.ambiguous = true
	for fl := range f.lanes(key) {
		w, ok := fl.Socket.(*flowSocket)
		if lanes&(1<<fl.PayloadKey) != 0 && (!ok || at-max(start, w.lastResponse) < maxIgnoredBurst) {
			f.execute(f.table.CopyFromClient(fl, len(p), now, f.actions), p, now)
		}
	}
	f.routes.ids.ambiguous = false
}

// A connection whose own server is silent soon pauses, so that server gets copies again with the next burst.
const (
	burstGap        = 200 * time.Millisecond
	maxIgnoredBurst = time.Second
)

// bursts has the latest connection IDs of a socket that belong to no single lane.
type bursts [8]struct {
	id          quicID
	start, last time.Duration // since sourceEpoch
}

// add notes a datagram, and returns since when its ID has been in use without a gap.
func (all *bursts) add(id []byte, at time.Duration) (start time.Duration) {
	var q quicID
	q.set(id)
	b := &all[0]
	for i := range all {
		if all[i].id == q {
			b = &all[i]
			break
		}
		if all[i].last < b.last {
			b = &all[i]
		}
	}
	if b.id != q || at-b.last > burstGap {
		b.id, b.start = q, at
	}
	b.last = at
	return b.start
}
