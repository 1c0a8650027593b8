package cluster

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"slices"
	"time"
)

// MemberView is what this node knows of a node, for operators.
type MemberView struct {
	Name    string
	Addr    netip.AddrPort
	Self    bool
	State   MemberState
	Since   time.Time // when State last changed; zero for this node
	Version string    // of its program
	Boot    uint64    // of its current run

	Heard     time.Time     // when its last heartbeat came
	Confirmed time.Time     // when a heartbeat last matched this node's store
	Doubt     SelfDoubt     // why its health reports do not count
	Awareness int           // its memberlist health score: how slowly it responds; 0 = healthy
	RTT       time.Duration // of probes, moving average; zero: not measured yet
	Delay     time.Duration // one-way delay of heartbeats from this node to it, moving average; zero: not measured yet
	NoUDP     bool          // it is alive, but responds to probes only over TCP

	Unsaved  bool // it cannot write its state file, so it loses orders and keys when it restarts
	Unusable bool // its state file was unusable when it started

	Configured bool // it has published its configuration's checksum
	Config     uint64
	Generation uint64

	Inventory string // value of its record of KindInventory; empty: none since its start
}

// SetConfig publishes the checksum of this node's configuration, and how often it has been loaded.
func (n *Node) SetConfig(sum, generation uint64) error {
	return n.Set(ConfigKey(), binary.AppendUvarint(AppendSum(nil, sum), generation))
}

// Members returns all current and former members, sorted by name.
func (n *Node) Members() ([]MemberView, error) {
	var views []MemberView
	err := n.do(func(l *loop, now time.Time) {
		views = append(views, l.view(MemberView{
			Name: l.options.Node, Addr: l.addr, Self: true, Version: l.options.Version, Awareness: l.score,
		}))
		for _, p := range l.members.snapshot() {
			views = append(views, l.view(MemberView{
				Name: p.node.Name, Addr: addrOf(&p.node), State: p.state, Since: p.since, Version: p.meta.version,
				Awareness: p.link.score, RTT: p.link.rtt, Delay: p.link.delay,
				NoUDP: p.state == MemberAlive && p.link.lacksUDP(l.timing, l.members.size(), now),
			}))
		}
	})
	slices.SortFunc(views, func(a, b MemberView) int { return cmp.Compare(a.Name, b.Name) })
	return views, err
}

// view adds what the replica knows of a node.
func (l *loop) view(v MemberView) MemberView {
	m, ok := l.replica.Members()[v.Name]
	if !ok {
		return v
	}
	v.Boot, v.Heard, v.Confirmed, v.Doubt = m.Boot, m.Heard, m.Confirmed, m.Doubt
	if v.Self {
		v.Boot, v.Doubt = l.replica.Store().Boot(), l.selfDoubt()
	}
	if f, ok := l.replica.Store().Get(v.Name, Key(KindFile)); ok && f.Boot == v.Boot && len(f.Value) > 0 {
		v.Unsaved = fileState(f.Value[0])&fileUnwritable != 0
		v.Unusable = fileState(f.Value[0])&fileUnusable != 0
	}
	if i, ok := l.replica.Store().Get(v.Name, Key(KindInventory)); ok && i.Boot == v.Boot {
		v.Inventory = string(i.Value)
	}
	c, ok := l.replica.Store().Get(v.Name, ConfigKey())
	if ok && c.Boot == v.Boot && len(c.Value) >= 8 {
		v.Configured, v.Config = true, binary.BigEndian.Uint64(c.Value)
		v.Generation, _ = binary.Uvarint(c.Value[8:])
	}
	return v
}
