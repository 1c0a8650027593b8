package bgp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/panics"
)

const (
	connectTimeout = 5 * time.Second
	openTimeout    = 10 * time.Second
	minRetry       = 250 * time.Millisecond
	maxRetry       = 15 * time.Second
	// stableAfter is how long a session must last to reset the backoff.
	stableAfter = time.Minute
)

// errNoResponse mentions the password, because the peer's kernel silently drops segments with a wrong signature.
var errNoResponse = errors.New("the peer does not respond: it is unreachable, or the passwords (passwordFile) differ")

// session maintains a connection to one peer.
type session struct {
	speaker *Speaker
	peer    Peer
	log     *slog.Logger
	changed chan struct{} // signals changed routes; capacity 1
	bfd     *bfdPeer

	state State // guarded by the speaker's lock
}

// run reconnects until ctx ends or the session is handed over. c is an inherited connection, or nil.
// dialing limits the connections that are not established yet.
func (s *session) run(ctx, dialing context.Context, c *connection) {
	s.bfd.start()
	defer s.bfd.end(false)
	for failures := 1; ctx.Err() == nil; failures++ {
		start := time.Now()
		err := s.contain(func() error {
			if c != nil {
				return c.serve(ctx)
			}
			return s.connect(ctx, dialing)
		})
		c = nil
		if ctx.Err() != nil || dialing.Err() != nil || errors.Is(err, errHandedOver) {
			return
		}
		s.ended(err)
		if time.Since(start) >= stableAfter {
			failures = 1
		}
		wait := backoff.Delay(failures, minRetry, maxRetry)
		timer := time.NewTimer(wait/2 + rand.N(wait/2))
		select {
		case <-timer.C:
		case <-s.bfd.cameUp: // a router in strict mode refuses BGP until BFD is up
			timer.Stop()
			failures = 1
		case <-ctx.Done():
			timer.Stop()
		case <-s.speaker.handover:
			timer.Stop()
			return
		}
	}
}

// contain turns a panic into an error, so that only the connection ends.
func (s *session) contain(f func() error) error { return panics.Call("BGP session", s.peer.Addr, f) }

// ended records and logs why the session is down.
func (s *session) ended(err error) {
	err = rootCause(err)
	s.speaker.mu.Lock()
	was := s.state
	s.state.Error, s.state.Routes = err.Error(), 0
	if was.Up {
		s.state.Up, s.state.Since = false, time.Now()
	}
	s.speaker.mu.Unlock()
	if was.Up || was.Error != err.Error() {
		s.log.Warn("BGP: no session with the peer; trying again", slog.Any("error", err))
	}
}

// rootCause strips the addresses from a network error, because the ports would make every attempt's error distinct.
func rootCause(err error) error {
	var opErr *net.OpError
	switch {
	case errors.Is(err, io.EOF):
		return errors.New("the peer has closed the connection")
	case errors.As(err, &opErr):
		return opErr.Err
	}
	return err
}

// connect runs one connection to the peer, and returns why it ended.
func (s *session) connect(ctx, dialing context.Context) error {
	var first error
	for _, local := range s.bfd.sources.candidates(s.peer) {
		c, err := s.establish(dialing, local)
		if err == nil {
			return c.serve(ctx)
		}
		first = cmp.Or(first, err)
	}
	return first
}

