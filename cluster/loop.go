package cluster

import (
	"bytes"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	// maxOpsPerFlush is how many method calls are run before their changes are sent.
	maxOpsPerFlush = 256
	// maxPackets is the most packets that a message to one member takes; a larger one goes over a connection.
	maxPackets = 4
	// retiringKeyGrace is how long a removed key is accepted while members have not confirmed the removal.
	retiringKeyGrace = time.Minute
	// sweepInterval is how often expired entries are removed, and the shortest time between two equal warnings.
	sweepInterval = time.Minute
)

// loop is the goroutine that owns the replica, the operator orders and the keys of a node, and all fields here.
type loop struct {
	*Node
	replica        *Replica
	orders         *OperatorOrders
	keys           keyState
	saver          stateSaver
	sentHeartbeats sentHeartbeats
	counts         counts
	roster         roster
	savedPeers     []Peer // from the state file, not seen since the start

	savedBoot       uint64    // the boot in the state file
	doubt           SelfDoubt // reported by the caller of Node.Doubt or Node.EvaluateHealth
	score           int       // memberlist's health score; 0 = healthy
	joined          time.Time
	settled         bool
	nextState       time.Time // when the payload for full exchanges is rebuilt
	swept           time.Time
	refusalLogged   time.Time // when a rejected record was last logged
	clockLogged     time.Time // when a wrong clock was last logged
	saveErrorLogged time.Time // when a failed write of the state file was last logged; zero: the last write succeeded
	file            fileState
}

// keyState is the encryption keys, and what is needed to change them.
type keyState struct {
	memberlistKeys *memberlist.Keyring // nil: no encryption
	keyRing        KeyRing
	last           Timestamp // of the latest key ring
	settingsHash   string    // hash of the keys in the settings

	// retiring are removed keys that are still accepted: until all members have the new key ring, or for
	// retiringKeyGrace. If two operators change the keys at once, one using the key that the other removes, all nodes
	// can still read the change that wins.
	retiring []EncryptionKey
	since    time.Time // when the key ring was adopted
}

// counts are the counters of the loop.
type counts struct {
	messages, malformed, skipped       uint64
	records, heartbeats, pulls         uint64 // received
	gossiped, direct, streamed, unsent uint64 // sent messages, and packets that could not be sent
	large                              uint64 // records too large to gossip
	ordersRefused, saves, savesFailed  uint64
}

// run handles events until the node is stopped.
func (l *loop) run() {
	tick := time.NewTicker(TickInterval)
	defer tick.Stop()
	for {
		select {
		case <-l.ctx.Done():
			l.saveFinally(time.Now())
			return
		case op := <-l.ops:
			l.runOps(op, time.Now())
		case <-l.inbox.ready:
			l.receive(time.Now())
		case <-l.members.changed:
			l.receive(time.Now())
		case err := <-l.saver.result:
			l.saveDone(err, time.Now())
		case <-tick.C:
			l.tick(time.Now())
		}
	}
}

// runOps runs a method call and those that wait behind it, then sends all their changes at once.
func (l *loop) runOps(op func(*loop, time.Time), now time.Time) {
	op(l, now)
	for range maxOpsPerFlush {
		select {
		case op := <-l.ops:
			op(l, now)
			continue
		default:
		}
		break
	}
	l.flush(now)
}

// flush sends changed records, and writes the state file if that is due.
func (l *loop) flush(now time.Time) {
	l.send(l.replica.Tick(now), now)
	l.saveIfDue(now)
}

// receive applies what has arrived since the last call. Records of nodes that are not members are dropped, so joins come
// before messages, and departures after them: the last message of a node says whether it left or failed.
func (l *loop) receive(now time.Time) {
	changes := l.members.changes()
	for _, c := range changes {
		if c.alive {
			l.savedPeers = slices.DeleteFunc(l.savedPeers, func(p Peer) bool { return p.Name == c.name })
			l.send(l.replica.Join(c.name, c.boot), now)
		}
	}
	if len(changes) > 0 {
		l.acceptMembers()
		l.roster.enroll(l, now)
	}
	update := l.applyMessages(now)
	for _, c := range changes {
		if c.alive {
			continue
		}
		if record, ok := l.replica.Store().Get(c.name, Key(KindLeave)); ok {
			l.members.markLeft(c.name, record.Boot)
		}
		l.replica.Leave(c.name, now)
		l.roster.recheck(l, c.name, now)
	}
	l.roster.absorb(l, update.Cells, now)
	update.Members = update.Members || len(changes) > 0
	l.saver.peers = l.saver.peers || update.Members
	l.watcher.notify(update)
	l.saveIfDue(now)
}

