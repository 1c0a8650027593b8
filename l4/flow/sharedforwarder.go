package flow

import (
	"encoding/binary"
	"hash/maphash"
	"math/bits"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/dnswire"
	"github.com/weirlb/weir/upstream"
)

// Protocol is the kind of datagrams that share sockets.
type Protocol uint8

// The protocols.
const (
	OneWay Protocol = iota // without responses: syslog, statsd, NetFlow. Datagrams from backends are dropped
	DNS                    // DNS queries and responses, matched by identifier
	Auto                   // datagrams that are certainly DNS queries are treated as DNS, all others as OneWay
)

// SharedOptions are the options of a SharedForwarder.
type SharedOptions struct {
	Options  // a pending DNS query counts as a flow
	Protocol Protocol

	// For DNS only.
	QueryTimeout time.Duration // how long to wait for a response; 0 = 10 s
	MaxQueries   int           // pending for each backend, up to 65,536, rounded up to a power of two; 0 = 16,384
	Draw         func() uint32 // random numbers for identifiers; nil = the runtime's ChaCha8

	// Charge enables retries, for which the caller must call Retry before each Expire. It asks for n bytes for copies of
	// queries, or returns them if n is negative.
	Charge func(n int) (granted bool)

	// Resend and Reply, together with Charge, enable retries after error responses. Resend executes actions like those
	// of Retry. Reply sends a response that was Withheld to its client, and must not call the forwarder.
	Resend func(actions []Action, client Key, msg []byte, now time.Time)
	Reply  func(client Key, msg []byte)

	// Ports is the number of source ports for each backend, up to 256; 0 = 1. Servers assign queries to their threads by
	// source port. With several, the caller must use BackendSocket.Port and FromPort.
	Ports int
}

const (
	defaultQueryTimeout = 10 * time.Second
	defaultMaxQueries   = 1 << 14
	maxQueries          = 1 << 16
)

func (o SharedOptions) withDefaults(old SharedOptions) SharedOptions {
	o.Options = o.Options.withDefaults(old.Options)
	if o.QueryTimeout <= 0 {
		o.QueryTimeout = defaultQueryTimeout
	}
	if o.MaxQueries <= 0 {
		o.MaxQueries = defaultMaxQueries
	}
	o.MaxQueries = 1 << bits.Len(uint(min(o.MaxQueries, maxQueries)-1))
	o.Ports = min(max(o.Ports, 1), 1<<8)
	if o.Draw == nil {
		o.Draw = rand.Uint32
	}
	return o
}

// SharedForwarder forwards the datagrams of one entrypoint on one loop, each independently of the others.
//
// DNS identifiers are replaced on the way to the backend and restored on the way to the client. Signatures stay valid:
// TSIG covers the original identifier, which it contains (RFC 8945, section 4.2). A response must come from the backend
// that got the query, and have its identifier and question. The source ports stay open, so
// an attacker who can forge the backend's address may have to guess only 16 bits: the network to the backends should
// be private.
type SharedForwarder struct {
	options  SharedOptions
	sockets  map[*upstream.Backend]*BackendSocket
	order    []*BackendSocket // the same sockets in a fixed order
	seed     maphash.Seed
	epoch    time.Time
	latest   time.Duration // latest time seen, since epoch; never goes back
	waiting  int
	saved    savedQueries
	skipped  []*upstream.Backend // memory for pickRetry
	actions  [2]Action           // memory for Resend
	stopping bool
}

// NewSharedForwarder returns a SharedForwarder whose clock starts at now.
func NewSharedForwarder(o SharedOptions, now time.Time) *SharedForwarder {
	return &SharedForwarder{
		options: o.withDefaults(SharedOptions{}),
		sockets: make(map[*upstream.Backend]*BackendSocket),
		seed:    maphash.MakeSeed(),
		epoch:   now,
		saved:   savedQueries{charge: o.Charge},
	}
}

// SetOptions replaces the options except Flows, Counters, Protocol and Charge. Timeouts apply immediately, MaxQueries
// to sockets that are opened from now on.
func (s *SharedForwarder) SetOptions(o SharedOptions) {
	o.Protocol = s.options.Protocol
	o.Charge = s.options.Charge
	s.options = o.withDefaults(s.options)
}

