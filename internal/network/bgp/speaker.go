package bgp

import (
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"sync"
	"time"
)

// Options are the settings of a Speaker.
type Options struct {
	AS          uint32
	ID          netip.Addr    // IPv4, unique among the speakers of the routers; invalid = the address of each session, which has to be IPv4 then
	HoldTime    time.Duration // 3 s or more: without a message for so long, a side considers the other dead
	Communities []uint32
	Peers       []Peer
	Passed      []Passed // sessions of the process before; the speaker closes their files
	Log         *slog.Logger
}

// Peer is a router.
type Peer struct {
	Addr     netip.AddrPort
	AS       uint32
	Local    netip.Addr // of this node towards the peer; invalid = as the routing table says
	Password string     // for TCP MD5 signatures (RFC 2385); empty = none
	BFD      BFD
}

// State says how a session is.
type State struct {
	Peer   netip.AddrPort
	AS     uint32
	Up     bool
	Since  time.Time // of Up, or of the first failure since then
	Routes int       // announced at present
	Error  string    // why the last attempt failed, or the last session ended; empty while Up
	BFD    *BFDState // nil = not configured
}

// Speaker announces addresses to all peers. Peers get those of the family of their own address.
type Speaker struct {
	options Options
	stop    context.CancelFunc
	running sync.WaitGroup
	bfd     *bfdSockets

	handover chan struct{} // closed by Pass

	mu         sync.Mutex
	handedOver []Passed
	routes     map[netip.Addr]Preference // nil until the first Announce
	sessions   []*session
}

// NewSpeaker starts the sessions. The caller has to end it with Close.
func NewSpeaker(o Options) *Speaker {
	ctx, stop := context.WithCancel(context.Background())
	s := &Speaker{options: o, stop: stop, bfd: newBFDSockets(), handover: make(chan struct{})}
	inherited := make([]*connection, len(o.Peers))
	for i, p := range o.Peers {
		c := &session{
			speaker: s, peer: p, changed: make(chan struct{}, 1), log: o.Log.With("peer", p.Addr.String()),
			state: State{Peer: p.Addr, AS: p.AS, Since: time.Now(), Error: "connecting"},
		}
		c.bfd = newBFDPeer(p, s.bfd, c.log)
		s.sessions = append(s.sessions, c)
		inherited[i] = c.inherited()
	}
	for _, p := range o.Passed {
		if p.File != nil {
			_ = p.File.Close() // its peer or the settings are others now
		}
	}
	for i, c := range s.sessions {
		s.running.Go(func() { c.run(ctx, inherited[i]) })
	}
	return s
}

// Announce makes these the addresses that routers may send traffic for. The map must not change afterwards.
func (s *Speaker) Announce(routes map[netip.Addr]Preference) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.routes != nil && maps.Equal(routes, s.routes) {
		return
	}
	if s.routes = routes; routes == nil {
		s.routes = map[netip.Addr]Preference{}
	}
	for _, c := range s.sessions {
		select {
		case c.changed <- struct{}{}:
		default:
		}
	}
}

// States returns the state of each session, in the order of the peers.
func (s *Speaker) States() []State {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := make([]State, 0, len(s.sessions))
	for _, c := range s.sessions {
		state := c.state
		state.BFD = c.bfd.status()
		all = append(all, state)
	}
	return all
}

// Close ends all sessions. Routers drop the addresses at once.
func (s *Speaker) Close() {
	s.stop()
	s.running.Wait()
	s.bfd.wait()
}
