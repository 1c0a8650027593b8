package exchange

import (
	"cmp"
	"net/netip"
	"time"

	tries "github.com/weirlb/weir/internal/attempt"
	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
	"github.com/weirlb/weir/upstream"
)

// mirrorTimeout is the response timeout where the mirror's Transport has none.
const mirrorTimeout = 30 * time.Second

// mirrorCall is a copy of a request. It is sent to one backend, without a retry or a queue, and its response is
// dropped.
type mirrorCall struct {
	worker  *worker
	index   int      // in the worker's list; -1 = ended
	service *Service // the mirror
	leaf    *Service // the service whose load balancer was chosen: the mirror or one below it
	lb      *LoadBalancer
	backend *upstream.Backend
	conn    *upstreamconn.Conn
	timer   eventloop.Timer
	client  netip.AddrPort
	local   netip.AddrPort

	parser   http1.Parser
	req, res head.Head
	resBody  http1.Body
	body     []byte       // shared with other copies
	traced   requestTrace // of the request
	answered bool         // the response's head has come
	interims int
	began    time.Time
	sentAt   time.Time
	bodyOut  int64
}

// start chooses a backend and gets a connection.
func (m *mirrorCall) start() {
	m.began = time.Now()
	o := m.lb.Pool.Options()
	key := uint64(0)
	if o.UsesKey() {
		key = upstream.KeyOf(o.HashKey, m.client, m.req.Hostname())
	}
	b, err := m.lb.Pool.Acquire(key, nil, m.began)
	if err != nil {
		m.end(503)
		return
	}
	m.backend = b
	if m.worker.server.isEntrypoint(b) && !countHop(&m.req) {
		m.end(508)
		return
	}
	m.getConn()
}

// getConn gets an idle connection to the backend, or dials one.
func (m *mirrorCall) getConn() {
	w, b, t := m.worker, m.backend, m.lb.Transport
	apart := upstreamconn.LogsInConnection(&m.req) && t.HTTP2 != upstreamconn.OnlyHTTP2
	if l := w.GetIdle(m, b, t, true, apart); l != nil {
		m.conn = l
		m.send()
		return
	}
	o := m.lb.Pool.Options()
	var err error
	m.conn, err = w.Dial(m, b, t, o, apart)
	w.Loop.Arm(&m.timer, m.conn.Timeout(o), m)
	if err != nil {
		m.Connected(err)
	}
}

// Connected implements upstreamconn.Handler.
func (m *mirrorCall) Connected(err error) {
	l := m.conn
	switch {
	case err == upstreamconn.ErrHTTP1:
		m.conn = nil
		l.Close()
		m.getConn()
		return
	case err != nil:
		if !tries.Local(err) && err != upstreamconn.ErrNoStream && err != upstreamconn.ErrConnLimit && !l.Shared {
			m.fail()
		}
		m.end(502)
		return
	}
	now := time.Now()
	if !l.Shared {
		m.backend.AddConnect(now.Sub(m.began))
	}
	m.conn.Stream.SetHandler(m.conn)
	m.send()
}

// send writes the whole request.
func (m *mirrorCall) send() {
	w := m.worker
	timeout := m.lb.Transport.ResponseTimeout
	if timeout <= 0 {
		timeout = mirrorTimeout
	}
	w.Loop.Arm(&m.timer, timeout, m)
	m.conn.Served++
	m.sentAt = time.Now()
	if m.lb.RewriteHost {
		_ = m.req.SetHost(m.lb.host(m.backend)) // cannot fail: a name or an address
	}
	if _, err := w.rebase(&m.req, 0, m.lb.basePath(m.backend)); err != nil {
		m.end(500)
		return
	}
	out := append(m.conn.AppendRequest(w.scratch(), &m.req), m.body...)
	if len(out) > 0 {
		_ = m.conn.Stream.Write(out) // the error is reported by the next read
	}
	w.keepScratch(out)
	m.BackendReady()
}

// BackendReady implements upstreamconn.Handler: it drops the response.
func (m *mirrorCall) BackendReady() {
	for budget := eventloop.Budget; m.conn != nil; {
		l := m.conn
		if budget <= 0 {
			l.Stream.Yield()
			return
		}
		b, err := l.Stream.Receive(maxResponse)
		if len(b) > 0 || (l.H2Stream != nil && l.H2Stream.Answered) {
			budget -= len(b)
			n, bad := m.dropPiece(b)
			l.Stream.Unread(b[n:])
			switch {
			case bad == http1.ErrShort:
			case bad != nil:
				m.fail()
				m.end(502)
				return
			case m.answered && m.resBody.Done():
				m.done()
				return
			}
		}
		switch {
		case err == nil:
		case err == eventloop.ErrAgain:
			return
		case m.answered && ended(&m.resBody, err) == nil:
			m.done()
			return
		default:
			m.fail()
			m.end(502)
			return
		}
	}
}

