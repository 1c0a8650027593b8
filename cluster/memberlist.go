package cluster

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	// rememberFor is how long a failed node is looked for, as it may come back at its address.
	rememberFor = 72 * time.Hour
	// conflictFor is how long a duplicate name is reported after the last claim.
	conflictFor = 2 * time.Minute
	// maxPeers bounds the list, failed nodes included.
	maxPeers = 2 * MaxMembers
)

// MemberState is what memberlist last reported of a node.
type MemberState byte

const (
	MemberAlive  MemberState = iota
	MemberLeft               // on purpose
	MemberFailed             // it stopped responding
)

// String returns the name used in the API.
func (s MemberState) String() string {
	switch s {
	case MemberAlive:
		return "alive"
	case MemberLeft:
		return "left"
	default:
		return "failed"
	}
}

// Conflict is a name that two nodes use.
type Conflict struct {
	Name        string
	Holder      netip.AddrPort // the node that this one knows by the name
	Claimant    netip.AddrPort
	First, Last time.Time // first and last claim
	Count       int       // number of claims
	Alarm       bool      // it has lasted too long to be a node that failed and came back at another address
}

// memberList is this node's copy of memberlist's nodes. memberlist updates it from callbacks, mostly with its lock
// held, so each of them copies its arguments and returns. The loop is told which entries have changed. Changes of one
// entry are merged until the loop reads them, so no queue is needed.
type memberList struct {
	self          string
	conflictGrace time.Duration // how long two nodes may use one name before the alarm
	changed       chan struct{} // capacity 1

	mu        sync.Mutex
	peers     map[string]*peer // by name, without this node
	expected  map[string]*peer // nodes from the state file that have not joined yet; see expect
	alive     int
	dirty     map[string]struct{}
	conflicts map[string]Conflict
	alarms    []Conflict // not yet returned by newAlarms
	refused   uint64     // nodes that were not admitted
}

// peer is another node.
type peer struct {
	node  memberlist.Node // a copy
	meta  meta
	state MemberState
	since time.Time // when state last changed
	ack   probeAck  // the last reply to a probe, for applyAcks; zero: none
	link  link
}

func newMemberList(self string, conflictGrace time.Duration) *memberList {
	return &memberList{
		self:          self,
		conflictGrace: conflictGrace,
		changed:       make(chan struct{}, 1),
		peers:         map[string]*peer{},
		expected:      map[string]*peer{},
		dirty:         map[string]struct{}{},
		conflicts:     map[string]Conflict{},
	}
}

// admit returns an error if a node may not join.
func (r *memberList) admit(n *memberlist.Node) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	p, known := r.peers[n.Name]
	switch {
	case n.Name == r.self, known && p.state == MemberAlive:
		return nil
	case nameError(n.Name, MaxName) != nil:
		r.refused++
		return errors.New("invalid node name")
	case r.alive >= MaxMembers-1:
		r.refused++
		return errors.New("the cluster is full")
	}
	return nil
}

