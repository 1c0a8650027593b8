package bgp

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/panics"
)

// bfdWarnAfter is how long a BFD session may take to come up before a warning is logged.
const bfdWarnAfter = 10 * time.Second

// BFDState is the status of a BFD session.
type BFDState struct {
	Up       bool
	Multihop bool
	Since    time.Time // last change of Up
	Failures uint64    // number of failures while up
	Error    string    // why the session is not up
}

// bfdFailure is the end of a session that was up.
type bfdFailure struct {
	err    error
	lastUp time.Time // when the peer last reported the state Up
}

// bfdPeer runs the BFD session with one peer, independently of BGP. It does nothing if BFD is not configured.
type bfdPeer struct {
	peer    Peer
	sources sources // shared with the BGP session
	sockets *bfdSockets
	log     *slog.Logger
	failed  chan bfdFailure // holds the latest failure
	cameUp  chan struct{}   // capacity 1
	stop    chan bool       // true if another process continues the session
	done    chan struct{}   // nil until start

	// Owned by the goroutine of run while it is running.
	session     *bfdSession
	hops        Hops // the kind in use; AnyHops until the peer responds
	packets     chan receivedBFD
	local       netip.Addr
	out         *net.UDPConn // nil if the sockets are not open
	leave       []func()
	socketErr   error // why the sockets are not open
	lastFailure error // cleared by the peer's next packet
	warned      bool  // the session has been logged as down

	mu    sync.Mutex
	state BFDState
}

func newBFDPeer(p Peer, sockets *bfdSockets, log *slog.Logger) *bfdPeer {
	return &bfdPeer{
		peer: p, sockets: sockets, log: log, failed: make(chan bfdFailure, 1), cameUp: make(chan struct{}, 1),
		stop: make(chan bool), session: newBFDSession(p.BFD), hops: p.BFD.Hops, packets: make(chan receivedBFD, 16),
		state: BFDState{Since: time.Now(), Error: "starting"},
	}
}

// resume continues another process's session, whose BGP connection has the given local address. Call it before start.
func (b *bfdPeer) resume(ids [2]uint32, interval time.Duration, state BFDState, local net.Addr) {
	b.state.Failures = state.Failures
	hops := SingleHop
	if state.Multihop {
		hops = Multihop
	}
	if ids == [2]uint32{} || (b.hops != AnyHops && b.hops != hops) {
		return
	}
	b.session.resume(ids, interval, time.Now())
	b.hops, b.local = hops, zonedAddr(local)
	b.state.Up, b.state.Multihop, b.state.Error = true, state.Multihop, ""
	if !state.Since.IsZero() {
		b.state.Since = state.Since
	}
}

func (b *bfdPeer) start() {
	if b.peer.BFD.Interval > 0 {
		b.done = make(chan struct{})
		go b.run()
	}
}

// end stops the session, and returns what another process needs to continue it. Unless handover is set, it sends
// AdminDown, so that the peer sees no failure. Further calls do nothing.
func (b *bfdPeer) end(handover bool) (ids [2]uint32, state BFDState) {
	if b.done == nil {
		return ids, state
	}
	select {
	case b.stop <- handover:
		<-b.done
	case <-b.done:
	}
	return b.session.ids(), *b.status()
}

