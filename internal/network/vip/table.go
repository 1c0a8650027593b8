package vip

import (
	"maps"
	"net/netip"
	"slices"
	"time"
)

// A heartbeat has room for maxInline addresses. A node with more keeps their state in a table, sends each row when it
// changes, and puts a digest of the table into its heartbeats. A peer accepts such a heartbeat only when its replica
// matches the digest, and requests the rows that it lacks. The election therefore sees complete heartbeats or none.

const (
	// requestDelay is how long a node waits for missing rows before it requests them, or requests them again.
	requestDelay = 40 * time.Millisecond
	// resendInterval is the shortest time between two responses to requests. All nodes receive each response.
	resendInterval = 100 * time.Millisecond
)

// entry is all that a node says about one address. The zero value is an unused row.
type entry struct {
	Claim
	report    AddressReport
	drain     macAddr // see DrainInfo; zero if there is no drain
	pending   bool    // see Heartbeat.Pending
	exclusive bool    // see Report.Exclusive
}

// row is an entry in a table.
type row struct {
	entry
	slot    int
	version uint64 // Heartbeat.Seq at its last change
}

// digestOf returns a row's summand in Heartbeat.Digest.
func digestOf(slot int, version uint64) uint64 {
	if version == 0 {
		return 0
	}
	return mix(version*MaxAddresses + uint64(slot))
}

// mix is the finalizer of SplitMix64.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// table is this node's table. The zero value is empty.
type table struct {
	rows    []row // by slot
	digest  uint64
	version uint64 // of the latest row
	sent    uint64 // rows up to this version have been sent

	requested bool
	lacking   uint64 // a peer has requested the rows after this version
	resent    time.Time
}

// update copies the advertised entries into the table.
func (t *table) update(addrs []*address, version uint64) {
	var kept [MaxAddresses]bool
	var added []*address
	for _, a := range addrs {
		if a.slot < len(t.rows) && t.rows[a.slot].IP == a.IP {
			kept[a.slot] = true
			t.set(a.slot, a.advertised, version)
		} else {
			added = append(added, a)
		}
	}
	for slot := 0; slot < len(t.rows) || len(added) > 0; slot++ {
		switch {
		case kept[slot]:
		case len(added) == 0:
			t.set(slot, entry{}, version)
		default:
			added[0].slot = slot
			t.set(slot, added[0].advertised, version)
			added = added[1:]
		}
	}
}

func (t *table) set(slot int, next entry, version uint64) {
	if slot == len(t.rows) {
		t.rows = append(t.rows, row{slot: slot})
	}
	r := &t.rows[slot]
	r.Age = next.Age // aging is not a change
	if r.entry != next {
		t.digest += digestOf(slot, version) - digestOf(slot, r.version)
		r.entry, r.version = next, version
		t.version = version
	}
}

// request records that a peer lacks the rows after a version.
func (t *table) request(after uint64) {
	if !t.requested || after < t.lacking {
		t.requested, t.lacking = true, after
	}
}

func (t *table) resendDue(now time.Time) bool {
	return t.requested && now.Sub(t.resent) >= resendInterval
}

// unsent returns the rows to send now.
func (t *table) unsent(now time.Time) (rows []row) {
	if t.resendDue(now) {
		t.sent = min(t.sent, t.lacking)
		t.requested, t.resent = false, now
	}
	for _, r := range t.rows {
		if r.version > t.sent {
			rows = append(rows, r)
		}
	}
	t.sent = t.version
	return rows
}

// replica is this node's copy of the table of a peer's process.
type replica struct {
	epoch uint64
	heard time.Time

	versions [MaxAddresses]uint64 // of the received rows, by slot
	digest   uint64               // of versions
	staged   map[int]entry        // rows that no heartbeat has confirmed yet, by slot
	waiting  *Heartbeat           // the latest heartbeat, while its digest differs
	due      time.Time            // of the next request, while a heartbeat waits

	entries  map[netip.Addr]*entry // the confirmed rows; each Age counts up to created
	ips      [MaxAddresses]netip.Addr
	complete uint64 // Seq of the heartbeat that has confirmed them
	created  time.Time
}

