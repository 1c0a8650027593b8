package eventloop

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxHandshakeBytes = 64 << 10  // bytes that a peer may send ahead during a handshake
	maxKeyUpdateBytes = 32 << 10  // unread replies to its KeyUpdate messages that a peer may cause
	sealKept          = 256 << 10 // a larger buffer for TLS records is left to the garbage collector
)

// ErrHandshakes is returned by StartTLS when the HandshakeLimiter's limit is reached.
var ErrHandshakes = errors.New("too many TLS handshakes at once")

// ErrHandshaking is returned by Write during a TLS handshake.
var ErrHandshaking = errors.New("TLS handshake in progress")

var errKeyUpdateFlood = errors.New("TLS peer requests key updates and does not read the replies")

// HandshakeLimiter limits TLS handshakes: how many are in progress, and how many of these use a CPU at the same time, so
// that a flood of them cannot starve the loops. All loops share it. Safe from any goroutine.
type HandshakeLimiter struct {
	slots   chan struct{}
	pending atomic.Int64
	limit   int64
}

// defaultPending is how many handshakes may be in progress for each that may compute. It is about the number of connections
// that a loop can hold: with a lower limit, clients that stall their handshakes could lock out all others.
const defaultPending = 4096

// NewHandshakeLimiter lets `computing` handshakes use a CPU at the same time, at least one.
func NewHandshakeLimiter(computing int) *HandshakeLimiter {
	computing = max(computing, 1)
	return &HandshakeLimiter{slots: make(chan struct{}, computing), limit: int64(computing) * defaultPending}
}

func (g *HandshakeLimiter) admit() bool {
	if g.pending.Add(1) > g.limit {
		g.pending.Add(-1)
		return false
	}
	return true
}

func (g *HandshakeLimiter) acquire() { g.slots <- struct{}{} }
func (g *HandshakeLimiter) release() { <-g.slots }

// Pending returns how many handshakes are in progress.
func (g *HandshakeLimiter) Pending() int64 { return g.pending.Load() }

// HandshakeHandler is called when a TLS handshake has ended.
type HandshakeHandler interface {
	// HandshakeDone is called on the loop. With a nil err, Read and Write carry plaintext from now on. Otherwise the peer
	// was sent an alert if TLS defines one, and the handler has to close s.
	HandshakeDone(s *Conn, err error)
}

// tlsState runs crypto/tls without blocking the loop. The handshake, which blocks, runs on its own goroutine or as a
// coroutine, and exchanges bytes with the loop through inbox and outbox. Afterwards the loop uses the tls.Conn itself: where
// a read would block, it returns a timeout, which crypto/tls documents as recoverable; writes are never short.
type tlsState struct {
	s      *Conn // used by the loop only: the object may be reused before the handshake's goroutine has ended
	loop   *Loop
	local  net.Addr // address to which the client has connected
	remote net.Addr
	conn   *tls.Conn
	inline *coroutine // nil unless the handshake runs on the loop
	more   bool       // a read may return bytes, from the descriptor or from inside conn

	handshaking    bool // bytes go through inbox and outbox; used by the loop only
	tcpEOF         bool // the peer closed the TCP connection; crypto/tls reads that far only if there was no close_notify
	sealing        bool // records are collected in the loop's buffer for one write
	keyUpdateBytes int  // bytes that crypto/tls has sent on its own since the socket last accepted everything

	mu        sync.Mutex // guards the fields below during the handshake
	inbox     []byte
	outbox    []byte
	err       error         // reason why no more bytes will arrive
	arrival   chan struct{} // capacity 1; wakes the handshake's goroutine after a change of inbox or err
	posted    bool          // a task that flushes outbox is queued on the loop
	inboxFull bool          // the loop has stopped reading because inbox is full; refill continues
	loopOwned atomic.Bool   // the handshake is over and the loop uses conn
}

// StartTLS starts a TLS handshake, beginning with the bytes that were peeked. conn makes the tls.Conn, of a server or a
// client, over the given connection. Until h is called, reads return ErrAgain and writes ErrHandshaking. There is no
// timeout: the caller sets a timer and calls Close.
func (s *Conn) StartTLS(conn func(net.Conn) *tls.Conn, h HandshakeHandler) error {
	t, err := s.beginTLS(conn)
	if err == nil {
		t.onReadable()
		go t.handshake(h, t.runHandshake)
	}
	return err
}

