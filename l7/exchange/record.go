package exchange

import (
	"cmp"
	"net/netip"
	"time"
	"unsafe"

	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
)

// logEntry collects the times and the result of an exchange for the access log, metrics and spans.
type logEntry struct {
	began       time.Time     // when the first byte of the request arrived
	phaseBegan  time.Time     // when the current phase began
	routed      time.Duration // time from began until routing; negative if not routed
	by          accesslog.Side
	reason      accesslog.Reason
	detail      string
	user        string // the authenticated user, if any
	refusedUser string // the user name of a failed login
	requestID   string
	headers     []byte // encoded for the access log

	observability Observability // of the router that has matched first
	forwardedFor  []byte        // X-Forwarded-For as a trusted proxy has sent it, if the access log needs it
	forwardedRead bool          // readForwardedFor has run

	err        error               // the latest error
	errReason  accesslog.Reason    // the reason that err explains; Unknown means any reason
	middleware string              // the middleware that responded, if any
	replaced   *accesslog.Replaced // the failure that an error page has replaced, if any
}

// Causes of failures that have no underlying error.
var (
	errWriteTimeout error = &accesslog.Cause{
		Text: "the request took too long", Hint: "raise the entrypoint's transport.respondingTimeouts.writeTimeout",
	}
	errDeadline error = &accesslog.Cause{
		Text: "the request exceeded its time limit", Hint: "raise the timeout middleware or the gRPC client's deadline",
	}
	errNoStream error = &accesslog.Cause{
		Text: "the server has no free HTTP/2 stream", Hint: "add servers, or raise their limit of concurrent streams",
	}
	errNoResponse error = &accesslog.Cause{Text: "a middleware ended the request without a response"}
)

// setCause records the error behind a reason. The access log shows it if the exchange ends for that reason.
func (e *logEntry) setCause(reason accesslog.Reason, err error) { e.errReason, e.err = reason, err }

// cause returns the error that explains e.reason, or nil.
func (e *logEntry) cause() error {
	if e.errReason == e.reason || e.errReason == accesslog.Unknown {
		return e.err
	}
	return nil
}

// readForwardedFor keeps X-Forwarded-For for the access log. It must run before weir and middlewares change the header.
func (e *logEntry) readForwardedFor(x *Exchange) {
	if e.forwardedRead || x.set.trusted == nil || !x.worker.log.WantsForwardedFor() {
		return
	}
	e.forwardedRead = true
	if s := x.client.Stream; s == nil || !x.set.trusts(s.Remote().Addr().WithZone("")) {
		return
	}
	const limit = 512 // more than is logged; the last addresses are the reliable ones
	list := e.forwardedFor
	for value := range x.request.head.Values("X-Forwarded-For") {
		if len(list) > 0 {
			list = append(list, ", "...)
		}
		list = append(list, value[max(len(value)-limit, 0):]...)
		list = list[:copy(list, list[max(len(list)-limit, 0):])]
	}
	e.forwardedFor = list
}

// retries returns the number of attempts after the first.
func (a *attempt) retries() int { return max(a.triedBefore+len(a.Tried)-1, 0) }

// countRequest updates the counters of the entrypoint, the client, the router and the services.
func (w *worker) countRequest(x *Exchange, took time.Duration) {
	id := w.Loop.ID()
	in, out := x.contentBytes()
	status := x.response.status
	if x.rpc.httpStatus != 0 {
		status = x.rpc.httpStatus
	}
	x.entrypoint.counters.share(id).add(status, took, in, out)
	if x.tunnel == nil {
		x.entrypoint.latencies[id].Add(took)
	}
	if x.client.Stream != nil {
		w.recent.add(x, x.log.began.Add(took))
		w.busiest.Add(limit.Client{
			Addr: x.client.Stream.Remote().Addr(), Requests: 1, In: uint64(max(in, 0)), Out: uint64(max(out, 0)),
		})
	}
	if x.router != nil {
		x.router.Counters.share(id).add(status, took, in, out)
	}
	if x.set.Series != nil {
		countSeries(x, status, took)
	}
	if x.attempt.service == nil {
		return
	}
	if x.attempt.service != x.router.Service && !x.response.page.counted {
		s := x.router.Service.counters.share(id)
		x.rpc.count(s) // before the request count, which Stats reads first
		s.add(status, took, in, out)
	}
	x.attempt.updateCounters(status, took)
}

