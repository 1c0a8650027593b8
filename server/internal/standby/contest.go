package standby

import (
	"math"
	"math/bits"
	"time"
)

// A node that has lost both the active server and the other nodes cannot know whether they have failed, so it chooses
// another server. If they have not failed, its choice reaches nodes that still use the previous server. These nodes
// keep their sessions, and compare the clients of both sides. If their side has served more clients, they choose their
// server again.

const (
	// contestTime is how long a node waits for the reports of the other side. It is shorter than switchTimeout.
	contestTime = 2 * time.Second
	// maxPause is the time between two steps from which this node may have been frozen, and cut off from the others.
	maxPause = 2 * time.Second
)

// clientCount measures how many clients this node has served since it last lost a node or changed the active server.
type clientCount struct {
	server serverID
	before uint64 // connections of the server at that time
	peers  int
	at     time.Time // of the last update
	value  uint32    // open and new connections, rounded so that the report rarely changes
}

func (c *clientCount) update(active server, peers int, now time.Time) {
	if idOf(active.addr) != c.server || peers < c.peers || now.Sub(c.at) > maxPause || active.connections < c.before {
		c.before = active.connections
	}
	c.server = idOf(active.addr)
	c.peers = peers
	c.at = now
	n := uint32(min(active.sessions+active.connections-c.before, math.MaxUint32))
	const significantBits = 3
	dropped := max(bits.Len32(n)-significantBits, 0)
	c.value = n >> dropped << dropped
}

// contests reports whether this node keeps its active server for now, although the record has another one.
func (s *service) contests(c choice, now time.Time) bool {
	if !c.Failover || !s.Open || c.Addr == s.Chosen.Addr {
		return false
	}
	active := find(s.env.servers(), s.Chosen.Addr)
	peers := s.env.peers()
	ours := uint64(s.clients.value) + clientsOf(peers, idOf(active.addr))
	theirs := clientsOf(peers, idOf(c.Addr))
	neverFailed := active.since.Before(time.UnixMilli(c.Term))
	if active.state != up || theirs > ours || (theirs == ours && !neverFailed) {
		return false
	}
	s.contestedSince = since(true, s.contestedSince, now)
	works := active.failures == 0 && active.probed.After(s.contestedSince)
	if !works {
		s.env.probe(active.addr)
	}
	if now.Sub(s.contestedSince) < contestTime {
		return true
	}
	if works {
		s.env.record(active.addr, "it has kept serving clients while another node could not reach it", false)
	}
	return false
}

// clientsOf returns the clients of the nodes that use a server.
func clientsOf(peers []report, id serverID) (sum uint64) {
	for _, r := range peers {
		if r.server == id {
			sum += uint64(r.clients)
		}
	}
	return sum
}