// replicaOf returns the replica for a message, or nil if the message is from a replaced process.
func (e *Elector) replicaOf(name string, epoch uint64, now time.Time) *replica {
	r := e.replicas[name]
	if r != nil && epoch < r.epoch && now.Sub(r.heard) <= peerTimeout {
		return nil
	}
	if r == nil || r.epoch != epoch {
		r = &replica{epoch: epoch, entries: make(map[netip.Addr]*entry), created: now}
		e.replicas[name] = r
	}
	r.heard = now
	return r
}

// stage stores rows, which may arrive in any order.
func (r *replica) stage(rows []row, now time.Time) {
	if r.staged == nil {
		r.staged = make(map[int]entry)
	}
	for _, next := range rows {
		if before := r.versions[next.slot]; next.version > before {
			r.digest += digestOf(next.slot, next.version) - digestOf(next.slot, before)
			r.versions[next.slot] = next.version
			next.Age -= now.Sub(r.created)
			r.staged[next.slot] = next.entry
		}
	}
}

// await keeps a heartbeat until its rows have arrived.
func (r *replica) await(hb *Heartbeat, now time.Time) {
	if r.waiting == nil {
		r.due = now.Add(requestDelay)
	}
	if r.waiting == nil || hb.Seq > r.waiting.Seq {
		r.waiting = hb
	}
}

// commit applies the staged rows for a heartbeat with their digest. It reports whether there were any.
func (r *replica) commit(hb *Heartbeat) (changed bool) {
	for slot := range r.staged { // first, because an address may have moved to another slot
		delete(r.entries, r.ips[slot])
	}
	for slot, next := range r.staged {
		r.ips[slot] = next.IP
		if next.IP.IsValid() {
			r.entries[next.IP] = &next
		}
	}
	changed = len(r.staged) > 0
	r.staged, r.complete = nil, hb.Seq
	if r.waiting != nil && r.waiting.Seq <= hb.Seq {
		r.waiting = nil
	}
	return changed
}

// incomplete reports whether the peer is running, but rows are missing.
func (r *replica) incomplete(now time.Time) bool {
	return r.waiting != nil && now.Sub(r.heard) <= peerTimeout
}

// receiveUpdate handles an update from another node. Its result is that of Receive.
func (e *Elector) receiveUpdate(from string, u *update, now time.Time) (news bool) {
	if from == e.self {
		return false
	}
	for _, q := range u.requests {
		if q.node == e.id {
			e.table.request(q.after)
			e.changed = e.changed || e.table.resendDue(now)
		}
	}
	r := e.replicaOf(from, u.epoch, now)
	if r == nil {
		return false
	}
	r.stage(u.rows, now)
	hb := r.waiting
	if hb == nil || hb.Digest != r.digest {
		return false
	}
	r.waiting = nil
	return e.Receive(from, hb, now)
}

// requests returns a message that requests missing rows, or nil.
func (e *Elector) requests(now time.Time) []byte {
	u := update{epoch: e.epoch}
	for _, name := range slices.Sorted(maps.Keys(e.replicas)) {
		if r := e.replicas[name]; r.incomplete(now) && !now.Before(r.due) && len(u.requests) < maxRequests {
			r.due = now.Add(requestDelay)
			u.requests = append(u.requests, request{idOf(name), r.complete})
		}
	}
	if len(u.requests) == 0 {
		return nil
	}
	return u.encode()
}

// updates returns the messages that must precede the latest result of Heartbeat.
func (e *Elector) updates(now time.Time) (messages [][]byte) {
	for rows := e.table.unsent(now); len(rows) > 0; {
		n := fitRows(rows)
		u := update{epoch: e.epoch, rows: rows[:n]}
		messages = append(messages, u.encode())
		rows = rows[n:]
	}
	return messages
}