// set records that a node is alive, and its new address and metadata.
func (r *memberList) set(n *memberlist.Node, now time.Time) {
	if n.Name == r.self {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.peers[n.Name]
	if p == nil {
		r.makeRoom()
		p = &peer{state: MemberFailed}
		r.peers[n.Name] = p
		delete(r.expected, n.Name)
	}
	p.node = *n
	p.node.Addr, p.node.Meta = slices.Clone(n.Addr), bytes.Clone(n.Meta)
	p.meta = parseMeta(n.Meta)
	if p.state != MemberAlive {
		p.state, p.since = MemberAlive, now
		p.ack, p.link = probeAck{}, link{replied: now}
		r.alive++
	}
	r.markChanged(n.Name)
}

// markGone records that a node failed or left.
func (r *memberList) markGone(name string, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.peers[name]
	if p == nil || p.state != MemberAlive {
		return
	}
	p.state, p.since = MemberFailed, now
	r.alive--
	r.markChanged(name)
}

// markLeft records that a node that is gone left on purpose, so it is not looked for any more. boot is that of its
// leave record; a record from before its last restart is ignored. It reports whether the state has changed.
func (r *memberList) markLeft(name string, boot uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.peers[name]
	if p == nil || p.state != MemberFailed || boot < p.meta.boot {
		return false
	}
	p.state = MemberLeft
	return true
}

// remove drops a node, and reports whether it is gone. A node whose departure the loop has not handled yet stays.
func (r *memberList) remove(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, changed := r.dirty[name]
	if p := r.peers[name]; p != nil && (p.state == MemberAlive || changed) {
		return false
	}
	delete(r.peers, name)
	delete(r.expected, name)
	return true
}

// markChanged marks an entry as changed. The lock is held.
func (r *memberList) markChanged(name string) {
	r.dirty[name] = struct{}{}
	select {
	case r.changed <- struct{}{}:
	default:
	}
}

// makeRoom drops the node that has been gone for longest if the list is full. The lock is held.
func (r *memberList) makeRoom() {
	if len(r.peers) < maxPeers {
		return
	}
	oldest := ""
	for name, p := range r.peers {
		if p.state != MemberAlive && (oldest == "" || p.since.Before(r.peers[oldest].since)) {
			oldest = name
		}
	}
	delete(r.peers, oldest)
}

// sweep drops nodes that have been gone for longer than rememberFor, and conflicts that are over.
func (r *memberList) sweep(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	expired := func(_ string, p *peer) bool { return p.state != MemberAlive && now.Sub(p.since) > rememberFor }
	maps.DeleteFunc(r.peers, expired)
	maps.DeleteFunc(r.expected, expired)
	maps.DeleteFunc(r.conflicts, func(_ string, c Conflict) bool { return now.Sub(c.Last) > conflictFor })
}

// change is the new state of one node.
type change struct {
	name  string
	alive bool
	boot  uint64
}

// changes returns what has changed since the last call.
func (r *memberList) changes() []change {
	r.mu.Lock()
	defer r.mu.Unlock()
	var all []change
	for name := range r.dirty {
		if p := r.peers[name]; p != nil {
			all = append(all, change{name, p.state == MemberAlive, p.meta.boot})
		}
	}
	clear(r.dirty)
	slices.SortFunc(all, func(a, b change) int { return cmp.Compare(a.name, b.name) })
	return all
}

// address returns what memberlist needs to send to a live member.
func (r *memberList) address(name string) (memberlist.Node, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.peers[name]
	if p == nil || p.state != MemberAlive {
		return memberlist.Node{}, false
	}
	return p.node, true
}

// snapshot returns copies of all nodes, sorted by name.
func (r *memberList) snapshot() []peer {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := make([]peer, 0, len(r.peers))
	for _, name := range slices.Sorted(maps.Keys(r.peers)) {
		all = append(all, *r.peers[name])
	}
	return all
}

// size returns the number of live members, this node included.
func (r *memberList) size() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.alive + 1
}

// conflict records that two nodes use one name.
func (r *memberList) conflict(existing, other *memberlist.Node, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c, known := r.conflicts[existing.Name]
	if !known && len(r.conflicts) >= MaxMembers {
		return
	}
	if !known || now.Sub(c.Last) > conflictFor {
		c = Conflict{Name: existing.Name, First: now}
	}
	c.Holder, c.Claimant, c.Last = addrOf(existing), addrOf(other), now
	c.Count++
	if !c.Alarm && now.Sub(c.First) >= r.conflictGrace && len(r.alarms) < MaxMembers {
		c.Alarm = true
		r.alarms = append(r.alarms, c)
	}
	r.conflicts[existing.Name] = c
}

// newAlarms returns the alarms since the last call.
func (r *memberList) newAlarms() []Conflict {
	r.mu.Lock()
	defer r.mu.Unlock()
	alarms := r.alarms
	r.alarms = nil
	return alarms
}

// conflictStats returns the conflicts, sorted by name, and how many nodes were not admitted.
func (r *memberList) conflictStats() ([]Conflict, uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var all []Conflict
	for _, name := range slices.Sorted(maps.Keys(r.conflicts)) {
		all = append(all, r.conflicts[name])
	}
	return all, r.refused
}

// addrOf returns the address of a node.
func addrOf(n *memberlist.Node) netip.AddrPort { return addrPort(n.Addr, n.Port) }

func addrPort(ip net.IP, port uint16) netip.AddrPort {
	addr, _ := netip.AddrFromSlice(ip)
	return netip.AddrPortFrom(addr.Unmap(), port)
}

// probeAnswered keeps a member's reply to a probe until applyAcks.
func (r *memberList) probeAnswered(name string, p probeAck) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if m := r.peers[name]; m != nil && m.state == MemberAlive {
		m.ack = p
	}
}

// applyAcks updates the measurements with the latest replies. sent returns when a heartbeat of this node was sent.
func (r *memberList) applyAcks(sent func(beat uint32) time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.peers {
		if !p.ack.at.IsZero() {
			p.link.add(p.ack, sent(p.ack.beat))
			p.ack = probeAck{}
		}
	}
}