// dropPiece drops what belongs to the response, and returns its length.
func (m *mirrorCall) dropPiece(b []byte) (n int, err error) {
	for !m.answered {
		size, err := m.conn.Response(b[n:], &m.res, m.req.Method())
		if err != nil {
			return n, err
		}
		m.conn.Heard()
		n += size
		if status := m.res.Status(); status >= 200 {
			m.answered = true
			m.backend.AddFirstByte(time.Since(m.sentAt))
			m.resBody.BeginResponse(m.res.Framing())
			m.resBody.LimitTrailers(m.lb.Transport.ResponseLimits)
		} else if m.interims++; m.interims > cmp.Or(m.lb.Transport.MaxInterim, maxInterim) || status == 101 {
			return n, http1.ErrTruncated
		}
	}
	size, err := m.resBody.Scan(b[n:])
	m.bodyOut += int64(size)
	return n + size, err
}

// done ends a call after its response.
func (m *mirrorCall) done() {
	now := time.Now()
	status := m.res.Status()
	if status >= 500 && m.lb.CountErrors {
		m.lb.Pool.Failed(m.backend, now)
	} else {
		m.lb.Pool.Succeeded(m.backend, now)
	}
	if l := m.conn; m.res.KeepAlive && l.Reusable() {
		m.conn = nil
		m.worker.PutIdle(l, now)
	}
	m.end(status)
}

// fail counts a failure against the backend.
func (m *mirrorCall) fail() {
	if m.conn == nil || m.conn.Accountable() {
		m.lb.Pool.Failed(m.backend, time.Now())
	}
}

// Expired ends a call that takes too long.
func (m *mirrorCall) Expired(*eventloop.Timer) {
	defer m.Recover()
	m.fail()
	m.end(504)
}

// end releases everything. status is the response's; 0 = none.
func (m *mirrorCall) end(status int) {
	if m.index < 0 {
		return
	}
	w := m.worker
	last := len(w.mirrored) - 1
	w.mirrored[m.index] = w.mirrored[last]
	w.mirrored[m.index].index = m.index
	w.mirrored[last] = nil
	w.mirrored = w.mirrored[:last]
	w.mirroredBytes -= len(m.body)
	w.Loop.Memory().Charge(-len(m.body))
	m.index = -1
	w.Loop.Disarm(&m.timer)
	if l := m.conn; l != nil {
		m.conn = nil
		l.Reset()
	}
	m.count(status)
	if m.backend != nil {
		if m.traced.recorded() {
			m.recordSpan(status)
		}
		m.lb.Pool.Release(m.backend)
	}
}

// recordSpan records the span of a copy.
func (m *mirrorCall) recordSpan(status int) {
	b := m.worker.spans
	method := addMethod(b, view(m.req.Method()))
	m.worker.addServerAttributes(b, m.traced.tracing, m.lb.Transport, m.backend.Addr(), m.req.Target())
	b.Text("weir.service", m.leaf.Name())
	b.Text("weir.mirror", m.service.Name())
	if m.answered {
		b.Int("http.response.status_code", m.res.Status())
	}
	failed := addError(b, status, 400, accesslog.Weir, accesslog.Unknown)
	m.worker.recordClientSpan(&m.traced, &m.traced.attempt, method, m.leaf.Name(), failed)
}

func (m *mirrorCall) count(status int) {
	id := m.worker.Loop.ID()
	took := time.Duration(0)
	if !m.began.IsZero() {
		took = time.Since(m.began)
	}
	in := int64(len(m.body))
	m.service.counters.share(id).add(status, took, in, m.bodyOut)
	if m.leaf != nil && m.leaf != m.service {
		m.leaf.counters.share(id).add(status, took, in, m.bodyOut)
	}
	if b := m.backend; b != nil {
		m.worker.countersOf(b).add(status, took, in, m.bodyOut)
		b.AddBytes(in, m.bodyOut)
	}
}

// ResponseHead implements upstreamconn.Handler.
func (m *mirrorCall) ResponseHead() *head.Head { return &m.res }

// PrivateConns implements upstreamconn.Handler; no client waits for the response.
func (m *mirrorCall) PrivateConns() *upstreamconn.PrivateConns { return nil }

// PanicHandler implements upstreamconn.Handler.
func (m *mirrorCall) PanicHandler() upstreamconn.PanicHandler { return m }

// Recover ends the call after a panic; it is deferred.
func (m *mirrorCall) Recover() {
	if cause := recover(); cause != nil {
		m.worker.Panicked(cause)
		m.end(0)
	}
}
