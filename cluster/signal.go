package cluster

import (
	"fmt"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	// recentlyFailed is how long a failed node gets every signal. After that it gets one in rareSignals.
	recentlyFailed = time.Minute
	rareSignals    = 4
)

// Signal sends a few bytes to every other node, in one packet each, at once. Signals may be lost or come late. They also go to nodes that
// do not answer at present: after a partition, both sides hear of each other by the next signal, long before they are members again.
func (n *Node) Signal(signal []byte) error {
	packet := Encode(Message{From: n.options.Node, Signal: signal})
	if len(packet) > n.room {
		return fmt.Errorf("cluster: a signal of %d bytes does not fit into a packet", len(signal))
	}
	count := n.signals.Add(1)
	for _, to := range n.members.signalled(time.Now(), count%rareSignals == 0) {
		_ = n.list.SendBestEffort(&to, packet) // it may be lost anyway
	}
	return nil
}

// signalled returns the nodes that get a signal: all but those that have left, and those that failed long ago only if rare is set.
func (r *memberList) signalled(now time.Time, rare bool) []memberlist.Node {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := make([]memberlist.Node, 0, len(r.peers))
	for _, peers := range []map[string]*peer{r.peers, r.expected} {
		for _, p := range peers {
			if p.state == MemberAlive || (p.state == MemberFailed && (rare || now.Sub(p.since) < recentlyFailed)) {
				all = append(all, p.node)
			}
		}
	}
	return all
}

// expect sends signals to the peers of the previous process, as if they had just failed. Joining needs both directions,
// and a peer that can only receive would otherwise take this node for dead after an upgrade.
func (r *memberList) expect(saved []Peer, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range saved {
		node := memberlist.Node{Name: p.Name, Addr: p.Addr.Addr().AsSlice(), Port: p.Addr.Port()}
		r.expected[p.Name] = &peer{node: node, state: MemberFailed, since: now}
	}
}
