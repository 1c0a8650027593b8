package cluster

import (
	"encoding/binary"
	"math/rand/v2"
	"time"

	"github.com/cespare/xxhash/v2"
)

// The one-way delay of heartbeats is measured all the time, without relying on the clocks of other nodes. Each reply to
// one of memberlist's probes says which heartbeat of each member arrived there last, and how long ago. This node knows
// when it sent that heartbeat. The time that the reply took is estimated as half of the probe's round trip; that is the
// error of the measurement.

const (
	// ackVersion is the first byte of the payload.
	ackVersion = 1
	// maxAckMembers is how many members one reply lists, which leaves room for gossip in the packet. If there are more,
	// each reply lists others.
	maxAckMembers = 60
	ackMemberSize = 4 + 4 + 4
	ackHeadSize   = 1 + 1
	// delayShare is the weight, in eighths, of a new measurement in the moving average.
	delayShare = 1
)

// lastHeartbeat is the last heartbeat that came from a member.
type lastHeartbeat struct {
	id   uint32
	beat uint32 // low 32 bits
	at   time.Time
}

// memberID hashes a member's name to four bytes. A collision only matters if the beats are equal, too.
func memberID(name string) uint32 { return uint32(xxhash.Sum64String(name)) }

// ackPayload is the payload of replies to probes. The loop replaces it on every tick and never modifies it.
type ackPayload struct {
	score      byte // memberlist's health score of this node
	heartbeats []lastHeartbeat
}

// encode returns the payload: version, score, and for each member its ID, beat, and the microseconds since.
func (e *ackPayload) encode(now time.Time) []byte {
	b := append(make([]byte, 0, ackHeadSize+ackMemberSize*min(len(e.heartbeats), maxAckMembers)), ackVersion, e.score)
	first := 0
	if len(e.heartbeats) > maxAckMembers {
		first = rand.IntN(len(e.heartbeats))
	}
	for i := range min(len(e.heartbeats), maxAckMembers) {
		h := e.heartbeats[(first+i)%len(e.heartbeats)]
		age := min(max(0, now.Sub(h.at).Microseconds()), 1<<32-1)
		b = binary.BigEndian.AppendUint32(b, h.id)
		b = binary.BigEndian.AppendUint32(b, h.beat)
		b = binary.BigEndian.AppendUint32(b, uint32(age))
	}
	return b
}

// probeAck is the reply to a probe, as far as it concerns this node.
type probeAck struct {
	at    time.Time // when the reply came
	rtt   time.Duration
	score int // memberlist's health score of the member
	known bool
	beat  uint32 // if known: this node's last heartbeat that arrived there
	age   time.Duration
}

// parseProbeAck reads a payload. One that cannot be read comes from another release; the round trip counts all the
// same.
func parseProbeAck(b []byte, self uint32, rtt time.Duration, now time.Time) probeAck {
	p := probeAck{at: now, rtt: rtt}
	if len(b) < ackHeadSize || b[0] != ackVersion {
		return p
	}
	p.score = int(b[1])
	for b = b[ackHeadSize:]; len(b) >= ackMemberSize; b = b[ackMemberSize:] {
		if binary.BigEndian.Uint32(b) == self {
			p.known = true
			p.beat = binary.BigEndian.Uint32(b[4:])
			p.age = time.Duration(binary.BigEndian.Uint32(b[8:])) * time.Microsecond
		}
	}
	return p
}

// link is the measurements of the network path to a member.
type link struct {
	rtt   time.Duration // of probes, moving average
	delay time.Duration // one-way, of heartbeats, moving average
	score int
	beat  uint32 // of the last measured heartbeat

	replied time.Time // the last reply over UDP; at first, when the member joined
}

// add adds a reply. sent is when the heartbeat that it mentions was sent; zero: no longer known.
func (l *link) add(p probeAck, sent time.Time) {
	l.rtt = smooth(l.rtt, p.rtt)
	l.score = p.score
	l.replied = p.at
	if !p.known || sent.IsZero() || p.beat == l.beat {
		return
	}
	l.beat = p.beat
	l.delay = smooth(l.delay, max(0, p.at.Sub(sent)-p.age-p.rtt/2))
}

// lacksUDP reports whether several probes of a live member must have fallen back to TCP.
func (l *link) lacksUDP(t timing, members int, now time.Time) bool {
	longestRound := time.Duration(members*t.awarenessMax) * t.probeInterval
	return now.Sub(l.replied) > max(t.pushPull, 3*longestRound)
}

// smooth returns the moving average; the first value counts fully.
func smooth(average, next time.Duration) time.Duration {
	if average == 0 {
		return next
	}
	return average + (next-average)*delayShare/8
}

// sentHeartbeats is a ring buffer of when this node's last heartbeats were sent.
type sentHeartbeats [64]struct {
	beat uint64
	at   time.Time
}

// note records when a heartbeat was first sent.
func (b *sentHeartbeats) note(beat uint64, now time.Time) {
	if slot := &b[beat%uint64(len(b))]; slot.beat != beat {
		slot.beat, slot.at = beat, now
	}
}

// sent returns when the heartbeat with these low bits was sent; zero if that is too long ago.
func (b *sentHeartbeats) sent(low uint32) time.Time {
	if slot := b[low%uint32(len(b))]; uint32(slot.beat) == low {
		return slot.at
	}
	return time.Time{}
}