// Stop drops all new datagrams. Pending queries still get their responses.
func (s *SharedForwarder) Stop() { s.stopping = true }

// Len returns the number of pending queries.
func (s *SharedForwarder) Len() int { return s.waiting }

// Counters returns the counters in use.
func (s *SharedForwarder) Counters() *Counters { return s.options.Counters }

func (s *SharedForwarder) tick(now time.Time) time.Duration {
	s.latest = max(s.latest, now.Sub(s.epoch))
	return s.latest
}

// FromClient appends the actions for a datagram from a client to dst. It replaces the DNS identifier in msg.
func (s *SharedForwarder) FromClient(key Key, msg []byte, now time.Time, dst []Action) []Action {
	s.tick(now)
	why, service := Stopping, (*Counters)(nil)
	switch {
	case s.stopping:
	case s.options.Own != nil && s.options.Own(key.Client):
		why = Looped
	case s.treatAsQuery(msg):
		dst, service, why = s.forwardQuery(key, msg, now, dst)
	default:
		dst, service, why = s.forwardOneWay(key, len(msg), now, dst)
	}
	if why != NotDropped {
		s.options.Counters.Dropped(why)
		service.Dropped(why)
		s.options.reportDrop(why, key, nil, now)
		return append(dst, Action{Kind: Drop, Cause: why})
	}
	s.options.Counters.in(len(msg))
	service.in(len(msg))
	return dst
}

// treatAsQuery reports whether msg is handled as a DNS query.
func (s *SharedForwarder) treatAsQuery(msg []byte) bool {
	return s.options.Protocol == DNS || (s.options.Protocol == Auto && isQuery(msg))
}

// forwardOneWay forwards a datagram without response. It releases its slot and its admission immediately.
func (s *SharedForwarder) forwardOneWay(key Key, size int, now time.Time, dst []Action) ([]Action, *Counters, DropReason) {
	if gate := s.options.Gate; gate != nil {
		if why := gate.Enter(key.Client.Addr(), now); why != NotDropped {
			return dst, nil, why
		}
		gate.Leave(key.Client.Addr())
	}
	c, err := s.options.Pick(key, nil, now)
	if err != nil {
		return dst, nil, dropReasonOf(err)
	}
	c.Pool.Release(c.Backend)
	if c.Backend.PortClosed() {
		c = s.leavePool(key, c, now)
	}
	p, dst := s.socketFor(c, dst)
	p.pending.add(p.Backend, size, 0)
	return append(dst, Action{Kind: ToBackend, Peer: p}), c.Counters, NotDropped
}

// leavePool returns a backend of another pool in place of one that has recently refused a datagram, or else c. A pool
// does not eject its last backend, even if the service has a fallback.
func (s *SharedForwarder) leavePool(key Key, c Assignment, now time.Time) Assignment {
	o, results := c.Pool.Options().Passive, c.Pool.ConnResults(c.Backend)
	if o.MaxFailedAttempts <= 0 || now.Sub(results.Failed) >= o.EjectionTime || c.Pool.Stats().Usable > 1 {
		return c
	}
	other, err := s.options.Pick(key, c.Pool.Backends(), now)
	if err != nil {
		return c
	}
	other.Pool.Release(other.Backend)
	return other
}

// forwardQuery forwards a DNS query. A message that is marked as a response is dropped, because forwarding it could
// start a loop between servers.
func (s *SharedForwarder) forwardQuery(key Key, msg []byte, now time.Time, dst []Action) ([]Action, *Counters, DropReason) {
	if !key.answerable() {
		return dst, nil, Unanswerable
	}
	m, sound := dnswire.Parse(msg, s.seed)
	if !sound || m.Response {
		return dst, nil, Malformed
	}
	if why := s.options.admit(key.Client.Addr(), s.options.Gate, now); why != NotDropped {
		return dst, nil, why
	}
	c, err := s.options.Pick(key, nil, now)
	if err != nil {
		s.options.release(key.Client.Addr(), s.options.Gate)
		return dst, nil, dropReasonOf(err)
	}
	p, dst := s.socketFor(c, dst)
	p.choosePort(s.options.Ports, s.latest)
	id, added := p.queries.add(query{
		key: key, pool: c.Pool, counters: c.Counters, admission: s.options.Gate, sent: s.latest, question: m.Question, original: m.ID,
		port: p.port,
	})
	if !added {
		s.options.release(key.Client.Addr(), s.options.Gate)
		c.Pool.Release(c.Backend)
		return dst, c.Counters, QueryLimit
	}
	p.queries.find(id).saved = s.saved.save(msg)
	s.waiting++
	s.options.Counters.open()
	c.Counters.open()
	p.pending.add(p.Backend, len(msg), 0)
	binary.BigEndian.PutUint16(msg, id)
	return append(dst, Action{Kind: ToBackend, Peer: p}), c.Counters, NotDropped
}