// acceptMembers ends the refusal of former peers that have become members through other nodes.
func (l *loop) acceptMembers() {
	for _, m := range l.members.snapshot() {
		l.former.accept(func(p Peer) bool { return p.Addr.Addr() == addrOf(&m.node).Addr() })
	}
}

// applyMessages handles the messages in the inbox, and returns what they have changed.
func (l *loop) applyMessages(now time.Time) Update {
	var update Update
	for _, b := range l.inbox.take(now) {
		m, err := Decode(b)
		l.counts.messages++
		if err != nil {
			l.counts.malformed++
			l.options.Log.Debug("cluster: invalid message", slog.Any("error", err))
			continue
		}
		l.counts.skipped += uint64(m.Skipped)
		l.counts.records += uint64(len(m.Cells))
		l.counts.heartbeats += uint64(len(m.Beacons))
		l.counts.pulls += uint64(min(len(m.Pull), 1))
		if len(m.Data) > 0 {
			update.Data = append(update.Data, Data{m.From, m.Data})
		}
		if len(m.Signal) > 0 && l.options.Receive != nil {
			l.options.Receive(m.From, m.Signal)
		}
		for _, c := range m.Cells {
			// The announcement of a node may arrive after its departure.
			if c.Key == Key(KindLeave) && l.members.markLeft(c.Observer, c.Boot) {
				update.Members = true
			}
		}
		records, out := l.replica.Receive(m, now)
		l.send(out, now)
		update.Cells = append(update.Cells, records...)
	}
	update.Commands = l.absorbOrders(update.Cells, now)
	return update
}

// publishReports publishes the result of a health evaluation.
func (l *loop) publishReports(result EvaluationResult, now time.Time) error {
	l.doubt = result.Doubt
	var refused error
	for _, s := range result.Statements {
		if s.Gone {
			l.replica.Delete(s.Key, now)
		} else if err := l.replica.Set(s.Key, s.Append(nil), now); err != nil {
			refused = err // the store is full, so all that follow fail with the same error
		}
	}
	return refused
}

// absorbOrders takes orders and keys that are later than this node's out of records, and returns the orders.
func (l *loop) absorbOrders(records []Record, now time.Time) []OperatorOrder {
	orders, err := l.orders.Absorb(records, now)
	l.logRefused(err, now)
	for _, c := range orders {
		if l.options.ManualAcks {
			l.saver.dirty = true
		} else {
			l.saver.publishWhenSaved(c.Record())
		}
		if c.Stamp.ahead(now) && now.Sub(l.clockLogged) >= sweepInterval {
			l.clockLogged = now
			l.options.Log.Warn("cluster: operator order has a timestamp in the future; it is in force, but check the clocks of the nodes",
				slog.String("node", c.Stamp.Node), slog.Time("date", c.Stamp.Time()))
		}
	}
	if l.keys.memberlistKeys == nil {
		return orders
	}
	keyRing, changed, err := latestKeyRing(l.keys.keyRing, records)
	l.logRefused(err, now)
	if changed {
		l.adoptKeyRing(keyRing, now)
	}
	return orders
}

// logRefused counts orders of other nodes that this node cannot use, and logs one per sweepInterval.
func (l *loop) logRefused(err error, now time.Time) {
	if err == nil {
		return
	}
	l.counts.ordersRefused++
	if now.Sub(l.refusalLogged) >= sweepInterval {
		l.refusalLogged = now
		l.options.Log.Warn("cluster: invalid operator orders or keys from other nodes", slog.Any("error", err))
	}
}

// adoptKeyRing makes a key ring the current one, and publishes this node's copy once it is saved.
func (l *loop) adoptKeyRing(r KeyRing, now time.Time) {
	removed := slices.DeleteFunc(slices.Concat(l.keys.keyRing.Keys, l.keys.retiring), func(k EncryptionKey) bool {
		return slices.Contains(r.Keys, k)
	})
	slices.SortFunc(removed, func(a, b EncryptionKey) int { return bytes.Compare(a[:], b[:]) })
	removed = slices.Compact(removed)
	l.keys.keyRing, l.keys.last, l.keys.since = r, r.Stamp, now
	l.useKeys(removed[:min(len(removed), 2*MaxEncryptionKeys)])
	l.saver.publishWhenSaved(keyRingKey, r.encode())
	l.options.Log.Info("cluster: encryption keys changed", slog.String("encrypts", r.Keys[0].Fingerprint()),
		slog.Int("keys", len(r.Keys)), slog.String("by", r.Stamp.Node))
}

