package bgp

import (
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"time"
)

// BFD are the settings of BFD towards a peer.
type BFD struct {
	Interval   time.Duration // between packets; 0 = no BFD
	Multiplier int           // so many missing packets are a failure
	Hops       Hops
}

// Hops is the kind of a BFD session.
type Hops byte

const (
	// AnyHops tries both kinds, and uses the one that the peer answers.
	AnyHops Hops = iota
	// SingleHop is BFD with a neighbour (RFC 5881).
	SingleHop
	// Multihop is BFD that may cross routers (RFC 5883).
	Multihop
)

// States of BFD (RFC 5880 section 4.1).
const (
	adminDown = 0
	down      = 1
	init1     = 2
	up        = 3
)

const (
	bfdPacket    = 24
	bfdFinal     = 1 << 4
	bfdPoll      = 1 << 5
	bfdRefused   = 1<<2 | 1 // with authentication, or to several receivers
	timeExpired  = 1        // diagnostics
	neighborDown = 3
	// slowInterval is used while the session is not up.
	slowInterval = time.Second
)

var (
	errSilence  = errors.New("the peer is silent")
	errPeerDown = errors.New("the peer does not hear this node")
	errDisabled = errors.New("the peer has disabled the session")
)

// bfdSession is the state machine of RFC 5880 in asynchronous mode, without sockets and clock.
type bfdSession struct {
	settings BFD
	own      uint32 // discriminator
	state    byte
	diag     byte
	polls    bool // until the peer has confirmed the interval

	// As the peer has said last.
	peer         uint32 // discriminator; 0 = not known
	peerState    byte
	peerInterval time.Duration // of its packets
	peerAccepts  time.Duration // shortest interval
	peerMult     int
	heard        time.Time
	heardUp      time.Time // when it last said that the session is up
}

func newBFDSession(settings BFD) *bfdSession {
	return &bfdSession{settings: settings, own: rand.Uint32() | 1, state: down, peerState: down, peerAccepts: time.Microsecond}
}

// ids returns the discriminators of this node and of the peer if the session is up.
func (s *bfdSession) ids() [2]uint32 {
	if s.state != up {
		return [2]uint32{}
	}
	return [2]uint32{s.own, s.peer}
}

// resume continues a session that was up in another process. The rest comes with the next packet of the peer.
func (s *bfdSession) resume(ids [2]uint32, now time.Time) {
	if ids == [2]uint32{} {
		return
	}
	s.own, s.peer, s.state, s.peerState = ids[0], ids[1], up, up
	s.peerInterval, s.peerMult, s.heard, s.heardUp = s.settings.Interval, s.settings.Multiplier, now, now
}

// receive applies a packet. It reports whether it has to be answered at once, and returns an error if the session has failed by it.
func (s *bfdSession) receive(b []byte, now time.Time) (answer bool, failed error) {
	if len(b) < bfdPacket || b[0]>>5 != 1 || int(b[3]) < bfdPacket || int(b[3]) > len(b) || b[2] == 0 || b[1]&bfdRefused != 0 {
		return false, nil
	}
	from, to, state := binary.BigEndian.Uint32(b[4:]), binary.BigEndian.Uint32(b[8:]), b[1]>>6
	if from == 0 || to != 0 && to != s.own || to == 0 && state > down {
		return false, nil
	}
	s.peer, s.peerState, s.peerMult, s.heard = from, state, int(b[2]), now
	s.peerInterval = time.Duration(binary.BigEndian.Uint32(b[12:])) * time.Microsecond
	s.peerAccepts = time.Duration(binary.BigEndian.Uint32(b[16:])) * time.Microsecond
	if b[1]&bfdFinal != 0 {
		s.polls = false
	}
	if state == up {
		s.heardUp = now
	}
	switch {
	case s.state == up && state <= down:
		s.state, s.diag = down, neighborDown
		if failed = errPeerDown; state == adminDown {
			failed = nil // it was switched off there, which is no failure
		}
	case state == adminDown:
		s.state = down
	case s.state == down && state == down:
		s.state = init1
	case s.state == down && state == init1, s.state == init1 && state >= init1:
		s.state, s.diag, s.polls = up, 0, true
	}
	return b[1]&bfdPoll != 0, failed
}

// expire returns an error if the peer has been silent for too long.
func (s *bfdSession) expire(now time.Time) error {
	if s.peer == 0 || now.Sub(s.heard) < s.detection() {
		return nil
	}
	was := s.state
	s.state, s.diag, s.peer, s.peerAccepts, s.polls = down, timeExpired, 0, time.Microsecond, false
	if was == up {
		return errSilence
	}
	return nil
}

// detection returns how long the peer may be silent.
func (s *bfdSession) detection() time.Duration {
	return time.Duration(s.peerMult) * max(s.settings.Interval, s.peerInterval)
}

// wait returns the time until the next packet, without the jitter.
func (s *bfdSession) wait() time.Duration { return max(s.sends(), s.peerAccepts) }

// jittered returns the time until the next packet (RFC 5880 section 6.8.7).
func (s *bfdSession) jittered() time.Duration {
	wait, least := s.wait(), time.Duration(0)
	if s.settings.Multiplier == 1 {
		least = wait / 10
	}
	return wait - least - rand.N(wait/4-least+1)
}

// sends returns the shortest interval of this node's packets.
func (s *bfdSession) sends() time.Duration {
	if s.state != up {
		return max(slowInterval, s.settings.Interval)
	}
	return s.settings.Interval
}

// packet returns the next packet. final answers a poll of the peer.
func (s *bfdSession) packet(final bool) []byte {
	b := []byte{1<<5 | s.diag, s.state << 6, byte(s.settings.Multiplier), bfdPacket}
	switch {
	case final:
		b[1] |= bfdFinal
	case s.polls:
		b[1] |= bfdPoll
	}
	b = binary.BigEndian.AppendUint32(b, s.own)
	b = binary.BigEndian.AppendUint32(b, s.peer)
	b = binary.BigEndian.AppendUint32(b, uint32(s.sends()/time.Microsecond))
	b = binary.BigEndian.AppendUint32(b, uint32(s.settings.Interval/time.Microsecond))
	return append(b, 0, 0, 0, 0) // no echo
}