// socketFor returns the socket to the assigned backend, with an action that opens it if it is new.
func (s *SharedForwarder) socketFor(c Assignment, dst []Action) (*BackendSocket, []Action) {
	p := s.sockets[c.Backend]
	if p == nil {
		p = &BackendSocket{Backend: c.Backend}
		if s.options.Protocol == OneWay {
			p.queries = queries{head: none, tail: none, unretried: none}
		} else {
			p.queries = newQueries(s.options.MaxQueries, s.options.Draw)
		}
		s.sockets[c.Backend] = p
		s.order = append(s.order, p)
		dst = append(dst, Action{Kind: Open, Peer: p})
	}
	p.pool, p.used = c.Pool, s.latest
	p.service, p.chooser = c.Counters, c.service
	p.responseTimeout = c.ResponseTimeout
	return p, dst
}

// FromBackend handles a datagram from a backend. If why is NotDropped, the caller must send msg, in which the client's
// identifier is restored, to to.Client from to.Local.
func (s *SharedForwarder) FromBackend(p *BackendSocket, msg []byte, now time.Time) (to Key, why DropReason) {
	return s.FromPort(p, 0, msg, now)
}

// FromPort is like FromBackend for one of several source ports. Port 0 accepts the responses for all ports, so that the
// caller can use it in place of a port that it cannot open.
func (s *SharedForwarder) FromPort(p *BackendSocket, port int, msg []byte, now time.Time) (to Key, why DropReason) {
	at := s.tick(now)
	m, sound := dnswire.Parse(msg, s.seed)
	if !sound || !m.Response || s.options.Protocol == OneWay || s.sockets[p.Backend] != p {
		s.options.Counters.Dropped(Unsolicited)
		return Key{}, Unsolicited
	}
	// Even a response that another backend has overtaken shows that this one works.
	p.refused, p.timedOut = false, false
	failed := isServerError(msg)
	if failed {
		p.pool.Responded(p.Backend, now)
	} else {
		p.recordAnswer(now)
	}
	e := p.queries.find(m.ID)
	if e == nil || e.failed || (!m.Answers(e.question) && !isBareEDNSError(msg)) || (port != 0 && port != int(e.port)) {
		s.options.Counters.Dropped(Unsolicited)
		return Key{}, Unsolicited
	}
	p.used = at
	p.pending.add(p.Backend, 0, len(msg))
	p.Backend.AddFirstByte(at - e.sent)
	binary.BigEndian.PutUint16(msg, e.original)
	if failed && s.withhold(p, e, msg, now) {
		return Key{}, Withheld
	}
	s.reportErrorResponse(p, e, msg)
	s.options.Counters.out(len(msg))
	e.counters.out(len(msg))
	if e.sibling != nil {
		s.judgeAttempts(p, e, msg, now)
	}
	s.end(p, e, Done)
	return e.key, NotDropped
}

// end removes a pending query and releases what it holds.
func (s *SharedForwarder) end(p *BackendSocket, e *query, why EndReason) {
	s.saved.release(e.saved)
	for e.sibling != nil {
		s.endAttempt(e.nextAttempt())
	}
	s.endAttempt(p, e)
	s.waiting--
	s.options.release(e.key.Client.Addr(), e.admission)
	s.options.Counters.end(why)
	e.counters.end(why)
}

// Unreachable reports that the backend refuses datagrams. It counts against the backend. The error
// does not say which datagram was lost, so all queries stay pending, and are due for Retry.
func (s *SharedForwarder) Unreachable(p *BackendSocket, now time.Time) {
	p.pool.Refused(p.Backend, now)
	s.markRefused(p, now)
}