// useKeys makes memberlist use the current key ring, and accept the retiring keys in addition.
func (l *loop) useKeys(retiring []EncryptionKey) {
	l.keys.retiring = retiring
	if err := applyKeys(l.keys.memberlistKeys, slices.Concat(l.keys.keyRing.Keys, retiring)); err != nil {
		l.options.Log.Error("cluster: cannot apply encryption keys", slog.Any("error", err))
	}
}

// dropRetiring stops accepting removed keys when all members have the new key ring, or after retiringKeyGrace.
func (l *loop) dropRetiring(now time.Time) {
	if len(l.keys.retiring) == 0 {
		return
	}
	acks := l.replica.Store().keyRingAcks(l.keys.keyRing, l.replica.Members())
	if len(acks.Missing) == 0 || now.Sub(l.keys.since) >= retiringKeyGrace {
		l.useKeys(nil)
	}
}

// tick runs everything that is due, every TickInterval.
func (l *loop) tick(now time.Time) {
	l.receive(now)
	l.score = l.list.GetHealthScore()
	l.members.applyAcks(l.sentHeartbeats.sent)
	l.checkSettled(now)
	l.replica.Doubt(l.selfDoubt())
	l.send(l.replica.Tick(now), now)
	l.gossip.expire(now)
	l.dropRetiring(now)
	l.updatePayloads(now)
	if alarms := l.members.newAlarms(); len(alarms) > 0 {
		for _, c := range alarms {
			l.options.Log.Error("cluster: duplicate node name; node names must be unique",
				slog.String("name", c.Name), slog.Any("holder", c.Holder), slog.Any("claimant", c.Claimant))
		}
		l.watcher.notify(Update{Conflicts: alarms})
	}
	if now.Sub(l.swept) >= sweepInterval {
		l.sweep(now)
	}
	l.saveIfDue(now)
}

// selfDoubt returns the reason, if any, why this node's reports should not count.
func (l *loop) selfDoubt() SelfDoubt {
	if !l.settled {
		return NotConverged
	}
	return l.doubt
}

// updatePayloads rebuilds what memberlist's callbacks return.
func (l *loop) updatePayloads(now time.Time) {
	members := l.replica.Members()
	e := &ackPayload{score: byte(min(l.score, 255)), heartbeats: make([]lastHeartbeat, 0, len(members))}
	for name, m := range members {
		if !m.Heard.IsZero() {
			e.heartbeats = append(e.heartbeats, lastHeartbeat{id: memberID(name), beat: uint32(m.Beat), at: m.Heard})
		}
	}
	l.delegate.ackPayload.Store(e)
	if now.Before(l.nextState) {
		return
	}
	l.nextState = now.Add(HeartbeatInterval)
	m := l.replica.State()
	l.noteHeartbeats(m.Beacons, now)
	state := Encode(m)
	l.delegate.state.Store(&state)
}

// checkSettled closes Node.settled when all members have been heard since the start, or after the profile's time for
// that.
func (l *loop) checkSettled(now time.Time) {
	if l.settled || l.joined.IsZero() {
		return
	}
	members := l.replica.Members()
	alone := len(members) == 1 && len(l.options.Join)+len(l.savedPeers) > 0
	for name, m := range members {
		alone = alone || (name != l.options.Node && m.Confirmed.IsZero())
	}
	if alone && now.Sub(l.joined) < l.timing.settle {
		return
	}
	l.settled = true
	close(l.Node.settled)
	l.watcher.notify(Update{Settled: true})
}

// sweep removes expired members, orders and peers.
func (l *loop) sweep(now time.Time) {
	l.swept = now
	l.members.sweep(now)
	l.roster.enroll(l, now)
	for _, key := range l.orders.Sweep(now) {
		l.replica.Delete(key, now)
		l.saver.dirty = true
	}
	l.savedPeers = slices.DeleteFunc(l.savedPeers, func(p Peer) bool { return p.expired(now) })
	l.former.accept(func(p Peer) bool { return p.expired(now) })
}

// saveIfDue starts a write of the state file if one is due.
func (l *loop) saveIfDue(now time.Time) {
	if boot := l.replica.Store().Boot(); boot != l.savedBoot {
		l.savedBoot, l.saver.dirty = boot, true
	}
	if !l.saver.due(now) {
		return
	}
	l.counts.saves++
	l.saver.begin(l.stateToSave(now), now)
	if l.saver.path == "" {
		l.saveDone(nil, now)
	}
}

// saveDone handles the result of a write: it publishes the records that waited for it.
func (l *loop) saveDone(err error, now time.Time) {
	for _, c := range l.saver.end(err) {
		switch {
		case err == nil:
		case c.Key.Kind() == KindOrder:
			c.Value = unsaved(c)
		default:
			continue // others use a key only when all members have it on disk
		}
		if err := l.replica.Set(c.Key, c.Value, now); err != nil {
			l.options.Log.Error("cluster: cannot publish operator order", slog.Any("error", err))
		}
	}
	l.reportSaveResult(err, now)
	l.flush(now)
}