func (s *Conn) beginTLS(conn func(net.Conn) *tls.Conn) (*tlsState, error) {
	t := &tlsState{
		s:           s,
		loop:        s.loop,
		local:       net.TCPAddrFromAddrPort(s.Local()),
		remote:      net.TCPAddrFromAddrPort(s.Remote()),
		handshaking: true,
		arrival:     make(chan struct{}, 1),
	}
	t.conn = conn(t)
	if !s.loop.limiter.admit() {
		return nil, ErrHandshakes
	}
	t.inbox = append(t.inbox, s.in...)
	s.releaseIn()
	s.tls = t
	s.loop.Memory().Charge(t.cost())
	return t, nil
}

// handshake waits for its turn and calls run. It has its own goroutine, and uses the connection only in tasks posted to
// the loop.
func (t *tlsState) handshake(h HandshakeHandler, run func() error) {
	t.loop.limiter.acquire()
	err := run()
	t.loop.limiter.release()
	_ = t.loop.Post(func() { t.report(err, h) }) // fails only if the loop has ended, and the connection with it
}

// report ends the handshake and calls h, unless the connection was closed meanwhile.
func (t *tlsState) report(err error, h HandshakeHandler) {
	if t.s.tls == t {
		t.finishHandshake(err)
		h.HandshakeDone(t.s, err)
	}
}

// runHandshake runs the handshake. A panic, for example in a callback of the tls.Config, fails this handshake only.
func (t *tlsState) runHandshake() (err error) {
	defer func() {
		t.loop.limiter.pending.Add(-1)
		if cause := recover(); cause != nil {
			t.loop.panicked(cause)
			err = ErrPanicked
		}
	}()
	return t.conn.HandshakeContext(context.Background())
}

// finishHandshake passes the tls.Conn from the handshake's goroutine to the loop.
func (t *tlsState) finishHandshake(err error) {
	t.flushOutbox()
	t.loop.Memory().Charge(tlsCost - handshakeCost)
	t.handshaking = false
	t.loopOwned.Store(true)
	t.more = err == nil
}