// updateCounters updates the counters of the service and the backend.
func (a *attempt) updateCounters(status int, took time.Duration) {
	x := a.x
	in, out := x.contentBytes()
	s := a.service.counters.share(x.worker.Loop.ID())
	x.rpc.count(s)
	s.add(status, took, in, out)
	if x.set.Series != nil {
		countServiceSeries(x, s, status, took)
	}
	if n := len(a.Tried); n > 0 {
		b := a.Tried[n-1]
		if x.response.local {
			out = 0 // the backend did not send this response
		}
		x.worker.countersOf(b).add(x.response.upstreamStatus, took, in, out)
		b.AddBytes(in, out)
	}
}

func (g *grpcCall) count(s *share) {
	if g.active {
		s.addCall(g.status)
	}
}

// contentBytes returns the content bytes received from and sent to the client. In a tunnel, all bytes count.
func (x *Exchange) contentBytes() (in, out int64) {
	if x.tunnel != nil {
		return x.request.bytes, x.response.bytes
	}
	in, out = x.request.body.Content(), x.response.body.Content()
	if x.response.page.on {
		in = x.request.bytes // the request for an error page has no body
	}
	switch {
	case x.response.local:
		out = x.response.bytes
	case x.response.filtered:
		out = x.response.filteredBytes
	}
	return in, out
}

// write writes the request to the access log.
func (e *logEntry) write(x *Exchange, now time.Time) {
	c, r := x.client, &x.worker.line
	in, out := x.contentBytes()
	*r = accesslog.Record{
		Protocol: accesslog.HTTP,
		Start:    e.began, By: e.by, Reason: e.reason, Detail: e.detail, Err: e.cause(), Middleware: e.middleware,
		Local:      c.LocalAddr(),
		Entrypoint: x.entrypoint.Name(),
		Method:     view(x.request.head.OriginalMethod()), Host: view(x.request.head.Host()),
		Target: view(x.request.head.OriginalTarget()), Proto: x.request.head.Version().String(), Scheme: c.Scheme(),
		Status: x.response.status, OriginStatus: x.response.upstreamStatus, GRPC: x.rpc.status,
		RequestSize: in, ResponseSize: out, OriginSize: out,
		In: in, Out: out,
		RequestCount: c.Count,
		User:         cmp.Or(e.user, e.refusedUser),
		RequestID:    e.requestID,
		TraceID:      x.trace.id(&x.request.head),
		SpanID:       x.trace.Span,
		Route:        e.routed, Queue: accesslog.NotReached, Connect: accesslog.NotReached,
		FirstByte: accesslog.NotReached, Origin: accesslog.NotReached,
		Total:   now.Sub(e.began),
		Retries: x.attempt.retries(),
		Reused:  x.attempt.reused,
	}
	e.readForwardedFor(x) // for a request that ended before routing
	r.ForwardedFor, r.Internal = view(e.forwardedFor), isInternal(x)
	r.Unlogged = cmp.Or(e.observability.AccessLog, x.set.Observability.AccessLog) == Off
	if e.replaced != nil && e.reason == accesslog.Done {
		r.Err = e.replaced
	}
	if c.Stream != nil {
		r.Client = c.Stream.Remote()
	}
	if c.TLS != nil {
		r.TLS, r.ServerName = accesslog.Terminated, c.TLS.ServerName
		r.TLSVersion, r.TLSCipher = c.TLS.Version, c.TLS.Cipher
	}
	switch {
	case x.response.local:
		r.OriginSize = 0
	case x.response.filtered:
		r.OriginSize = x.response.body.Content()
	}
	if !x.response.headAt.IsZero() {
		r.FirstByte = x.response.headAt.Sub(e.began)
		r.Origin = now.Sub(x.attempt.sentAt)
	}
	if n := len(x.attempt.Tried); n > 0 {
		b := x.attempt.Tried[n-1]
		r.Backend, r.Queue = b.Addr(), x.attempt.queueTime
		r.OriginScheme, r.BackendHost = x.attempt.lb.Transport.Scheme(), b.Endpoint().Host
		r.BackendName, r.Open.Backend = b.Endpoint().Name, b.Active()
	}
	if !x.attempt.sentAt.IsZero() {
		r.Connect = x.attempt.dialTime
	}
	if x.router != nil {
		r.Router = x.router.Name
	}
	if x.attempt.service != nil {
		r.Service = x.attempt.service.Name()
	}
	e.addHeaders(x.worker.log, accesslog.RequestHeader, &x.request.head)
	if log := x.worker.log; log.WantsHeaders() {
		for name, value := range x.request.head.Nominated() { // headers that Connection names
			e.headers = log.AppendHeader(e.headers, accesslog.RequestHeader, name, value)
		}
	}
	r.Headers = e.headers
	x.worker.record(r)
}