// NoRoute is like Unreachable if the backend's host or network cannot be reached.
func (s *SharedForwarder) NoRoute(p *BackendSocket, now time.Time) {
	p.pool.Failed(p.Backend, now)
	s.markRefused(p, now)
}

func (s *SharedForwarder) markRefused(p *BackendSocket, now time.Time) {
	s.tick(now)
	p.Backend.AddConnectFailure(false)
	if !p.refused {
		p.retryAfter = 0
	}
	p.refused = true
	afterTrial := p.timedOut && p.Backend.Ejected()
	if p.queries.oldest() == nil && !afterTrial { // queries fail when they expire
		s.options.fail(Failure{Backend: p.Backend, Refused: true}, p.service, now)
	}
}

// NoSocket reports that this host could not open the socket. Its queries end; the next datagram tries to open it again.
func (s *SharedForwarder) NoSocket(p *BackendSocket, now time.Time) {
	s.tick(now)
	if s.sockets[p.Backend] == p {
		s.remove(p, NoSocket)
	}
}

// remove removes a socket and ends its pending queries, unless other backends have them too.
func (s *SharedForwarder) remove(p *BackendSocket, why EndReason) {
	for e := p.queries.oldest(); e != nil; e = p.queries.oldest() {
		if e.awaitsOthers() {
			s.endAttempt(p, e)
		} else if !s.deliverWithheld(p, e) {
			s.end(p, e, why)
		}
	}
	p.pending.flush(p.Backend)
	delete(s.sockets, p.Backend)
	s.order = slices.DeleteFunc(s.order, func(q *BackendSocket) bool { return q == p })
	if len(s.order) == 0 {
		s.saved.clear()
	}
}

// Next returns when Expire should be called, or false if no socket is open. It looks at every socket.
func (s *SharedForwarder) Next() (time.Time, bool) {
	if len(s.order) == 0 {
		return time.Time{}, false
	}
	next := s.order[0].due(&s.options)
	for _, p := range s.order[1:] {
		next = min(next, p.due(&s.options))
	}
	return s.epoch.Add(next), true
}

// Expire ends queries that have timed out, at most 256 in one call, and closes idle sockets without pending queries.
func (s *SharedForwarder) Expire(now time.Time, dst []Action) []Action {
	at := s.tick(now)
	budget := maxEndedPerCall
	for i := len(s.order) - 1; i >= 0; i-- { // backwards, because remove changes the slice
		p := s.order[i]
		e := p.queries.oldest()
		for ; e != nil && at-e.sent >= s.options.QueryTimeout && budget > 0; budget-- {
			s.timeOut(p, e, now)
			e = p.queries.oldest()
		}
		if e == nil && at-p.used >= s.options.IdleTimeout {
			s.remove(p, Idle)
			dst = append(dst, Action{Kind: Close, Peer: p})
		}
	}
	return dst
}

// EndAll closes all sockets and ends all queries: the entrypoint or its router was removed (Removed), or the process
// stops (Stopped).
func (s *SharedForwarder) EndAll(why EndReason, now time.Time, dst []Action) []Action {
	s.tick(now)
	for len(s.order) > 0 {
		p := s.order[len(s.order)-1]
		s.remove(p, why)
		dst = append(dst, Action{Kind: Close, Peer: p})
	}
	return dst
}

// EndBackend ends the pending queries of a backend and closes its socket.
func (s *SharedForwarder) EndBackend(b *upstream.Backend, why EndReason, now time.Time, dst []Action) []Action {
	s.tick(now)
	p := s.sockets[b]
	if p == nil {
		return dst
	}
	s.remove(p, why)
	return append(dst, Action{Kind: Close, Peer: p})
}

// EndBackends is like EndBackend for several backends.
func (s *SharedForwarder) EndBackends(all map[*upstream.Backend]bool, why EndReason, now time.Time, dst []Action) []Action {
	for b := range s.sockets {
		if all[b] {
			dst = s.EndBackend(b, why, now, dst)
		}
	}
	return dst
}

// Sync updates the counters of the backends, which are a few datagrams behind.
func (s *SharedForwarder) Sync() {
	for _, p := range s.order {
		p.pending.flush(p.Backend)
	}
}