// onReadable is called when the descriptor may have something to read.
func (t *tlsState) onReadable() {
	t.more = true
	if !t.handshaking {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for t.err == nil && len(t.inbox) < maxHandshakeBytes {
		n, err := t.s.receiveRaw(t.s.loop.buf[:maxHandshakeBytes-len(t.inbox)])
		t.inbox = append(t.inbox, t.s.loop.buf[:n]...)
		if err == ErrAgain {
			break
		}
		t.err = err
	}
	t.inboxFull = len(t.inbox) >= maxHandshakeBytes
	t.signal()
}

// refill continues reading after the handshake has emptied a full inbox, because there is no further event for the
// descriptor.
func (t *tlsState) refill() {
	if t.s.tls == t && t.handshaking {
		t.onReadable()
	}
}

func (t *tlsState) signal() {
	if t.inline != nil {
		t.loop.handshakes.add(t)
		return
	}
	select {
	case t.arrival <- struct{}{}:
	default:
	}
}

// read decrypts as many available records as fit into p.
func (t *tlsState) read(p []byte) (int, error) {
	if t.handshaking {
		return 0, ErrAgain // conn.Read would block until the handshake is over
	}
	n := 0
	for n < len(p) {
		m, err := t.conn.Read(p[n:])
		n += m
		if err == nil {
			continue
		}
		t.more = false
		if n > 0 {
			t.more = !errors.Is(err, errWouldBlock) // other errors repeat: the next read returns them
			return n, nil
		}
		if errors.Is(err, errWouldBlock) {
			return 0, t.s.noData()
		}
		t.s.eof = isEOF(err)
		if err == io.EOF && t.tcpEOF {
			err = io.ErrUnexpectedEOF // crypto/tls returns io.EOF if the connection is closed between two records
		}
		return 0, err
	}
	return n, nil
}

// write encrypts p and sends its records with one write.
func (t *tlsState) write(p []byte) error {
	if t.handshaking {
		return ErrHandshaking
	}
	l := t.loop
	l.seal, t.sealing = l.seal[:0], true
	_, err := t.conn.Write(p)
	t.sealing = false
	if err != nil {
		t.s.fail(err)
		return err
	}
	err = t.s.send(l.seal)
	if cap(l.seal) > sealKept {
		l.seal = nil
	}
	return err
}

func (t *tlsState) closeWrite() {
	if !t.handshaking {
		_ = t.conn.CloseWrite() // sends close_notify through Write below; errors are kept by the connection
	}
}

// close ends a handshake in progress. After a handshake it replies to the peer's close_notify, for which the peer may be
// waiting (RFC 8446, section 6.1).
func (t *tlsState) close() {
	if !t.handshaking {
		if s := t.s; s.eof && !t.tcpEOF && !s.writeClosed && !s.reset {
			t.closeWrite()
			s.releaseOut() // drop what the socket has not accepted
		}
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.err = net.ErrClosed
	t.inbox = nil
	t.signal()
}

// State returns the result of the handshake. ok is false for plaintext and until the handshake is over.
func (s *Conn) State() (state tls.ConnectionState, ok bool) {
	if s.tls == nil || s.tls.handshaking {
		return state, false
	}
	return s.tls.conn.ConnectionState(), true
}

// wouldBlock is a timeout for crypto/tls, which then keeps a partial record and continues with the next read.
type wouldBlock struct{}

func (wouldBlock) Error() string   { return "no bytes to read yet" }
func (wouldBlock) Timeout() bool   { return true }
func (wouldBlock) Temporary() bool { return true }

var errWouldBlock net.Error = wouldBlock{}

// Read is called by crypto/tls. It returns bytes of the inbox, after the handshake also of the descriptor.
func (t *tlsState) Read(p []byte) (int, error) {
	if !t.loopOwned.Load() {
		return t.readInbox(p)
	}
	if len(t.inbox) > 0 {
		return t.readBuffered(p), nil
	}
	if t.keyUpdateBytes > maxKeyUpdateBytes {
		return 0, errKeyUpdateFlood
	}
	if t.err != nil {
		t.tcpEOF = t.err == io.EOF
		return 0, t.err
	}
	n, err := t.s.receiveRaw(p)
	if err == ErrAgain {
		return 0, errWouldBlock
	}
	t.tcpEOF = err == io.EOF
	return n, err
}

// readBuffered moves bytes from the inbox to p. An empty inbox is freed, because the connection outlives the handshake by
// far.
func (t *tlsState) readBuffered(p []byte) int {
	n := copy(p, t.inbox)
	if t.inbox = t.inbox[n:]; len(t.inbox) == 0 {
		t.inbox = nil
	}
	return n
}

// readInbox waits for bytes from the loop. Meanwhile another handshake may use the CPU slot.
func (t *tlsState) readInbox(p []byte) (int, error) {
	for {
		t.mu.Lock()
		n, err, full := t.readBuffered(p), t.err, t.inboxFull
		t.inboxFull = full && n > 0
		t.mu.Unlock()
		if n > 0 {
			return n, nil
		}
		if err != nil {
			return 0, err
		}
		if full {
			_ = t.loop.Post(t.refill) // fails only if the loop has ended
		}
		if t.inline != nil {
			t.inline.suspend(false)
			continue
		}
		t.loop.limiter.release()
		<-t.arrival
		t.loop.limiter.acquire()
	}
}

// Write is called by crypto/tls. It is never short; errors are kept by the connection.
func (t *tlsState) Write(p []byte) (int, error) {
	switch {
	case !t.loopOwned.Load():
		t.writeOutbox(p)
	case t.sealing:
		t.loop.seal = append(t.loop.seal, p...)
	default:
		t.keyUpdateBytes += len(p)
		_ = t.s.send(p)
		if t.s.Buffered() == 0 {
			t.keyUpdateBytes = 0
		}
	}
	return len(p), nil
}

// writeOutbox queues handshake messages for the loop to send.
func (t *tlsState) writeOutbox(p []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.outbox = append(t.outbox, p...)
	if t.posted || t.inline != nil {
		return
	}
	t.posted = true
	_ = t.loop.Post(t.flushOutbox) // fails only if the loop has ended
}

func (t *tlsState) flushOutbox() {
	t.mu.Lock()
	out := t.outbox
	t.outbox, t.posted = nil, false
	t.mu.Unlock()
	if len(out) > 0 && t.s.tls == t && t.s.open {
		_ = t.s.send(out) // an error is kept by the connection and ends the handshake
	}
}

// The remaining methods of net.Conn. Deadlines are timers of the loop.

func (t *tlsState) Close() error                     { return nil }
func (t *tlsState) LocalAddr() net.Addr              { return t.local }
func (t *tlsState) RemoteAddr() net.Addr             { return t.remote }
func (t *tlsState) SetDeadline(time.Time) error      { return nil }
func (t *tlsState) SetReadDeadline(time.Time) error  { return nil }
func (t *tlsState) SetWriteDeadline(time.Time) error { return nil }

var _ io.ReadWriter = (*tlsState)(nil)