// reportSaveResult logs a failed write of the state file, and the first that succeeds again, and tells the other nodes.
func (l *loop) reportSaveResult(err error, now time.Time) {
	file := l.file &^ fileUnwritable
	switch {
	case err != nil:
		file |= fileUnwritable
		l.counts.savesFailed++
		if now.Sub(l.saveErrorLogged) >= sweepInterval {
			l.saveErrorLogged = now
			l.options.Log.Error("cluster: cannot write the state file, so a restart would lose operator orders and keys; "+
				"free disk space or make the directory writable", slog.Any("error", err))
		}
	case !l.saveErrorLogged.IsZero():
		l.saveErrorLogged = time.Time{}
		l.options.Log.Info("cluster: state file is writable again")
	}
	l.file = file
	if file == 0 {
		l.replica.Delete(Key(KindFile), now)
	} else if err := l.replica.Set(Key(KindFile), []byte{byte(file)}, now); err != nil {
		l.options.Log.Error("cluster: cannot publish the condition of the state file", slog.Any("error", err))
	}
}

// stateToSave returns the content of the state file.
func (l *loop) stateToSave(now time.Time) Saved {
	s := Saved{
		Boot: l.replica.Store().Boot(), Commands: l.orders.All(), Ring: l.keys.keyRing, RingFrom: l.keys.settingsHash,
		Peers: slices.Clone(l.savedPeers), PeersFrom: joinHash(l.options.Join), FormerPeers: l.former.list(),
		Roster: l.roster.list(),
	}
	for _, p := range l.members.snapshot() {
		seen := now
		if p.state == MemberLeft {
			continue
		}
		if p.state == MemberFailed {
			seen = p.since
		}
		s.Peers = append(s.Peers, Peer{Name: p.node.Name, Addr: addrOf(&p.node), Seen: seen.Unix()})
	}
	s.Peers = s.Peers[max(0, len(s.Peers)-maxPeers):]
	return s
}

// saveFinally writes the state file when the node stops.
func (l *loop) saveFinally(now time.Time) {
	if l.saver.writing {
		l.saver.end(<-l.saver.result)
	}
	close(l.saver.request)
	var err error
	if l.saver.path != "" {
		err = l.saver.write(l.stateToSave(now))
	}
	for _, saved := range l.saver.waiting.waiters {
		saved <- err
	}
	if err != nil {
		l.options.Log.Error("cluster: cannot save state on shutdown", slog.Any("error", err))
	}
}

// noteHeartbeats remembers when this node's heartbeats were sent.
func (l *loop) noteHeartbeats(all []Heartbeat, now time.Time) {
	for _, b := range all {
		if b.Observer == l.options.Node {
			l.sentHeartbeats.note(b.Beat, now)
		}
	}
}

// send sends messages by their paths.
func (l *loop) send(out []Outgoing, now time.Time) {
	for _, o := range out {
		l.noteHeartbeats(o.Beacons, now)
		switch o.Path {
		case Gossip:
			l.counts.gossiped++
			if l.members.size() == 1 {
				continue
			}
			packets, large := Pack(o.Message, l.room)
			l.counts.large += uint64(len(large))
			for _, p := range packets {
				l.gossip.put(p, now)
			}
		case Direct:
			l.direct(o)
		case Stream:
			l.counts.streamed++
			l.streams.post(o.To, o.Message)
		}
	}
}

// direct sends a message to one member as packets, or over a connection if it takes more than maxPackets.
func (l *loop) direct(o Outgoing) {
	packets, large := Pack(o.Message, l.room)
	if len(large) > 0 || len(packets) > maxPackets {
		l.counts.streamed++
		l.streams.post(o.To, o.Message)
		return
	}
	l.counts.direct++
	to, ok := l.members.address(o.To)
	if !ok {
		return
	}
	for _, p := range packets {
		if err := l.list.SendBestEffort(&to, p); err != nil {
			l.counts.unsent++
		}
	}
}

// expired reports whether a peer from the state file has been away for longer than rememberFor.
func (p Peer) expired(now time.Time) bool { return now.Sub(time.Unix(p.Seen, 0)) > rememberFor }

// addresses returns the addresses of peers.
func addresses(peers []Peer) []netip.AddrPort {
	var addrs []netip.AddrPort
	for _, p := range peers {
		addrs = append(addrs, p.Addr)
	}
	return addrs
}
