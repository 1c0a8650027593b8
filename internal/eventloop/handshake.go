package eventloop

import (
	"crypto/tls"
	"iter"
	"net"
	"time"
)

// handshakeShare is how long a loop computes handshakes before it serves its other connections again.
const handshakeShare = 500 * time.Microsecond

// handshakeQueue runs TLS handshakes as coroutines of a loop, which saves waking another thread for each message.
type handshakeQueue struct {
	enabled bool
	ready   []*tlsState // in order of arrival
}

// coroutine is a handshake that runs on the loop. The loop and the handshake never use it at the same time.
type coroutine struct {
	resume  func() (leave, suspended bool)
	suspend func(leave bool) bool
	handler HandshakeHandler
	err     error
	queued  bool
}

// InlineHandshakes lets AcceptTLS compute handshakes on the loop. Call it before Run. A callback of a tls.Config must
// then call the method LeaveLoop of ClientHelloInfo.Conn before it blocks or selects a key that signs slowly.
func (l *Loop) InlineHandshakes() { l.handshakes.enabled = true }

// AcceptTLS is StartTLS for the server side.
func (s *Conn) AcceptTLS(config *tls.Config, h HandshakeHandler) error {
	server := func(c net.Conn) *tls.Conn { return tls.Server(c, config) }
	if !s.loop.handshakes.enabled || config.ClientAuth != tls.NoClientCert { // a client decides what its chain costs to verify
		return s.StartTLS(server, h)
	}
	t, err := s.beginTLS(server)
	if err != nil {
		return err
	}
	co := &coroutine{handler: h}
	co.resume, _ = iter.Pull(func(suspend func(bool) bool) { // ends at the latest when the connection is closed
		co.suspend = suspend
		co.err = t.runHandshake()
	})
	t.inline = co
	t.onReadable()
	return nil
}

// LeaveLoop continues the calling handshake on a goroutine of its own, if it runs on the loop.
func (t *tlsState) LeaveLoop() {
	if t.inline != nil {
		t.inline.suspend(true)
	}
}

func (q *handshakeQueue) add(t *tlsState) {
	if !t.inline.queued {
		t.inline.queued, q.ready = true, append(q.ready, t)
	}
}

// runHandshakes continues the handshakes that have input, for about handshakeShare.
func (l *Loop) runHandshakes() {
	q := &l.handshakes
	for began := time.Now(); len(q.ready) > 0; {
		t := q.ready[0]
		q.ready[0], q.ready = nil, q.ready[1:]
		l.flushWrites() // they must not wait for the computation
		l.runTask(t.step)
		if time.Since(began) >= handshakeShare && !l.tasks.closing {
			return
		}
	}
}

// step runs the coroutine until it needs more bytes, leaves the loop, or ends.
func (t *tlsState) step() {
	co := t.inline
	co.queued = false
	leave, suspended := co.resume()
	t.flushOutbox()
	switch {
	case !suspended:
		t.inline = nil
		t.report(co.err, co.handler)
	case leave:
		t.inline = nil
		go t.handshake(co.handler, func() error {
			co.resume()
			return co.err
		})
	}
}
