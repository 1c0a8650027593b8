package cluster

import (
	"math"
	"slices"
	"sync"
	"time"
)

// maxGossip is how many packets wait to be gossiped, about 1.3 MB. Gossip carries some ten thousand bytes a second, so
// a longer queue would deliver records long after heartbeats have led members to fetch them.
const maxGossip = 1 << 10

// maxGossipAge is how long a packet waits to be gossiped. By then, heartbeats have led members to fetch its records.
const maxGossipAge = 5 * HeartbeatInterval

// gossip is the queue of packets that are sent to random members, each several times. The loop and memberlist use it
// concurrently. It replaces memberlist's own queue, which loses packets: it numbers them from 1 again whenever it is
// empty, and of two with one number it keeps only one.
type gossip struct {
	members func() int

	mu    sync.Mutex
	queue []*broadcast // oldest first
}

// broadcast is a packet to gossip. It never replaces another: stores keep the newer record whatever the order.
type broadcast struct {
	packet []byte
	queued time.Time
	sent   int // how many times
}

func newGossip(members func() int) *gossip { return &gossip{members: members} }

// put queues a packet. If the queue is full, it drops the packet that has been sent most often.
func (g *gossip) put(packet []byte, now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.queue = append(g.queue, &broadcast{packet: packet, queued: now})
	if len(g.queue) > maxGossip {
		drop := 0
		for i, b := range g.queue {
			if b.sent > g.queue[drop].sent {
				drop = i
			}
		}
		g.queue = slices.Delete(g.queue, drop, drop+1)
	}
}

// expire drops the packets that are older than maxGossipAge.
func (g *gossip) expire(now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.queue = slices.DeleteFunc(g.queue, func(b *broadcast) bool { return now.Sub(b.queued) > maxGossipAge })
}

// take returns packets to send now, together at most limit bytes with overhead bytes for each: those sent least often
// first, and of these the newest. It drops packets that were sent often enough to reach all members with near
// certainty.
func (g *gossip) take(overhead, limit int) [][]byte {
	enough := retransmitMult * int(math.Ceil(math.Log10(float64(g.members()+1))))
	g.mu.Lock()
	defer g.mu.Unlock()
	var taken [][]byte
	chosen := map[*broadcast]bool{}
	for {
		b := g.next(chosen, limit-overhead)
		if b == nil {
			break
		}
		chosen[b] = true
		b.sent++
		limit -= overhead + len(b.packet)
		taken = append(taken, b.packet)
	}
	if len(taken) > 0 {
		g.queue = slices.DeleteFunc(g.queue, func(b *broadcast) bool { return b.sent >= enough })
	}
	return taken
}

// next returns the next packet to send that is not chosen yet and has at most room bytes. The lock is held.
func (g *gossip) next(chosen map[*broadcast]bool, room int) *broadcast {
	var next *broadcast
	for _, b := range slices.Backward(g.queue) {
		if len(b.packet) <= room && !chosen[b] && (next == nil || b.sent < next.sent) {
			next = b
		}
	}
	return next
}

// measure returns the length of the queue and the age of its oldest packet.
func (g *gossip) measure(now time.Time) (int, time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.queue) == 0 {
		return 0, 0
	}
	return len(g.queue), now.Sub(g.queue[0].queued)
}