// addHeaders adds the headers that the access log is configured to keep.
func (e *logEntry) addHeaders(log *accesslog.Buffer, from accesslog.HeaderSource, h *head.Head) {
	if !log.WantsHeaders() {
		return
	}
	for name, value := range h.All() {
		e.headers = log.AppendHeader(e.headers, from, name, value)
	}
}

// recordRefused writes a connection that has sent no request to the access log.
func (w *worker) recordRefused(entrypoint string, client, called netip.AddrPort, began time.Time,
	reason accesslog.Reason, err error) {
	if !w.log.Needs(reason, 0) {
		return
	}
	by := accesslog.Client
	if reason == accesslog.Limit {
		by = accesslog.Weir
	}
	r := &w.line
	*r = accesslog.Record{
		Start: began, By: by, Reason: reason, Err: err, Client: client, Local: called, Entrypoint: entrypoint,
		TLS: accesslog.Terminated, Total: time.Since(began),
		Route: accesslog.NotReached, Queue: accesslog.NotReached, Connect: accesslog.NotReached,
	}
	w.record(r)
}

// recordBroken writes a connection that has broken HTTP/2 to the access log.
func (w *worker) recordBroken(entrypoint string, s *downstreamconn.H2Conn, detail string, took time.Duration) {
	if !w.log.Needs(accesslog.BadRequest, 0) {
		return
	}
	r := w.describeH2(entrypoint, s, took)
	r.By, r.Reason, r.Detail = accesslog.Client, accesslog.BadRequest, detail
	w.record(r)
}

// describeH2 returns a record for an HTTP/2 connection, without a reason.
func (w *worker) describeH2(entrypoint string, s *downstreamconn.H2Conn, took time.Duration) *accesslog.Record {
	r := &w.line
	*r = accesslog.Record{
		Protocol: accesslog.HTTP, Start: s.Began,
		Client: s.Stream.Remote(), Local: s.LocalAddr(), Entrypoint: entrypoint, Proto: head.HTTP2.String(),
		Scheme: s.Scheme(), Total: took, RequestCount: s.Count,
		Route: accesslog.NotReached, Queue: accesslog.NotReached, Connect: accesslog.NotReached,
		FirstByte: accesslog.NotReached, Origin: accesslog.NotReached,
	}
	if s.TLS != nil {
		r.TLS, r.ServerName = accesslog.Terminated, s.TLS.ServerName
		r.TLSVersion, r.TLSCipher = s.TLS.Version, s.TLS.Cipher
	}
	return r
}

// view returns b as a string without a copy, for use while a record is encoded.
func view(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }
