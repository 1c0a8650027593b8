package standby

import (
	"cmp"
	"net/netip"
	"slices"
	"time"
)

// state is the state of a server on this node.
type state int

const (
	removed state = iota // the service does not list it
	drained              // or its weight is 0
	stale                // its replication is broken, and another replica is usable
	down                 // by its health check
	ejected              // it has no health check, and has refused clients
	pending              // its first health check is running
	up
)

// causes explains why an active server is replaced.
var causes = map[state]string{
	removed: "the active server was removed",
	drained: "the active server is drained",
	stale:   "the replication of the active server is broken",
	down:    "the active server is down",
	ejected: "the active server is ejected",
	up:      "a preferred server has been up for failbackAfter",
}

// server is what this node knows about a server.
type server struct {
	addr     netip.AddrPort
	state    state
	priority int
	failures int64     // 1 if the last probe has failed; without a health check, the number of ejections
	probed   time.Time // start of the last probe
	since    time.Time // last change of its health
	unproven bool      // it is down, but the fault may be brief

	finishBy time.Time // it is drained, and its sessions may continue until then

	uncounted   bool   // it may have sessions that no live node counts
	sessions    uint64 // open connections
	connections uint64 // total
}

func (s server) usable() bool { return s.state >= pending }

// needed reports whether an active server must stay: it is usable, or its sessions may outlast a brief fault.
func (s server) needed() bool { return s.usable() || (s.unproven && (s.sessions > 0 || s.uncounted)) }

// finishes reports whether a drained server has sessions that may still continue.
func (s server) finishes(now time.Time) bool {
	return now.Before(s.finishBy) && (s.sessions > 0 || s.uncounted)
}

// election holds what the choice of the next active server depends on.
type election struct {
	servers       []server
	active        server    // has no address before the first choice
	activeSince   time.Time // when this node learned of the choice
	downSince     time.Time // since when the active server is down
	failbackAfter time.Duration
}

// decision is the result of an election. The zero value changes nothing.
type decision struct {
	next  netip.AddrPort   // the new active server
	probe []netip.AddrPort // servers that must be probed first
	veto  bool             // another node needs the active server
}

// candidates returns the servers that should replace the active server, as far as this node knows.
func (e *election) candidates(now time.Time) []server {
	failback := e.active.state == up && e.failbackAfter > 0 && now.Sub(e.activeSince) >= e.failbackAfter
	if e.active.needed() && !failback {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(e.servers), func(s server) bool {
		if !failback {
			return !s.usable()
		}
		return s.state != up || s.failures > 0 || s.priority >= e.active.priority || now.Sub(s.since) < e.failbackAfter
	})
}

// decide chooses among at least one candidate. peers are the reports of the other live nodes.
//
// A node that can use the active server must be able to use its successor, and it outweighs the failed checks of this
// node. It does not outweigh an ejection, which only a node with clients can observe.
// A drained server stays until its sessions on all nodes have ended, or until their time is over.
func (e *election) decide(candidates []server, peers []report, now time.Time) decision {
	inUse := func(r report) bool { return r.canUse(e.active.addr) }
	if e.active.finishes(now) || (now.Before(e.active.finishBy) && slices.ContainsFunc(peers, inUse)) {
		return decision{}
	}
	for _, r := range peers {
		if !r.canUse(e.active.addr) {
			continue
		}
		candidates = slices.DeleteFunc(candidates, func(s server) bool { return !r.canUse(s.addr) })
		if e.active.state == down || len(candidates) == 0 {
			return decision{veto: true}
		}
	}
	best := slices.MinFunc(candidates, func(a, b server) int {
		return cmp.Or(cmp.Compare(a.failures, b.failures), users(peers, b)-users(peers, a),
			cmp.Compare(a.priority, b.priority))
	})
	if best.state == pending {
		return decision{}
	}
	if probe := e.unconfirmed(best); len(probe) > 0 {
		return decision{probe: probe}
	}
	return decision{next: best.addr}
}

// users returns how many other nodes can use a server.
func users(peers []report, s server) (n int) {
	for _, r := range peers {
		if r.canUse(s.addr) {
			n++
		}
	}
	return n
}

// unconfirmed returns the servers to probe before next replaces a server that is down. When this node loses or regains
// its network, the servers change their health one by one, and that must not look like the failure of one server.
func (e *election) unconfirmed(next server) (probe []netip.AddrPort) {
	if e.active.state != down {
		return nil
	}
	if next.failures > 0 || next.probed.Before(e.downSince) {
		probe = append(probe, next.addr)
	}
	if e.active.failures == 0 || e.active.probed.Before(next.since) {
		probe = append(probe, e.active.addr)
	}
	return probe
}

// usable returns the servers for this node's report: the active server first, then by priority.
func (e *election) usable(now time.Time) (ids []serverID) {
	if e.active.needed() || e.active.finishes(now) {
		ids = append(ids, idOf(e.active.addr))
	}
	byPriority := func(a, b server) int { return cmp.Compare(a.priority, b.priority) }
	for _, s := range slices.SortedStableFunc(slices.Values(e.servers), byPriority) {
		if s.usable() && s.addr != e.active.addr {
			ids = append(ids, idOf(s.addr))
		}
	}
	return ids
}
