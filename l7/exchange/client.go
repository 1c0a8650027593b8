package exchange

import (
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
)

// clientSide is the exchange as the client's connection sees it. It is a type of its own, so that Exchange does not
// export these methods.
type clientSide Exchange

func (s *clientSide) Parser() *http1.Parser { return &s.request.parser }

func (s *clientSide) Start(now time.Time) { (*Exchange)(s).start(now) }
func (s *clientSide) Refuse(err error)    { (*Exchange)(s).refuse(err) }
func (s *clientSide) ClientReady()        { (*Exchange)(s).clientReady() }
func (s *clientSide) Recycle()            { (*Exchange)(s).recycle() }

func (s *clientSide) HeadTimedOut() {
	(*Exchange)(s).fail(408, accesslog.Client, accesslog.RequestTimeout)
}

func (s *clientSide) Tick() {
	if x := (*Exchange)(s); !x.attempt.checkAnswerTimeout() {
		x.tick()
	}
}

func (s *clientSide) Abort(by accesslog.Side, reason accesslog.Reason) {
	(*Exchange)(s).abort(by, reason)
}

func (s *clientSide) StreamReset(by accesslog.Side, reason accesslog.Reason, err error) {
	if err != nil {
		if reason == accesslog.BadRequest {
			_, s.log.detail = head.Refusal(err)
		}
		s.log.setCause(reason, err)
	}
	if s.phase == switched {
		s.tunnel.lost(by, reason)
		return
	}
	(*Exchange)(s).abort(by, reason)
}

// connHandler is the entrypoint as its connections see it.
type connHandler Entrypoint

func (f *connHandler) Settings() *downstreamconn.Settings { return &f.settings.Load().conns }

func (f *connHandler) NewRequest(c *downstreamconn.Conn, now time.Time) (downstreamconn.Request, *head.Head) {
	x := f.server.workers[c.Stream.Loop().ID()].newExchange((*Entrypoint)(f), c, now)
	return (*clientSide)(x), &x.request.head
}

func (f *connHandler) Refused(c *downstreamconn.Conn, reason accesslog.Reason, err error) {
	w := f.server.workers[c.Stream.Loop().ID()]
	w.recordRefused((*Entrypoint)(f).Name(), c.Stream.Remote(), c.LocalAddr(), c.Began, reason, err)
}

func (f *connHandler) Broken(s *downstreamconn.H2Conn, detail string) {
	w := f.server.workers[s.Stream.Loop().ID()]
	took := time.Since(s.Began)
	f.counters.share(w.Loop.ID()).add(0, took, 0, 0) // like a request without a response
	w.recordBroken((*Entrypoint)(f).Name(), s, detail, took)
}

func (f *connHandler) Throttled(s *downstreamconn.H2Conn) {
	w := f.server.workers[s.Stream.Loop().ID()]
	r := w.describeH2((*Entrypoint)(f).Name(), s, time.Since(s.Began))
	r.By, r.Reason, r.Detail = accesslog.Weir, accesslog.Limit, accesslog.Throttled
	w.log.KeepFailure(r) // not for the access log, because nothing has ended
}

// eachExchange calls do for every request in progress.
func (w *worker) eachExchange(do func(*Exchange)) {
	w.clients.Each(func(c *downstreamconn.Conn) {
		if s, ok := c.Request().(*clientSide); ok {
			do((*Exchange)(s))
		}
	})
}