// establish opens a session from a local address, which may be zero.
func (s *session) establish(dialing context.Context, local netip.Addr) (*connection, error) {
	dialer := net.Dialer{Timeout: connectTimeout, Control: controlTCP(s.peer)}
	if local.IsValid() {
		dialer.LocalAddr = &net.TCPAddr{IP: local.AsSlice(), Zone: local.Zone()}
	}
	conn, err := dialer.DialContext(dialing, "tcp", s.peer.Addr.String())
	var timeout net.Error
	if errors.As(err, &timeout) && timeout.Timeout() {
		return nil, errNoResponse
	}
	if err != nil {
		return nil, err
	}
	c := s.newConnection(conn)
	stopAbort := context.AfterFunc(dialing, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	err = s.contain(c.handshake)
	if !stopAbort() || err != nil {
		_ = conn.Close()
		return nil, cmp.Or(err, dialing.Err())
	}
	return c, nil
}

func (s *session) newConnection(conn net.Conn) *connection {
	local := zonedAddr(conn.LocalAddr()).WithZone("")
	return &connection{session: s, Conn: conn, reader: newReader(conn), local: local, sent: map[netip.Addr]Preference{}}
}

func (s *session) path(local netip.Addr, wide bool) path {
	o := s.speaker.options
	return path{as: o.AS, internal: s.peer.AS == o.AS, as4: wide, nextHop: local, communities: o.Communities}
}

// connection is one TCP connection of a session.
type connection struct {
	*session
	net.Conn
	reader      *reader
	local       netip.Addr
	path        path
	holdTime    time.Duration // zero disables the hold timer
	sent        map[netip.Addr]Preference
	outdated    bool        // the routes in sent may have other communities
	since       time.Time   // when the session was established; zero until then
	handingOver atomic.Bool // another process will continue the connection
}

// handshake exchanges OPEN and KEEPALIVE messages.
func (c *connection) handshake() error {
	o := c.speaker.options
	id := o.ID
	if !id.IsValid() {
		if id = c.local; !id.Is4() {
			return errors.New("set routerID: there is no IPv4 address to take it from")
		}
	}
	_ = c.SetDeadline(time.Now().Add(openTimeout))
	if err := c.send(typeOpen, open{as: o.AS, holdTime: o.HoldTime, id: id}.body(familyOf(c.local))); err != nil {
		return err
	}
	kind, body, err := c.reader.next()
	switch {
	case err != nil:
		return fmt.Errorf("no response to OPEN: %w", rootCause(err))
	case kind == typeNotification:
		return parseNotification(body)
	case kind != typeOpen:
		return fmt.Errorf("%w: type %d in place of OPEN", errMessage, kind)
	}
	peer, err := parseOpen(body)
	if err != nil {
		return err
	}
	if peer.as != c.peer.AS {
		_ = c.send(typeNotification, []byte{openCode, badPeerAS})
		return fmt.Errorf("the peer has AS %d, not %d", peer.as, c.peer.AS)
	}
	c.path = c.session.path(c.local, peer.as4)
	if c.holdTime = min(o.HoldTime, peer.holdTime); c.holdTime > 0 && c.holdTime < 3*time.Second {
		_ = c.send(typeNotification, []byte{openCode, 6})
		return fmt.Errorf("the peer wants a hold time of %v, at least 3s are possible", c.holdTime)
	}
	if err := c.send(typeKeepalive, nil); err != nil {
		return err
	}
	if kind, body, err = c.reader.next(); err != nil {
		return err
	}
	if kind == typeNotification {
		return parseNotification(body)
	}
	return nil
}

func familyOf(addr netip.Addr) uint16 {
	if addr.Is4() {
		return afiIPv4
	}
	return afiIPv6
}

func (c *connection) send(kind byte, body []byte) error {
	_, err := c.Write(appendMessage(nil, kind, body))
	return err
}

// serve sends updates and keepalives until the session fails, is handed over, or ctx ends. It closes the connection.
func (c *connection) serve(ctx context.Context) error {
	received := make(chan error, 1)
	refresh := make(chan struct{}, 1)
	go func() {
		defer close(received)
		received <- c.contain(func() error { return c.receive(refresh) })
	}()
	defer func() {
		_ = c.Close()
		<-received
	}()
	if inherited := !c.since.IsZero(); inherited && c.holdTime > 0 { // each handover restarts the ticker
		_ = c.SetWriteDeadline(time.Now().Add(c.holdTime))
		if err := c.send(typeKeepalive, nil); err != nil {
			return err
		}
	}
	c.established()
	var keepalive <-chan time.Time
	if c.holdTime > 0 {
		ticker := time.NewTicker(c.holdTime / 3)
		defer ticker.Stop()
		keepalive = ticker.C
	}
	for {
		_ = c.SetWriteDeadline(time.Now().Add(max(c.holdTime, openTimeout)))
		if err := c.update(); err != nil {
			return err
		}
		select {
		case <-c.changed:
		case <-refresh:
			clear(c.sent)
		case <-keepalive:
			if err := c.send(typeKeepalive, nil); err != nil {
				return err
			}
		case err := <-received:
			return err
		case f := <-c.bfd.failed:
			// Routers drop BFD together with BGP, so this failure belongs to the previous connection.
			if f.lastUp.Before(c.since) {
				continue
			}
			_ = c.send(typeNotification, []byte{ceaseCode, bfdSubcode})
			return fmt.Errorf("BFD: %w", f.err)
		case <-c.speaker.handover:
			return c.handOver(received)
		case <-ctx.Done():
			c.bfd.end(false) // first, or the router would see a failure
			// No NOTIFICATION: routers withdraw the routes anyway, and BIRD would refuse the next session for a minute.
			return ctx.Err()
		}
	}
}

func (c *connection) established() {
	if c.since.IsZero() {
		c.since = time.Now()
	}
	c.speaker.mu.Lock()
	c.state.Up, c.state.Since, c.state.Error, c.state.Routes = true, c.since, "", len(c.sent)
	c.speaker.mu.Unlock()
	c.bfd.sources.accepted.Store(new(c.local))
	c.log.Info("BGP: session with the peer", "local", c.local.String(), "hold_time", c.holdTime.String())
}

// update sends the routes that have changed since the last call.
func (c *connection) update() error {
	c.speaker.mu.Lock()
	routes := c.speaker.routes // replaced, never changed
	c.speaker.mu.Unlock()
	if routes == nil {
		return nil // an inherited session keeps its routes until the first Announce
	}
	for addr := range c.sent {
		if _, ok := routes[addr]; !ok {
			if err := c.send(typeUpdate, withdraw(addr)); err != nil {
				return err
			}
			delete(c.sent, addr)
		}
	}
	for addr, pref := range routes {
		if before, ok := c.sent[addr]; (ok && before == pref && !c.outdated) || addr.Is4() != c.local.Is4() {
			continue
		}
		if err := c.send(typeUpdate, c.path.announce(addr, pref)); err != nil {
			return err
		}
		c.sent[addr] = pref
	}
	c.outdated = false
	c.speaker.mu.Lock()
	c.state.Routes = len(c.sent)
	c.speaker.mu.Unlock()
	return nil
}

// receive reads until the session ends. It ignores the peer's routes.
func (c *connection) receive(refresh chan<- struct{}) error {
	for {
		deadline := time.Time{}
		if c.holdTime > 0 {
			deadline = time.Now().Add(c.holdTime)
		}
		_ = c.SetReadDeadline(deadline)
		if c.handingOver.Load() {
			return os.ErrDeadlineExceeded
		}
		kind, body, err := c.reader.next()
		switch {
		case errors.Is(err, errMessage):
			return err
		case errors.Is(err, os.ErrDeadlineExceeded) && !c.handingOver.Load():
			return fmt.Errorf("the peer has said nothing for %v", c.holdTime)
		case err != nil:
			return err
		case kind == typeNotification:
			return parseNotification(body)
		case kind == typeRefresh:
			select {
			case refresh <- struct{}{}:
			default:
			}
		}
	}
}
