package cluster

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/clustertag"
)

// forgottenKey, followed by a name, is the key of the record with which a member confirms that it has forgotten a node.
const forgottenKey = Key(clustertag.ForgottenRecord)

var (
	// ErrUnknownNode says that no current or former member has a name.
	ErrUnknownNode = errors.New("unknown node")
	// ErrRunning says that a node cannot be forgotten, because it is a member.
	ErrRunning = errors.New("the node is running")
)

// KnownNode is another node that is or was a member.
type KnownNode struct {
	Peer
	Boot      uint64 `json:"boot"`                // of its last known run, or the last boot that is forgotten
	Forgotten bool   `json:"forgotten,omitempty"` // an operator has retired it
}

// roster holds the other nodes by name. Unlike the member list, it outlasts a restart and includes the nodes that have
// left. Every member repeats which nodes are forgotten, until it sees them alive. The roster belongs to the loop.
type roster map[string]KnownNode

func newRoster(saved Saved) roster {
	r := make(roster)
	for _, k := range saved.Roster {
		r[k.Name] = k
	}
	for _, p := range saved.Peers { // earlier releases save no roster
		if _, known := r[p.Name]; !known && len(r) < maxPeers {
			r[p.Name] = KnownNode{Peer: p}
		}
	}
	return r
}

func (r roster) list() []KnownNode {
	return slices.SortedFunc(maps.Values(r), func(a, b KnownNode) int { return cmp.Compare(a.Name, b.Name) })
}

// record returns the record of a forgotten node.
func (k KnownNode) record() (Key, []byte) {
	return forgottenKey + Key(k.Name), k.Addr.AppendTo(binary.AppendUvarint(nil, k.Boot))
}

func isForgottenRecord(c Record) bool { return c.Key.Kind() == forgottenKey.Kind() && !c.Gone }

// parseForgotten is the inverse of KnownNode.record.
func parseForgotten(c Record) (k KnownNode, ok bool) {
	if !isForgottenRecord(c) {
		return k, false
	}
	in := &reader{rest: c.Value}
	k.Name = string(c.Key[len(forgottenKey):])
	k.Boot = in.uvarint("a boot", MaxBoot)
	k.Addr, _ = netip.ParseAddrPort(string(in.rest))
	return k, in.err == nil && k.Addr.IsValid() && nameError(k.Name, MaxName) == nil
}

// enroll records the live members. A node that is alone keeps the expired entries, so that it still misses its peers.
func (r roster) enroll(l *loop, now time.Time) {
	for _, p := range l.members.snapshot() {
		if p.state != MemberAlive {
			continue
		}
		name := p.node.Name
		if r[name].Forgotten {
			l.replica.Delete(forgottenKey+Key(name), now)
		}
		r[name] = KnownNode{Peer: Peer{name, addrOf(&p.node), now.Unix()}, Boot: p.meta.boot}
	}
	if l.members.size() > 1 {
		maps.DeleteFunc(r, func(_ string, k KnownNode) bool { return !k.Forgotten && k.expired(now) })
	}
	for len(r) > maxPeers {
		oldest := slices.MinFunc(r.list(), func(a, b KnownNode) int { return cmp.Compare(a.Seen, b.Seen) })
		delete(r, oldest.Name)
		l.replica.Delete(forgottenKey+Key(oldest.Name), now)
	}
}

// absorb forgets the nodes that other members have forgotten, unless these nodes have restarted since.
func (r roster) absorb(l *loop, records []Record, now time.Time) {
	for _, c := range records {
		k, ok := parseForgotten(c)
		own, known := r[k.Name]
		if ok && !own.Forgotten && own.Boot <= k.Boot && (known || len(r) < maxPeers) {
			_ = r.forget(l, k, now) // recheck retries when a running node has gone
		}
	}
}

// recheck absorbs the records about a node that has gone. Other members may have noticed that earlier.
func (r roster) recheck(l *loop, name string, now time.Time) {
	for member := range l.replica.Members() {
		if c, ok := l.replica.Store().Get(member, forgottenKey+Key(name)); ok {
			r.absorb(l, []Record{c}, now)
		}
	}
}

func (r roster) forget(l *loop, k KnownNode, now time.Time) error {
	if k.Name == l.options.Node || !l.members.remove(k.Name) {
		return ErrRunning
	}
	k.Forgotten = true
	k.Seen = now.Unix()
	r[k.Name] = k
	l.savedPeers = slices.DeleteFunc(l.savedPeers, func(p Peer) bool { return p.Name == k.Name })
	l.rejoiner.forget(k.Addr)
	l.saver.dirty = true
	key, value := k.record()
	return l.replica.Set(key, value, now)
}

// publish repeats the forgotten nodes after a start.
func (r roster) publish(replica *Replica, now time.Time) {
	for _, k := range r {
		if k.Forgotten {
			key, value := k.record()
			_ = replica.Set(key, value, now) // the store is still empty
		}
	}
}

// Roster returns the other nodes that are or were members, sorted by name.
func (n *Node) Roster() (all []KnownNode, err error) {
	err = n.do(func(l *loop, _ time.Time) { all = l.roster.list() })
	return all, err
}

// Forget makes all members forget a node that has failed or left. The node can still join again. Forget returns which
// members have confirmed, and callers repeat it until none is missing.
func (n *Node) Forget(name string) (acks Acks, err error) {
	var saved chan error
	stopped := n.do(func(l *loop, now time.Time) {
		switch k, known := l.roster[name]; {
		case !known && name != l.options.Node:
			err = fmt.Errorf("%w %q", ErrUnknownNode, name)
		case !k.Forgotten:
			k.Name = name
			k.Boot = FirstBoot(now, k.Boot, 0) // other members may know a later run
			err = l.roster.forget(l, k, now)
			saved = l.saver.whenSaved()
		}
		for _, member := range l.replica.Members().Names() {
			if c, ok := l.replica.Store().Get(member, forgottenKey+Key(name)); ok && !c.Gone {
				acks.Holders = append(acks.Holders, member)
			} else {
				acks.Missing = append(acks.Missing, member)
			}
		}
	})
	if saved != nil {
		<-saved // a failed write is repeated, and MemberView.Unsaved reports it
	}
	return acks, cmp.Or(stopped, err)
}

// Matches reports whether a key in the result of Node.Unjoined stands for the node.
func (k KnownNode) Matches(entry string) bool {
	host, _, _ := strings.Cut(entry, ":")
	return entry == k.Addr.String() || host == k.Name || strings.HasPrefix(host, k.Name+".")
}
