package l4

import (
	"errors"
	"net/netip"
	"syscall"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/upstream"
)

// sharedForwarder forwards each datagram independently. It executes the actions of a flow.SharedForwarder.
type sharedForwarder struct {
	listener *udpListener
	shared   *flow.SharedForwarder
	actions  []flow.Action // reused for the next call
}

func newSharedForwarder(d *udpListener, set *udpSettings) *sharedForwarder {
	s := &sharedForwarder{listener: d}
	s.shared = flow.NewSharedForwarder(s.options(set), time.Now())
	return s
}

func (s *sharedForwarder) options(set *udpSettings) flow.SharedOptions {
	d := s.listener
	o := flow.SharedOptions{
		Options: d.flowOptions(set), Protocol: set.route.Shared.Protocol, QueryTimeout: set.route.Shared.QueryTimeout,
		Resend: s.resend, Reply: d.reply, Ports: max(portsPerBackend/len(d.worker.server.workers), minPortsPerLoop),
	}
	o.Sockets = nil // queries have no sockets of their own
	o.Charge = func(n int) bool {
		budget := d.worker.loop.Memory()
		if n > 0 && budget.Level() != memory.Normal {
			return false
		}
		budget.Charge(n)
		return true
	}
	return o
}

func (s *sharedForwarder) forward(key flow.Key, p []byte, now time.Time) {
	s.send(s.shared.FromClient(key, p, now, s.actions), key, p, now)
}

// send executes the actions for a datagram of a client.
func (s *sharedForwarder) send(actions []flow.Action, key flow.Key, p []byte, now time.Time) {
	for i := range actions {
		if a := &actions[i]; a.Kind == flow.ToBackend {
			s.toBackend(a.Peer, key, p, now)
		} else {
			s.execute(a)
		}
	}
	s.recycleActions(actions)
}

// resend is like send for the retry after an error response, which may need an earlier timer.
func (s *sharedForwarder) resend(actions []flow.Action, key flow.Key, p []byte, now time.Time) {
	s.send(append(s.actions, actions...), key, p, now)
	s.listener.arm(now)
}

// unopened stands for a socket that the next datagram opens. It stays while there is no route to the backend.
type unopened struct{}

// execute executes Open or Close.
func (s *sharedForwarder) execute(a *flow.Action) {
	switch a.Kind {
	case flow.Open:
		a.Peer.Socket = unopened{}
	case flow.Close:
		if w, ok := a.Peer.Socket.(*sharedSocket); ok {
			a.Peer.Socket = nil
			w.closePorts()
		}
	}
}

// recycleActions keeps the slice for the next call.
func (s *sharedForwarder) recycleActions(actions []flow.Action) {
	clear(actions)
	s.actions = actions[:0]
}

func (s *sharedForwarder) open(p *flow.BackendSocket, now time.Time) {
	w := &sharedSocket{forwarder: s, backend: p}
	switch err := w.open(); {
	case err == nil:
		p.Socket = w
	case isUnreachable(err):
		s.shared.NoRoute(p, now)
	default:
		p.Socket = nil
		s.shared.NoSocket(p, now)
	}
}

func (s *sharedForwarder) toBackend(p *flow.BackendSocket, key flow.Key, msg []byte, now time.Time) {
	if w, ok := p.Socket.(*sharedSocket); ok && w.watch.due(now) &&
		w.hasStaleSource(s.listener.worker, p.Backend.Addr(), p.Pool().Source(p.Backend), now) {
		p.Socket = unopened{}
		w.closePorts()
	}
	if _, ok := p.Socket.(unopened); ok {
		s.open(p, now)
	}
	w, ok := p.Socket.(*sharedSocket)
	if !ok {
		s.listener.counters.Dropped(flow.WithoutSocket)
		return
	}
	w.socketOf(p.Port()).send(s.listener.worker, p.Pool(), key, msg)
}

func (s *sharedForwarder) applySettings(set *udpSettings, _ bool) {
	s.shared.SetOptions(s.options(set))
}
func (s *sharedForwarder) nextExpiry() (time.Time, bool) { return s.shared.Next() }
func (s *sharedForwarder) stop()                         { s.shared.Stop() }

// maxRetriesAtOnce is how many queries are retried before the loop serves other events.
const maxRetriesAtOnce = 32

func (s *sharedForwarder) expire(now time.Time) {
	s.listener.payloadKey = 0 // it belongs to another datagram
	for range maxRetriesAtOnce {
		actions, client, msg := s.shared.Retry(now, s.actions)
		s.send(actions, client, msg, now)
		if msg == nil {
			break
		}
	}
	s.close(s.shared.Expire(now, s.actions))
}

func (s *sharedForwarder) endAll(why flow.EndReason, now time.Time) (more bool) {
	s.close(s.shared.EndAll(why, now, s.actions))
	return false
}

func (s *sharedForwarder) endBackends(all map[*upstream.Backend]bool, now time.Time) (more bool) {
	s.close(s.shared.EndBackends(all, flow.Lost, now, s.actions))
	return false
}

// close executes actions that only close sockets.
func (s *sharedForwarder) close(actions []flow.Action) {
	for i := range actions {
		s.execute(&actions[i])
	}
	s.recycleActions(actions)
}

// sharedSocket is the socket to a backend that all clients of the loop share.
type sharedSocket struct {
	udpUpstreamSocket
	forwarder *sharedForwarder
	backend   *flow.BackendSocket
	port      int             // see flow.BackendSocket.Port
	extra     []*sharedSocket // in port 0: the sockets of the following ports
}

func (w *sharedSocket) open() error {
	b := w.backend.Backend
	err := w.dial(w.forwarder.listener.worker, b.Addr(), eventloop.Origin{Own: w.backend.Pool().Source(b)}, false, w, w)
	if err == nil {
		w.GrowBuffers()
	}
	return err
}

// Received forwards the backend's responses to the clients that sent the queries.
func (w *sharedSocket) Received(_ *eventloop.UDPConn, batch []eventloop.Datagram) {
	s, now := w.forwarder, time.Now()
	s.listener.payloadKey = 0 // it belongs to another datagram
	if first, ok := w.backend.Socket.(*sharedSocket); ok && first.local.Addr() == w.local.Addr() {
		first.watch = sourceWatch{}
	}
	for i := range batch {
		if batch[i].Truncated {
			s.listener.counters.Dropped(flow.Truncated)
			continue
		}
		switch to, why := s.shared.FromPort(w.backend, w.port, batch[i].Bytes, now); why {
		case flow.NotDropped:
			s.listener.reply(to, s.listener.withoutRecursion(to, nil, w.backend.Pool(), w.backend.Backend, batch[i].Bytes, now))
		case flow.Withheld:
			s.listener.arm(now)
		}
	}
}

// Lost is called when the backend has refused datagrams, or when some could not be sent.
func (w *sharedSocket) Lost(_ *eventloop.UDPConn, _ netip.AddrPort, n int, err error) {
	w.forwarder.listener.counters.DroppedMany(flow.Unsent, uint64(n))
	if !isBackendError(n, err) {
		return
	}
	now := time.Now()
	if errors.Is(err, syscall.ECONNREFUSED) {
		w.forwarder.shared.Unreachable(w.backend, now)
	} else {
		w.forwarder.shared.NoRoute(w.backend, now)
	}
	w.forwarder.listener.arm(now)
}