// status returns the state, or nil if BFD is not configured. It is safe for concurrent use.
func (b *bfdPeer) status() *BFDState {
	if b.peer.BFD.Interval == 0 {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	state := b.state
	return &state
}

func (b *bfdPeer) run() {
	defer close(b.done)
	defer b.closeSockets()
	s := b.session
	send := time.NewTimer(0)
	defer send.Stop()
	check := time.NewTicker(min(max(s.settings.Interval/4, time.Millisecond), slowInterval))
	defer check.Stop()
	for {
		select {
		case r := <-b.packets:
			b.handle(send, func() error { return b.receive(r, time.Now()) })
		case <-send.C:
			b.handle(send, func() error {
				defer func() { send.Reset(s.jitteredInterval()) }() // also after a panic
				b.openSockets()
				b.send(false)
				return nil
			})
		case <-check.C:
			b.handle(send, b.expire)
		case handover := <-b.stop:
			if !handover {
				s.state = stateAdminDown
				containBFD(b.peer.Addr, func() { b.send(false) })
			}
			return
		}
	}
}

// handle runs an event, which returns an error if the session has failed, and publishes the new state.
func (b *bfdPeer) handle(send *time.Timer, event func() error) {
	containBFD(b.peer.Addr, func() {
		s := b.session
		before, wait := s.state, s.txInterval()
		failure := event()
		if s.state != before || s.txInterval() < wait {
			send.Reset(0)
		}
		b.update(failure, time.Now())
	})
}

// containBFD logs a panic of f. The effect is like the loss of a packet: the session fails only if it repeats.
func containBFD(peer netip.AddrPort, f func()) {
	_ = panics.Call("BFD session", peer.Addr(), func() error { f(); return nil })
}

// expire returns an error if the session has timed out.
func (b *bfdPeer) expire() error {
	failure := b.session.expire(time.Now())
	if b.session.remoteID == 0 {
		b.hops = b.session.settings.Hops
	}
	return failure
}

// receive handles a packet. It returns an error if the session has failed.
func (b *bfdPeer) receive(r receivedBFD, now time.Time) error {
	if b.hops != AnyHops && b.hops != r.hops {
		return nil
	}
	reply, err := b.session.receive(r.packet, now)
	if b.session.lastRx.Equal(now) { // the packet was valid
		b.hops, b.lastFailure = r.hops, nil
	}
	if reply {
		b.send(true)
	}
	return err
}

func (h Hops) kinds() []Hops {
	if h == AnyHops {
		return []Hops{SingleHop, Multihop}
	}
	return []Hops{h}
}

func (b *bfdPeer) send(final bool) {
	if b.out == nil {
		return
	}
	for _, hops := range b.hops.kinds() {
		// A failed write is like a lost packet.
		_, _ = b.out.WriteToUDPAddrPort(b.session.packet(final), netip.AddrPortFrom(b.peer.Addr.Addr(), hops.port()))
	}
}

// openSockets opens the sockets if necessary. While the session is down, the source address follows the route.
func (b *bfdPeer) openSockets() {
	local := b.local
	if b.session.state != stateUp {
		peer := b.peer
		peer.Local = b.sources.candidates(peer)[0]
		if local, b.socketErr = sourceFor(peer); b.socketErr != nil {
			b.closeSockets() // the interface may come back with another index
			return
		}
	}
	if b.out != nil && local == b.local {
		return
	}
	b.closeSockets()
	b.local = local
	for i, hops := range b.peer.BFD.Hops.kinds() {
		leave, err := b.sockets.join(b.peer.Addr.Addr(), local, hops, b.packets)
		if err == nil {
			b.leave = append(b.leave, leave)
		} else if i == 0 { // single-hop BFD works without the multihop port
			b.socketErr = err
			return
		}
	}
	b.out, b.socketErr = openSender(local)
}

func (b *bfdPeer) closeSockets() {
	for _, leave := range b.leave {
		leave()
	}
	if b.out != nil {
		_ = b.out.Close()
	}
	b.leave, b.out = nil, nil
}

// update publishes and logs the state. failure is not nil if the session has just failed.
func (b *bfdPeer) update(failure error, now time.Time) {
	state := *b.status()
	if failure != nil {
		state.Failures++
		b.lastFailure, b.warned = failure, true
		b.log.Warn("BFD: the session has failed", slog.Any("error", failure))
		select {
		case <-b.failed:
		default:
		}
		b.failed <- bfdFailure{failure, b.session.lastRxUp}
	}
	isUp := b.session.state == stateUp
	if isUp != state.Up {
		state.Up, state.Since = isUp, now
		if isUp {
			b.warned = false
			b.log.Info("BFD: the session is up", "multihop", b.hops == Multihop)
			select {
			case b.cameUp <- struct{}{}:
			default:
			}
		}
	}
	state.Multihop, state.Error = b.hops == Multihop, ""
	if !isUp {
		reason := b.downReason()
		state.Error = reason.Error()
		if !b.warned && now.Sub(state.Since) >= bfdWarnAfter {
			b.warned = true
			b.log.Warn("BFD: the session is not up, so the peer notices a failure of this node "+
				"only after the hold time", slog.Any("error", reason))
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.state = state
}

func (b *bfdPeer) downReason() error {
	switch s := b.session; {
	case b.socketErr != nil:
		return b.socketErr
	case b.lastFailure != nil:
		return b.lastFailure
	case s.remoteID != 0 && s.remoteState == stateAdminDown:
		return errDisabled
	case s.remoteID != 0:
		return errPeerDown
	case b.hops == AnyHops:
		return errNoBFD
	}
	return fmt.Errorf("no response on UDP port %d: enable BFD without authentication at the router, and check "+
		"bfd.hops and firewalls", b.hops.port())
}

var errNoBFD = errors.New("no response on UDP port 3784 or 4784: enable BFD without authentication at the router, " +
	"and check firewalls")
