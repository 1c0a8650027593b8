package exchange

import (
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
)

const (
	maxMirrors     = 64       // of one service
	maxCopies      = 256      // mirrored requests in progress, for each loop
	maxCopiedBytes = 64 << 20 // of their bodies, for each loop
)

// Mirror uses the main service and sends copies of requests to others, whose responses are dropped. A copy is sent when
// the main service has the whole request and its response has begun, and never delays that: above a limit it is
// dropped, and counted on the mirror's service. Of nested mirrors only the outermost sends copies. A Mirror must not be
// copied after its first use.
type Mirror struct {
	Main    *Service
	Mirrors []MirrorTarget // at most 64
	// Body says whether copies have the request's body.
	Body bool
	// MaxBody bounds the bodies that are copied, framing included; requests with a longer one are not mirrored. 0 =
	// none, negative = DefaultMaxReplay.
	MaxBody int64

	seen atomic.Uint64 // requests
}

// MirrorTarget is a service that gets copies of some requests.
type MirrorTarget struct {
	Service *Service
	Percent int // of the requests, evenly spread
}

func (m *Mirror) choose(x *Exchange) selection {
	c := m.Main.choose(x)
	c.mirror = m
	return c
}

// turns counts a request and returns the mirrors that get a copy, as bits. The first request is copied to all of them.
func (m *Mirror) turns() (bits uint64) {
	n := m.seen.Add(1)
	for i, r := range m.Mirrors[:min(len(m.Mirrors), maxMirrors)] {
		p := uint64(min(max(r.Percent, 0), 100))
		if (n*p+99)/100 != ((n-1)*p+99)/100 {
			bits |= 1 << i
		}
	}
	return bits
}

// mirroring tracks the copies that an exchange has to send to mirrors.
type mirroring struct {
	mirror  *Mirror
	pending uint64 // bit n is set while mirror n awaits its copy
	head    []byte // the request head for the copies
}

// plan decides which mirrors get a copy. Upgrade requests are not mirrored.
func (m *mirroring) plan(by *Mirror, h *head.Head) {
	if by == nil || h.Upgrade() != nil {
		return
	}
	if f := h.Framing(); by.Body && f.HasBody() && f.Length > resolveMaxBody(by.MaxBody) {
		return
	}
	m.mirror, m.pending = by, by.turns()
}

// replayLimit returns how many bytes of the request body to keep for the copies.
func (m *mirroring) replayLimit() int64 {
	if m.pending == 0 || !m.mirror.Body {
		return 0
	}
	return resolveMaxBody(m.mirror.MaxBody)
}

// send sends the pending copies if the whole request has been sent. It is first called when the response begins, so a
// request that the client cancels earlier is not mirrored.
func (m *mirroring) send(x *Exchange) {
	if m.pending == 0 || m.head == nil || !x.request.body.Done() {
		return
	}
	by, bits := m.mirror, m.pending
	m.pending = 0
	body := x.request.replay.sent
	if !by.Body || x.request.bytes == 0 {
		body = nil
	} else if x.request.spool != nil || !x.Replayable(by.MaxBody) {
		return // the body was too long to keep
	}
	for i, r := range by.Mirrors[:min(len(by.Mirrors), maxMirrors)] {
		if bits>>i&1 != 0 {
			x.worker.mirror(x, r.Service, body)
		}
	}
}

// mirror sends a copy of x's request to a service.
func (w *worker) mirror(x *Exchange, v *Service, body []byte) {
	if len(w.mirrored) >= maxCopies || w.mirroredBytes+len(body) > maxCopiedBytes || w.server.draining.Load() ||
		w.Loop.Memory().Level() >= memory.DropStalled {
		v.counters.share(w.Loop.ID()).dropped.Add(1)
		return
	}
	c := x.choose(v)
	m := &mirrorCall{
		worker: w, service: v, leaf: c.service, lb: c.lb, client: x.Client(), local: x.client.LocalAddr(), body: body,
	}
	if x.trace.tracing != nil {
		m.traced = requestTrace{
			tracing: x.trace.tracing, Context: x.trace.Context, attempt: x.trace.newClientSpan(x.worker, time.Now()),
		}
	}
	m.index = len(w.mirrored)
	w.mirrored = append(w.mirrored, m)
	w.mirroredBytes += len(body)
	w.Loop.Memory().Charge(len(body))
	defer m.Recover()
	if c.offer == nothing || !m.read(x.mirroring.head, x.request.head.Framing().HasBody()) {
		m.end(503)
		return
	}
	if r := m.lb.reply; r != nil {
		m.end(r.Status)
		return
	}
	m.start()
}

// read parses the head that was sent to the main service. hadBody says that the request has a body.
func (m *mirrorCall) read(template []byte, hadBody bool) bool {
	if _, err := m.parser.Request(template, &m.req); err != nil {
		return false
	}
	m.req.DeleteReceived(head.Expect) // the body follows in any case
	m.traced.inject(m.worker, &m.req)
	if hadBody && len(m.body) == 0 {
		m.req.SetFraming(head.Framing{Kind: head.Length})
	}
	return true
}

// stopMirrors ends the copies for which meant is true.
func (w *worker) stopMirrors(meant func(*mirrorCall) bool) {
	for i := len(w.mirrored) - 1; i >= 0; i-- { // backwards, as a removed one is replaced by the last
		if m := w.mirrored[i]; meant(m) {
			m.end(0)
		}
	}
}

var _ upstreamconn.Handler = (*mirrorCall)(nil)

// Addresses implements upstreamconn.Handler.
func (m *mirrorCall) Addresses() (client, local netip.AddrPort) { return m.client, m.local }
